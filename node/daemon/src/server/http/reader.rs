//! Readers with limited rights. Those of a request for events are checked again after a change of the configuration.

use lockstep_model::acl::{self, Person, Rights};
use lockstep_model::cluster::command::Epoch;
use tokio::task::spawn_blocking;

use super::restricted;
use crate::server::driver::CoreHandle;

/// Marks a request whose sender may not read the configuration. Its answer has no exit reasons, which may quote that.
#[derive(Clone, Copy)]
pub(super) struct Public;

/// The sender of a request, if ACLs restrict that user or may come to. Requests of other senders lack this extension.
#[derive(Clone)]
pub(super) struct Reader {
    user: User,
    /// The latest version of the configuration that is known to let the user read events.
    permitted_by: Option<Epoch>,
}

#[derive(Clone)]
enum User {
    Known(Person),
    /// The account is only looked up once ACLs are in force.
    Uid(u32),
}

impl Reader {
    pub(super) fn of(person: Person) -> Self {
        Self { user: User::Known(person), permitted_by: None }
    }

    pub(super) fn of_uid(uid: Option<u32>) -> Self {
        let user = uid.map_or_else(|| User::Known(Person::default()), User::Uid);
        Self { user, permitted_by: None }
    }

    /// Whether the present configuration lets the user read events.
    pub(super) async fn may_read_events(&mut self, core: &CoreHandle) -> bool {
        self.permit(core).await.is_some()
    }

    async fn permit(&mut self, core: &CoreHandle) -> Option<()> {
        let permitted_by = self.permitted_by;
        let asked = core.ask(move |view| {
            let epoch = view.cluster().epoch();
            let is_open = permitted_by == Some(epoch) || !acl::are_in_force(view.cluster().cib());
            (epoch, (!is_open).then(|| view.shared_cib()))
        });
        let (epoch, cib) = asked.await?;
        if let Some(cib) = cib {
            let person = match &self.user {
                User::Known(person) => person.clone(),
                User::Uid(uid) => restricted::person(*uid).await?,
            };
            let sees_all = move || {
                person.is_privileged()
                    || Rights::of(&cib, &person).is_some_and(|rights| rights.see_all(&cib))
            };
            spawn_blocking(sees_all).await.ok()?.then_some(())?;
        }
        self.permitted_by = Some(epoch);
        Some(())
    }
}
