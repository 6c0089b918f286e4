//! The configuration that an operator provides for a new cluster, in the file that `first_cib` names.

use lockstep_model::cluster::command::Command;
use lockstep_model::policy;

use super::core::About;

/// The command that gives a group its first configuration. Without a file, or if the file cannot be used,
/// there is none; the log says why.
pub(super) fn command(about: &About) -> Option<Command> {
    let path = about.config.first_cib.as_ref()?;
    let read = std::fs::read(path).map_err(|error| error.to_string());
    let admitted = read.and_then(|bytes| {
        policy::admit(&bytes, about.clock.local()).map_err(|error| error.to_string())
    });
    match admitted {
        Ok(admitted) => {
            for harm in &admitted.harmful {
                tracing::error!("the first configuration: {harm}");
            }
            tracing::info!(path = %path.display(), "giving the cluster its first configuration");
            let cib = admitted.into_stored().to_xml().into_bytes();
            Some(Command::ReplaceConfig { expected: None, cib })
        }
        Err(error) => {
            tracing::error!(path = %path.display(), error, "cannot use the file in `first_cib`");
            None
        }
    }
}
