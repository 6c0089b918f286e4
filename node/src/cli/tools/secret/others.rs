//! Copies secrets to the other machines.
//!
//! By ssh. Names and values go through standard input, so that no shell reads them.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::NodeStatus;
use lockstep_daemon::host::agent::secrets::{FOLDER, Secret};
use lockstep_model::cluster::status::node_names;

use super::super::store::Store;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;

/// The other machines of the cluster.
pub(super) struct Others {
    ssh: PathBuf,
    here: Vec<String>,
    /// They are not in the cluster at the moment.
    down: Vec<String>,
}

impl Default for Others {
    /// None.
    fn default() -> Self {
        Self { ssh: "ssh".into(), here: Vec::new(), down: Vec::new() }
    }
}

impl Others {
    /// Everyone else in the cluster, if one is worked on. Remote nodes are no machines of it.
    pub(super) fn of(store: Option<&Store>) -> Result<Self, Failure> {
        let mut others = Self::default();
        let Some(live) = store.and_then(Store::cluster) else {
            return Ok(others);
        };
        let (status, cib) = (live.current_status()?, live.cib()?);
        let own = status.controller.node;
        for name in node_names(&cib) {
            let is_online = |node: &NodeStatus| node.name == name && node.online;
            if name == own {
                continue;
            }
            if status.nodes.iter().any(is_online) {
                others.here.push(name)
            } else {
                others.down.push(name)
            }
        }
        Ok(others)
    }

    /// Has them take over a secret of this machine.
    pub(super) fn keep(&self, secret: &Secret<'_>) -> Outcome {
        let archive = archive(secret.folder, &secret.files).map_err(unreadable)?;
        self.run(&format!("tar -C {FOLDER} -x"), &archive)
    }

    /// Has them remove a secret.
    pub(super) fn forget(&self, secret: &Secret<'_>) -> Outcome {
        // The names of files, each with a 0 behind it.
        let names = format!("{}\0", secret.files.join("\0"));
        let remove = format!("cd {FOLDER} && xargs -0 rm -f --");
        self.run(&remove, names.as_bytes())
    }

    /// Has them replace their secrets by those of this machine.
    pub(super) fn keep_all(&self, folder: &Path) -> Outcome {
        let files = files(folder).map_err(unreadable)?;
        if files.is_empty() {
            let message =
                "this machine has no secrets: sync where they are, or the others lose theirs";
            return Err(Failure::new(Exit::NoSuch, message));
        }
        // Until the archive is whole, the former ones count.
        let (new, archive) = (format!("{FOLDER}.new"), archive(folder, &files));
        let replace = format!(
            "rm -rf {new} && mkdir {new} && tar -C {new} -x && rm -rf {FOLDER} && mv {new} {FOLDER}"
        );
        self.run(&replace, &archive.map_err(unreadable)?)
    }

    /// Runs a command on each of them; failures are told once all were tried.
    fn run(&self, command: &str, input: &[u8]) -> Outcome {
        let command = format!("umask 077 && mkdir -p {FOLDER} && {command}");
        for node in &self.down {
            output::remark(&format!(
                "Node {node} is down - you'll need to update it with `cibsecret sync` later"
            ));
        }
        let failed: Vec<String> = self
            .here
            .iter()
            .filter_map(|node| {
                let why = self.ssh(node, &command, input).err()?;
                Some(format!("{node} has not taken it over, ssh says: {why}"))
            })
            .collect();
        if failed.is_empty() { Ok(()) } else { Err(Failure::new(Exit::Error, failed.join("\n"))) }
    }

    /// Runs a command on a machine; says why it has failed.
    fn ssh(&self, node: &str, command: &str, input: &[u8]) -> Result<(), String> {
        let options =
            ["-oBatchMode=yes", "-oConnectTimeout=10", "-oStrictHostKeyChecking=accept-new", "--"];
        let mut child = Command::new(&self.ssh)
            .args(options)
            .args([node, command])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .map_err(|error| error.to_string())?;
        // If it ends early, what it says tells more than the broken pipe.
        let sent = child.stdin.take().map(|mut stdin| stdin.write_all(input));
        let ended = child.wait_with_output().map_err(|error| error.to_string())?;
        match (ended.status.success(), sent) {
            (true, Some(Ok(()))) => Ok(()),
            (true, _) => Err("not all of it was read".to_owned()),
            (false, _) => {
                let said = String::from_utf8_lossy(&ended.stderr);
                let last = said.trim().lines().last().unwrap_or_default();
                Err(format!("{last} ({})", ended.status))
            }
        }
    }
}

