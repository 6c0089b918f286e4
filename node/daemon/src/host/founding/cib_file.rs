//! Tells a `cib.xml` that Lockstep wrote from one that Pacemaker left or an operator restored.
//!
//! A record in the data folder has the digest of the last file that the controller wrote, or has dealt with.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use lockstep_consensus::durable::{self, Access};
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::time::Timestamp;
use lockstep_model::command_line::CommandLine;
use lockstep_model::policy::{self, Admitted};
use serde::{Deserialize, Serialize};

use super::offers::{CibVersion, Offer, OfferedFile, Source, Unused};
use crate::host::settings::{Remark, Weight};

const RECORD: &str = "cib-file.json";
/// The configuration that a file has replaced.
const REPLACED: &str = "replaced-cib.xml";
/// A file that lost against a higher version.
const OLDER: &str = "older-cib.xml";
/// A file that was not used for another reason.
const UNUSED: &str = "unused-cib.xml";

#[derive(Debug, Serialize, Deserialize)]
struct Record {
    /// The source of any file that has another digest.
    others: Source,
    digest: Option<String>,
}

/// The `cib.xml` of a machine, and the data folder of its controller.
#[derive(Clone, Debug)]
pub(crate) struct CibFile {
    pub(crate) path: PathBuf,
    data_dir: PathBuf,
}

/// What a starting controller finds.
#[derive(Debug)]
pub(crate) enum Found {
    /// Its own copy. A data folder of an earlier release has no record, and the file counts as such a copy.
    Own,
    Nothing,
    Foreign(Box<Foreign>),
}

/// A file that the controller did not write.
#[derive(Debug)]
pub(crate) struct Foreign {
    pub(crate) bytes: Vec<u8>,
    pub(crate) offered: OfferedFile,
    /// None if the file is refused.
    pub(crate) admitted: Option<Admitted>,
}

impl Found {
    pub(crate) fn offer(&self) -> Offer {
        match self {
            Self::Own => Offer::default(),
            Self::Nothing => Offer::Nothing,
            Self::Foreign(file) => Offer::File(file.offered.clone()),
        }
    }
}

impl CibFile {
    pub(crate) fn new(path: &Path, data_dir: &Path) -> Self {
        Self { path: path.to_owned(), data_dir: data_dir.to_owned() }
    }

    /// Records that the controller of a new data folder has written no file yet.
    pub(crate) fn begin(&self, source: Source) -> io::Result<()> {
        std::fs::create_dir_all(&self.data_dir)?;
        self.write(&Record { others: source, digest: None })
    }

    /// Records that a file with this content is not to be offered.
    pub(crate) fn claim(&self, content: &[u8]) -> io::Result<()> {
        self.write(&Record { others: Source::Restored, digest: Some(digest(content)) })
    }

    fn write(&self, record: &Record) -> io::Result<()> {
        durable::replace(&self.data_dir.join(RECORD), &serde_json::to_vec(record)?, Access::Private)
    }

    pub(crate) fn find(&self, now: Timestamp) -> Found {
        let record = std::fs::read(self.data_dir.join(RECORD)).unwrap_or_default();
        let Ok(record) = serde_json::from_slice::<Record>(&record) else { return Found::Own };
        let (bytes, admitted) = match std::fs::read(&self.path) {
            Ok(bytes) if record.digest == Some(digest(&bytes)) => return Found::Own,
            Ok(bytes) => {
                let admitted = policy::admit(&bytes, now).map_err(|error| error.to_string());
                (bytes, admitted)
            }
            Err(error) if error.kind() == ErrorKind::NotFound => return Found::Nothing,
            Err(error) => (Vec::new(), Err(error.to_string())),
        };
        let version = Document::parse(&bytes, &Limits::default()).map(|cib| CibVersion::of(&cib));
        let refusal = admitted.as_ref().err().cloned();
        let offered =
            OfferedFile { source: record.others, version: version.unwrap_or_default(), refusal };
        Found::Foreign(Box::new(Foreign { bytes, offered, admitted: admitted.ok() }))
    }

    /// Keeps the configuration that a file is about to replace. Returns the path of the copy.
    pub(crate) fn keep_replaced(&self, cib: &Document) -> io::Result<PathBuf> {
        let path = self.data_dir.join(REPLACED);
        durable::replace(&path, cib.to_xml().as_bytes(), Access::Private).map(|()| path)
    }

    /// Withdraws the offer of a file, and keeps a copy if the cluster has another configuration.
    pub(crate) fn withdraw(&self, content: &[u8], unused: Unused) -> io::Result<()> {
        let name = match unused {
            Unused::Same => return self.claim(content),
            Unused::Older => OLDER,
            Unused::Other => UNUSED,
        };
        durable::replace(&self.data_dir.join(name), content, Access::Private)?;
        self.claim(content)
    }

    /// Reports the copies of files that were not used, until an operator deletes them.
    pub(crate) fn remarks(&self) -> Vec<Remark> {
        let kept = [
            (OLDER, Weight::Notice, "another machine had a newer one"),
            (UNUSED, Weight::Warning, "the cluster has another configuration"),
        ];
        let remark = |(name, weight, reason)| {
            let path = Some(self.data_dir.join(name)).filter(|path: &PathBuf| path.exists())?;
            let advice = "delete its copy there, after using it if you want:";
            let remark = Remark::warning("A cib.xml was not used", reason, advice);
            Some(Remark { weight, ..remark }.with_command(
                CommandLine::new("lockstep config replace").arg(path.to_string_lossy()),
            ))
        };
        kept.into_iter().filter_map(remark).collect()
    }
}

fn digest(content: &[u8]) -> String {
    blake3::hash(content).to_hex().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_offered_until_it_is_withdrawn_and_again_when_it_is_restored() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = CibFile::new(&folder.path().join("cib.xml"), folder.path());
        let offer = || file.find(Timestamp { seconds: 0, offset: 0 }).offer();
        let usable = |source| {
            Offer::File(OfferedFile { source, version: CibVersion(0, 7, 0), refusal: None })
        };
        let backup = "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='7' num_updates='0'><configuration>\
                      <crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>";
        assert_eq!(offer(), Offer::default(), "an earlier release has no record");
        file.begin(Source::Founder).expect("a record");
        assert_eq!(offer(), Offer::Nothing);
        std::fs::write(&file.path, backup).expect("a file");
        assert_eq!(offer(), usable(Source::Founder));

        file.withdraw(backup.as_bytes(), Unused::Other).expect("a copy");
        assert_eq!(offer(), Offer::default());
        assert_eq!(std::fs::read_to_string(folder.path().join(UNUSED)).expect("the copy"), backup);
        assert_eq!(file.remarks().len(), 1);

        file.claim(b"a later configuration").expect("a record");
        assert_eq!(offer(), usable(Source::Restored));
        std::fs::write(&file.path, "<cib").expect("a file");
        assert!(matches!(offer(), Offer::File(OfferedFile { refusal: Some(_), .. })));
    }
}
