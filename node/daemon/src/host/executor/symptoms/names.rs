//! Lets the watch of a service outlast a rename, and report under the new name.

use tokio::sync::watch;

/// The renames since the executor's start, in their order.
#[derive(Default)]
pub(super) struct Names(watch::Sender<Vec<(String, String)>>);

impl Names {
    pub(super) fn rename(&self, old: &str, new: &str) {
        self.0.send_modify(|all| all.push((old.to_owned(), new.to_owned())));
    }

    /// Returns a function that always gives the present name of the service that has this name now.
    pub(super) fn follow(&self, resource: &str) -> impl Fn() -> String + Send + Sync + use<> {
        let (renames, first) = (self.0.subscribe(), resource.to_owned());
        let earlier = renames.borrow().len();
        move || {
            let renames = renames.borrow();
            let later = renames.iter().skip(earlier);
            later.fold(&first, |name, (old, new)| if name == old { new } else { name }).clone()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_passes_to_another_service_is_not_mixed_up() {
        let names = Names::default();
        let [first, second] = ["a", "b"].map(|name| names.follow(name));
        names.rename("a", "c");
        names.rename("b", "a");
        assert_eq!([first(), second(), names.follow("a")()], ["c", "a", "a"]);
    }
}
