//! A text that shares its unchanged parts with earlier versions.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// A text with more pieces than this is copied into one.
const MAX_PIECES: usize = 1024;

/// A text in pieces. [`super::Rewriter::share`] makes it.
#[derive(Clone, Debug, Default)]
pub struct SharedText {
    pieces: Arc<[Piece]>,
    /// Upper bound on the bytes that the pieces keep alive.
    held: usize,
}

#[derive(Clone, Debug)]
struct Piece {
    /// Its end in the whole text.
    end: usize,
    of: Arc<str>,
    range: Range<usize>,
}

impl SharedText {
    /// Its length in bytes.
    #[must_use]
    pub fn len(&self) -> usize {
        self.pieces.last().map_or(0, |last| last.end)
    }

    /// Whether its length is 0.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The text in one piece.
    #[must_use]
    pub fn joined(&self) -> Arc<str> {
        match &*self.pieces {
            [only] if only.range.len() == only.of.len() => Arc::clone(&only.of),
            _ => Vec::from_iter(self.pieces()).concat().into(),
        }
    }

    /// The parts of the text, in their order.
    pub fn pieces(&self) -> impl Iterator<Item = &str> {
        self.pieces.iter().map(|piece| &piece.of[piece.range.clone()])
    }

    /// Another text, which shares the lines that it has in common with this one.
    #[must_use]
    pub fn share_lines_with(&self, text: &str) -> Self {
        let own = self.joined();
        let (mut starts, mut end) = (BTreeMap::new(), 0);
        for line in own.split_inclusive('\n') {
            // Lines have long common beginnings, so their lengths tell them apart sooner.
            starts.entry((line.len(), line)).or_insert(end);
            end += line.len();
        }
        let (mut next, mut end) = (NextText::default(), 0);
        for line in text.split_inclusive('\n') {
            // Many lines occur several times. The one that follows the previous match needs no further piece.
            let following = own[end..].starts_with(line).then_some(end);
            if let Some(start) = following.or_else(|| starts.get(&(line.len(), line)).copied()) {
                end = start + line.len();
                next.keep(start..end);
            } else {
                next.fresh += line;
            }
        }
        next.finish(self)
    }

    /// Adds the pieces for a part of this text to those of another one.
    fn copy(&self, mut part: Range<usize>, to: &mut Vec<Piece>) {
        let mut pieces =
            self.pieces[self.pieces.partition_point(|piece| piece.end <= part.start)..].iter();
        while let Some(piece) = pieces.next().filter(|_| !part.is_empty()) {
            let from = piece.range.end - (piece.end - part.start);
            let len = piece.end.min(part.end) - part.start;
            let end = to.last().map_or(0, |last| last.end) + len;
            to.push(Piece { end, of: Arc::clone(&piece.of), range: from..from + len });
            part.start += len;
        }
    }
}

impl From<Arc<str>> for SharedText {
    fn from(text: Arc<str>) -> Self {
        let len = text.len();
        Self { pieces: [Piece { end: len, of: text, range: 0..len }].into(), held: len }
    }
}

impl PartialEq for SharedText {
    fn eq(&self, other: &Self) -> bool {
        self.joined() == other.joined()
    }
}

impl Eq for SharedText {}

/// The next version of a text, while it is being written.
#[derive(Debug, Default)]
pub(super) struct NextText {
    /// Everything that is not taken from the previous version.
    pub(super) fresh: String,
    /// The parts of the previous version, each with its place in `fresh`.
    kept: Vec<(usize, Range<usize>)>,
    kept_len: usize,
}

impl NextText {
    pub(super) fn len(&self) -> usize {
        self.fresh.len() + self.kept_len
    }

    /// Continues with a part of the previous version.
    pub(super) fn keep(&mut self, part: Range<usize>) {
        self.kept_len += part.len();
        match self.kept.last_mut() {
            Some((at, last)) if *at == self.fresh.len() && last.end == part.start => {
                last.end = part.end
            }
            _ => self.kept.push((self.fresh.len(), part)),
        }
    }

    pub(super) fn finish(self, previous: &SharedText) -> SharedText {
        let fresh = SharedText::from(Arc::from(self.fresh));
        let (mut pieces, mut done) = (Vec::new(), 0);
        for (at, part) in self.kept {
            fresh.copy(std::mem::replace(&mut done, at)..at, &mut pieces);
            previous.copy(part, &mut pieces);
        }
        fresh.copy(done..fresh.len(), &mut pieces);
        let text = SharedText { pieces: pieces.into(), held: previous.held + fresh.held };
        let is_wasteful = text.pieces.len() > MAX_PIECES || text.held > 2 * text.len();
        if is_wasteful { text.joined().into() } else { text }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_only_takes_memory_for_its_new_lines() {
        let first = SharedText::default().share_lines_with("one\nzwölf\n</a>\nthree\n</a>\n");
        for (text, new) in [
            ("one\nzwölf\n</a>\nthree\n</a>\n", ""),
            ("1\nzwölf\nthree\n</a>\none\n</a>\nend", "1\nend"),
        ] {
            let second = first.share_lines_with(text);
            assert_eq!((&*second.joined(), second.held), (text, first.held + new.len()));
        }
        assert!(first.share_lines_with("").is_empty());
    }
}
