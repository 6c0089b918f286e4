//! Tests the suffixes, encodings and compressions of the files that commands read.

use std::process::Stdio;

use crate::harness::{command, text};

const CIB: &str = r#"<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/><nodes><node id="1" uname="zürich"/></nodes><resources/><constraints/>
  </configuration>
  <status/>
</cib>
"#;
const TOML: &str = "[options]\nfencing-enabled = false\n[nodes.bern]\n";
const JSON: &str = r#"{"options": {"fencing-enabled": false}, "nodes": {"bern": {}}}"#;

struct Folder(tempfile::TempDir);

impl Folder {
    fn with(name: &str, bytes: impl AsRef<[u8]>) -> Self {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(name), bytes).unwrap();
        Self(folder)
    }

    #[track_caller]
    fn prints(&self, line: &str, code: i32, wanted: &str) {
        let mut command = command(&Vec::from_iter(line.split(' ')));
        let output = command.current_dir(self.0.path()).stdin(Stdio::null()).output().unwrap();
        let printed = text(&output);
        assert_eq!(output.status.code(), Some(code), "{line}: {printed}");
        assert!(printed.contains(wanted), "{line}: {printed}");
    }
}

fn declaring(encoding: &str) -> String {
    format!("<?xml version=\"1.0\" encoding=\"{encoding}\"?>\n{CIB}")
}

fn latin(text: &str) -> Vec<u8> {
    text.chars().map(|c| c as u8).collect()
}

fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn a_suffix_says_what_a_file_is_in_any_letter_case() {
    for (name, manifest) in [("CLUSTER.TOML", TOML), ("cluster.Json", JSON)] {
        Folder::with(name, manifest).prints(&format!("simulate -x {name}"), 0, "bern");
    }
    Folder::with("A.TOML", "[nodse]").prints("config verify A.TOML", 65, "did you mean 'nodes'");
    Folder::with("a.toml", CIB).prints("simulate -x a.toml", 65, "this is XML");
    Folder::with("A.XML", CIB).prints("simulate --profile .", 0, "A.XML");
}

#[test]
fn a_file_named_bz2_is_written_and_read_compressed() {
    let folder = Folder::with("cib.xml", CIB);
    folder.prints("simulate -x cib.xml --save-output CIB.BZ2", 0, "");
    folder.prints("simulate -x CIB.BZ2 --in-place", 0, "");
    folder.prints("simulate -x CIB.BZ2", 0, "zürich");
    std::fs::rename(folder.0.path().join("CIB.BZ2"), folder.0.path().join("cib")).unwrap();
    folder.prints("simulate -x cib", 65, "compressed with bzip2: unpack it with `bunzip2`");
}

#[test]
fn a_byte_order_mark_or_a_declaration_names_the_encoding() {
    let marked = format!("\u{feff}{}", declaring("UTF-16"));
    for bytes in [utf16(&marked), marked.into(), latin(&declaring("ISO-8859-1"))] {
        Folder::with("cib.xml", bytes).prints("simulate -x cib.xml", 0, "zürich");
    }
    let manifest = utf16(&format!("\u{feff}{TOML}"));
    Folder::with("a.toml", manifest).prints("simulate -x a.toml", 0, "bern");
}

#[test]
fn an_unreadable_file_gets_an_error_with_the_cause() {
    for (name, bytes, cause) in [
        ("cib.xml.gz", b"\x1F\x8B\x08\0".into(), "compressed with gzip"),
        ("cib.xml.xz", b"\xFD7zXZ\0".into(), "compressed with xz"),
        ("cib.bz2", CIB.into(), "is named *.bz2, but cannot be unpacked"),
        ("cib.xml", utf16(CIB), "UTF-16 without a byte order mark"),
        ("cib.xml", latin(CIB), "line 3, column 46: this is not UTF-8"),
        ("cib.xml", declaring("EBCDIC").into(), "\"EBCDIC\" is not supported"),
        ("a.toml", utf16(TOML), "UTF-16 without a byte order mark"),
    ] {
        let folder = Folder::with(name, bytes);
        for line in ["simulate -x", "config verify", "config export"] {
            folder.prints(&format!("{line} {name}"), 65, cause);
        }
    }
}
