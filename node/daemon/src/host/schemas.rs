//! Finds the schemas of Pacemaker that are installed on this machine, and makes an empty CIB for one.

use std::path::Path;

use lockstep_engine::parse::Document;
use lockstep_engine::schema::Version;

/// The folder of the package `pacemaker-common` or `pacemaker-schemas`.
const FOLDER: &str = "/usr/share/pacemaker";

/// The highest version among files that are called `PREFIX-VERSION.rng`.
fn newest(folder: &Path, prefix: &str) -> Option<(u32, u32)> {
    let files = std::fs::read_dir(folder).ok()?;
    let names = files.filter_map(|file| file.ok()?.file_name().into_string().ok());
    let versions = names.filter_map(|name| {
        let version = name.strip_prefix(prefix)?.strip_circumfix('-', ".rng")?;
        let (major, minor) = version.split_once('.')?;
        Some((major.parse().ok()?, minor.parse().ok()?))
    });
    versions.max()
}

/// The newest schema for CIBs; none if none is installed.
pub fn cib_schema() -> Option<Version> {
    let (major, minor) = newest(Path::new(FOLDER), "pacemaker")?;
    Version::from_number(&format!("{major}.{minor}"))
}

/// The version of the newest schema for the answers of tools.
pub fn answer_schema() -> Option<(u32, u32)> {
    newest(&Path::new(FOLDER).join("api"), "api-result")
}

/// A CIB without anything in it, of this schema, or of the latest if that is empty.
pub fn empty_cib(schema: &str) -> Document {
    let mut cib = Document::new("cib");
    let root = cib.root();
    let latest = Version::LATEST.name();
    let schema = if schema.is_empty() { &latest } else { schema };
    for (name, value) in [
        ("crm_feature_set", crate::host::agent::FEATURE_SET),
        ("validate-with", schema),
        ("admin_epoch", "0"),
        ("epoch", "1"),
        ("num_updates", "0"),
    ] {
        cib.set_attr(root, name, value);
    }
    let configuration = cib.append(root, "configuration");
    for section in ["crm_config", "nodes", "resources", "constraints"] {
        cib.append(configuration, section);
    }
    cib.append(root, "status");
    cib
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_schema_has_the_highest_number() {
        let folder = tempfile::tempdir().expect("a folder");
        for name in
            ["pacemaker-3.9.rng", "pacemaker-3.10.rng", "pacemaker-next.rng", "nodes-4.0.rng"]
        {
            std::fs::write(folder.path().join(name), "").expect("a file");
        }
        assert_eq!(newest(folder.path(), "pacemaker"), Some((3, 10)));
        assert_eq!(newest(folder.path(), "api-result"), None);
        assert_eq!(newest(&folder.path().join("missing"), "pacemaker"), None);
    }
}
