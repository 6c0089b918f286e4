//! Finds the parameters that are hidden when the configuration is shown.
//!
//! One with the value `lrm://` stands for what a file of this machine says, as `cibsecret` writes it:
//! `FOLDER/RESOURCE/PARAMETER`, with its MD5 sum in `PARAMETER.sign`, so that one that was copied by
//! halves is noticed.

use std::fs::{self, DirBuilder};
use std::io::{self, ErrorKind};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use lockstep_consensus::durable::{self, Access};
use lockstep_model::orders::SECRET;
use md5::{Digest as _, Md5};

use super::{Operation, Outcome, ResultCode, Status};

/// The folder with the secrets.
pub const FOLDER: &str = "/var/lib/pacemaker/lrm/secrets";

/// The files of one secret.
pub struct Secret<'a> {
    /// The folder of all secrets.
    pub folder: &'a Path,
    /// Below it: the file with the value, and the one with its sum.
    pub files: [String; 2],
}

impl<'a> Secret<'a> {
    /// Those of a resource's parameter; none if these cannot be names of files.
    pub fn of(folder: &'a Path, resource: &str, name: &str) -> Option<Self> {
        let is_name = |text: &str| !text.contains('/') && !["", ".", ".."].contains(&text);
        let value = format!("{resource}/{name}");
        let sum = format!("{value}.sign");
        (is_name(resource) && is_name(name)).then_some(Secret { folder, files: [value, sum] })
    }

    fn paths(&self) -> [PathBuf; 2] {
        self.files.each_ref().map(|file| self.folder.join(file))
    }

    /// The value, whatever the sum says; none if there is no secret.
    pub fn value(&self) -> io::Result<Option<String>> {
        let [value, _] = self.paths();
        text(&value)
    }

    /// Whether the sum is of this value; none if there is no sum.
    pub fn is_whole(&self, value: &str) -> io::Result<Option<bool>> {
        let [_, sum] = self.paths();
        Ok(text(&sum)?.map(|sum| sum_of(value).eq_ignore_ascii_case(&sum)))
    }

    /// Writes both files, for root alone.
    pub fn keep(&self, value: &str) -> io::Result<()> {
        let paths = self.paths();
        if let Some(folder) = paths[0].parent() {
            DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
        }
        for (path, text) in paths.iter().zip([value, &sum_of(value)]) {
            durable::replace(path, format!("{text}\n").as_bytes(), Access::Private)?;
        }
        Ok(())
    }

    /// Removes both files.
    pub fn forget(&self) -> io::Result<()> {
        for path in self.paths() {
            match fs::remove_file(path) {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }
}

fn sum_of(value: &str) -> String {
    hex::encode(Md5::digest(value))
}

/// The text of a file without blanks at its end; none if there is no such file.
fn text(path: &Path) -> io::Result<Option<String>> {
    match fs::read_to_string(path) {
        Ok(text) => Ok(Some(text.trim_ascii_end().to_owned())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// The values of all secrets that this machine stores.
pub fn stored_values() -> Vec<String> {
    values_in(Path::new(FOLDER))
}

fn values_in(folder: &Path) -> Vec<String> {
    let entries = |folder: &Path| fs::read_dir(folder).into_iter().flatten().flatten();
    entries(folder)
        .flat_map(|resource| entries(&resource.path()))
        .filter(|file| file.path().extension().is_none_or(|kind| kind != "sign"))
        .filter_map(|file| fs::read_to_string(file.path()).ok())
        .map(|text| text.trim_ascii_end().to_owned())
        .collect()
}

/// Puts secrets in their places. If one is missing, only a stop is carried out: then the agent has
/// to manage without it.
///
/// # Errors
/// If one cannot be read.
pub(super) fn reveal(operation: &mut Operation) -> Result<(), Outcome> {
    reveal_from(Path::new(FOLDER), operation)
}

fn reveal_from(folder: &Path, operation: &mut Operation) -> Result<(), Outcome> {
    for (name, value) in &mut operation.parameters {
        if value != SECRET {
            continue;
        }
        match read(folder, &operation.resource, name) {
            Ok(secret) => *value = secret,
            Err(why) if operation.task == "stop" => {
                tracing::warn!(
                    resource = operation.resource,
                    name,
                    why,
                    "stopped without a secret"
                );
            }
            Err(why) => {
                let reason = format!("the secret value of '{name}' cannot be read: {why}");
                // Not "not configured", which would ban the resource from all nodes: others may have the secret.
                let code = ResultCode::INVALID_PARAMETER;
                return Err(Outcome::new(code, Status::Done, reason));
            }
        }
    }
    Ok(())
}

fn read(folder: &Path, resource: &str, name: &str) -> Result<String, String> {
    let secret = Secret::of(folder, resource, name);
    let secret = secret.ok_or("it cannot be the name of a file")?;
    let [file, sum] = secret.paths();
    let unreadable = |file: &Path, error| format!("{}: {error}", file.display());
    let value = secret.value().map_err(|error| unreadable(&file, error))?;
    let value = value.ok_or_else(|| format!("{} is missing", file.display()))?;
    let is_whole = secret.is_whole(&value);
    match is_whole.map_err(|error| unreadable(&sum, error))? {
        Some(true) => Ok(value),
        Some(false) => Err(format!("{} is of another value", sum.display())),
        None => Err(format!("{} is missing", sum.display())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use lockstep_model::orders::AgentName;

    #[test]
    fn stored_values_are_listed_without_their_sums() {
        let folder = tempfile::tempdir().expect("a folder");
        let of_db = folder.path().join("db");
        std::fs::create_dir(&of_db).expect("it is new");
        std::fs::write(of_db.join("password"), "correct horse\n").expect("a file");
        std::fs::write(of_db.join("password.sign"), "0123456789\n").expect("a file");
        assert_eq!(values_in(folder.path()), ["correct horse"]);
    }

    #[test]
    fn a_secret_comes_from_its_file() {
        let folder = tempfile::tempdir().expect("a folder");
        let of_db = folder.path().join("db");
        std::fs::create_dir(&of_db).expect("it is new");
        std::fs::write(of_db.join("password"), "secret \n").expect("a file");
        let sum = "5ebe2294ecd0e0f08eab7690d2a6ee69\n";
        std::fs::write(of_db.join("password.sign"), sum).expect("a file");
        let agent = "ocf:heartbeat:pgsql".parse::<AgentName>().expect("a name");
        let mut start = Operation::alone(agent, "start");
        start.resource = "db".into();
        start.parameters = vec![("user".into(), "me".into()), ("password".into(), SECRET.into())];
        let before = start.clone();
        reveal_from(folder.path(), &mut start).expect("it is there");
        assert_eq!(start.parameter("password"), Some("secret"));
        assert_eq!(start.parameter("user"), Some("me"));
        // Another value, whose sum has not arrived yet.
        std::fs::write(of_db.join("password"), "other").expect("a file");
        let mut start = before;
        let refused = reveal_from(folder.path(), &mut start).expect_err("the sum is wrong");
        assert_eq!(refused.code, ResultCode::INVALID_PARAMETER, "other nodes may have it");
        start.task = "stop".into();
        reveal_from(folder.path(), &mut start).expect("a stop goes on");
    }
}