fn unreadable(error: io::Error) -> Failure {
    Failure::new(Exit::Io, format!("the secrets of this machine: {error}"))
}

/// All files of a folder of secrets, below the folders of their resources.
fn files(folder: &Path) -> io::Result<Vec<String>> {
    let mut files = Vec::new();
    if !folder.exists() {
        return Ok(files);
    }
    for resource in std::fs::read_dir(folder)? {
        let resource = resource?;
        for file in std::fs::read_dir(resource.path())? {
            let names = [resource.file_name(), file?.file_name()];
            files.push(names.map(|name| name.to_string_lossy().into_owned()).join("/"));
        }
    }
    files.sort();
    Ok(files)
}

fn archive(folder: &Path, files: &[String]) -> io::Result<Vec<u8>> {
    let mut tar = tar::Builder::new(Vec::new());
    for name in files {
        tar.append_path_with_name(folder.join(name), name)?;
    }
    tar.into_inner()
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    /// Two machines that are folders, behind an `ssh` that runs commands there.
    #[test]
    fn secrets_are_the_same_everywhere() {
        let home = tempfile::tempdir().unwrap();
        let at = |name: &str| home.path().join(name);
        let ssh = at("ssh");
        let script = format!(
            "#!/bin/sh\n[ \"$4 $5\" = '-- n2' ] || {{ echo no route >&2; exit 255; }}\n\
             exec sh -c \"$(echo \"$6\" | sed 's#/var/lib/pacemaker/#{}/n2/#g')\"\n",
            home.path().display()
        );
        // Made by another process: children of other tests may still have open what this one wrote,
        // and then it cannot be run.
        std::fs::write(at("script"), script).unwrap();
        let install =
            Command::new("install").arg("-m755").args([at("script"), ssh.clone()]).status();
        assert!(install.unwrap().success());
        let others = |here: &str| Others {
            ssh: ssh.clone(),
            here: vec![here.to_owned()],
            down: vec!["n3".to_owned()],
        };
        let (own, other) = (at("own"), at("n2/lrm/secrets"));
        let there = |resource: &str, name: &str| {
            let secret = Secret::of(&other, resource, name).unwrap();
            secret.value().unwrap()
        };

        let name = "it's $HOME";
        Secret::of(&own, "db", name).unwrap().keep("a").unwrap();
        Secret::of(&own, "db", "pin").unwrap().keep("b").unwrap();
        others("n2").keep(&Secret::of(&own, "db", name).unwrap()).unwrap();
        assert_eq!((there("db", name).as_deref(), there("db", "pin")), (Some("a"), None));
        let mode = std::fs::metadata(other.join("db").join(name)).unwrap().permissions();
        assert_eq!(mode.mode() & 0o777, 0o600);

        Secret::of(&other, "old", "pin").unwrap().keep("c").unwrap();
        others("n2").keep_all(&own).unwrap();
        assert_eq!((there("db", "pin").as_deref(), there("old", "pin")), (Some("b"), None));
        others("n2").forget(&Secret::of(&own, "db", name).unwrap()).unwrap();
        assert_eq!((there("db", name), there("db", "pin").as_deref()), (None, Some("b")));

        let failure = others("n2").keep_all(&at("none")).unwrap_err();
        assert_eq!((failure.exit, there("db", "pin").as_deref()), (Exit::NoSuch, Some("b")));
        let failure = others("n4").keep_all(&own).unwrap_err();
        assert!(
            failure.message.starts_with("n4 has not taken it over, ssh says: no route"),
            "{}",
            failure.message
        );
    }
}
