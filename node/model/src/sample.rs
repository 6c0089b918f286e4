//! Selects the cases of a test's short form. Its long form, which `.ci/long-tests` runs, has all of them.

/// Takes cases at a fixed stride, and keeps counting from one inner loop to the next.
pub(crate) struct Sample {
    stride: usize,
    seen: usize,
}

impl Sample {
    pub(crate) const ALL: Self = Self::one_in(1);

    /// The stride should share no divisor with the length of an inner loop. Otherwise some values never occur.
    pub(crate) const fn one_in(stride: usize) -> Self {
        Self { stride, seen: 0 }
    }

    pub(crate) fn of<T>(&mut self, cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
        cases.into_iter().filter(|_| {
            self.seen += 1;
            (self.seen - 1).is_multiple_of(self.stride)
        })
    }
}
