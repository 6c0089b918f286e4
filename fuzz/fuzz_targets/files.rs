//! Files that users send, and those that a node keeps. The first byte selects the kind, and each kind has its claim.
#![no_main]

use std::io::Write;
use std::path::{Component, Path, PathBuf};
use std::sync::{Arc, LazyLock};

use flate2::Compression;
use flate2::write::GzEncoder;
use libfuzzer_sys::fuzz_target;
use lockstep_consensus::transport::Folders;
use lockstep_daemon::analysis::incident::{Incident, Variation};
use lockstep_daemon::host::agent::{Agents, Services, Site};
use lockstep_daemon::host::config::Config;
use lockstep_daemon::host::founding::origin::{self, Origin};
use lockstep_daemon::host::security::files::Files;
use lockstep_daemon::host::security::token;
use lockstep_fuzz::commands::hello;
use lockstep_fuzz::words::CIB;
use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::command::{Command, Submission, VERSION};
use lockstep_model::cluster::import::{Import, Verdict};
use lockstep_model::cluster::store::snapshot::compress;
use lockstep_model::policy::Engine;
use lockstep_node::cli::fuzzing;

static FOLDER: LazyLock<PathBuf> = LazyLock::new(lockstep_fuzz::folder);

fuzz_target!(|bytes: &[u8]| {
    let Some((kind, bytes)) = bytes.split_first() else {
        return;
    };
    match kind {
        b'z' => encoded(bytes),
        b'i' => incident(bytes),
        b's' => snapshot(bytes),
        b'o' => old_data(bytes),
        b'l' => init_script(bytes),
        b'p' => part_of_report(bytes),
        b'f' => folders(bytes),
        b'b' => sbd_settings(bytes),
        _ => own_files(bytes),
    }
});

fn written(name: &str, bytes: &[u8]) -> PathBuf {
    let path = FOLDER.join(name);
    std::fs::create_dir_all(path.parent().expect("it is in the folder")).expect("a folder");
    std::fs::write(&path, bytes).expect("a file");
    path
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut packed = GzEncoder::new(Vec::new(), Compression::none());
    packed.write_all(bytes).and_then(|()| packed.finish()).expect("it is in memory")
}

/// A file that can be read means the same in UTF-16, and a compressed one is never taken for text.
fn encoded(bytes: &[u8]) {
    let read = |name, bytes: &[u8]| fuzzing::xml_in(&written(name, bytes)).ok();
    drop(read("cib.bz2", bytes));
    assert_eq!(read("cib", &gzip(bytes)), None);
    let Some(plain) = read("cib", bytes) else {
        return;
    };
    let plain = String::from_utf8(plain).expect("the result is UTF-8");
    if let Ok(text) = str::from_utf8(bytes)
        && text == plain
        && !text.starts_with('\u{feff}')
    {
        let units = [0xFEFF].into_iter().chain(text.encode_utf16());
        let utf16: Vec<u8> = units.flat_map(u16::to_le_bytes).collect();
        assert_eq!(read("cib", &utf16).as_deref(), Some(bytes));
    }
}

/// An incident has the same outcome each time.
fn incident(json: &[u8]) {
    let Ok(incident) = Incident::read(gzip(json).as_slice()) else {
        return;
    };
    let as_saved = Variation::default();
    let outcome = || format!("{:?} {:?}", incident.compare(&as_saved), incident.play(&as_saved));
    assert_eq!(outcome(), outcome());
}

/// A damaged snapshot is refused, or gives a state that can be saved again, and takes commands.
fn snapshot(bytes: &[u8]) {
    let [packs, damage @ ..] = bytes else {
        return;
    };
    let mut cluster = Cluster::new("fuzz", 3, Arc::new(Engine)).founded_at(VERSION);
    let carry_on = |cluster: &mut Cluster| {
        let up = hello("a", 1, 1, 0);
        let transition = cluster.planned().saturating_add(1);
        let plan = Command::Plan { transition, utc_offset: 0 };
        for command in [Command::ReplaceConfig { expected: None, cib: CIB.into() }, up, plan] {
            let entry = Submission::new(1_700_000_000, command);
            cluster.apply(cluster.index().saturating_add(1), entry);
        }
    };
    carry_on(&mut cluster);
    let mut saved = if packs % 2 == 1 { compress(&cluster.snapshot()) } else { cluster.snapshot() };
    for &[high, low, byte] in damage.as_chunks().0 {
        let at = usize::from(u16::from_be_bytes([high, low])) % saved.len();
        saved[at] = byte;
    }
    if let Ok(mut restored) = Cluster::restore("fuzz", &saved, Arc::new(Engine)) {
        carry_on(&mut restored);
        let again = restored.snapshot();
        let twice = Cluster::restore("fuzz", &again, Arc::new(Engine)).expect("it was just saved");
        assert!(twice.snapshot() == again);
    }
}

/// A damaged snapshot or entry of 0.1 is refused, or its import gives a state that can be restored.
fn old_data(bytes: &[u8]) {
    let mut import = Import::default();
    match bytes {
        [b's', snapshot @ ..] => drop(import.restore(1, snapshot)),
        entry => drop(import.commit(1, entry)),
    }
    if !import.holds_old_data() {
        return;
    }
    let Ok(parts) = import.old_log().import("fuzz", 1_700_000_000, Arc::new(Engine)) else {
        return;
    };
    let verdicts = (2..).zip(parts).map(|(index, part)| import.commit(index, &part));
    let Some(Ok(Verdict::Imported(saved))) = Vec::from_iter(verdicts).pop() else {
        panic!("the last part does not complete the import");
    };
    Cluster::restore("fuzz", &saved, Arc::new(Engine)).expect("it was just saved");
}

/// Any header gives valid metadata. The script is only read.
fn init_script(bytes: &[u8]) {
    let site = Site {
        node: "a".into(),
        ocf_root: FOLDER.clone(),
        fence_folder: None,
        bundled_state_dir: FOLDER.clone(),
        witness: None,
        stand_in: false,
        program: PathBuf::new(),
        callbacks: None,
        services: Services { init_folder: FOLDER.clone(), ..Services::default() },
    };
    written("script", bytes);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let agent = "lsb:script".parse().expect("it is a name");
    let described =
        runtime.expect("a thread").block_on(async { Agents::new(site).metadata(&agent).await });
    described.expect("every script is an agent");
}

/// Another controller cannot put a file outside of the report's folder.
fn part_of_report(frame: &[u8]) {
    let name = fuzzing::part_of_report(frame).unwrap_or_default();
    assert!(
        Path::new(&name).components().all(|step| matches!(step, Component::Normal(_))),
        "{name}"
    );
}

/// The numbers of data folders are only believed with their checksum, and refused files are kept.
fn folders(body: &[u8]) {
    for error in [0, 1] {
        let text =
            [body, format!("sum {:08x}\n", crc32fast::hash(body) ^ error).as_bytes()].concat();
        let copies = ["folders", "folders.spare"].map(|name| written(name, &text));
        assert!(Folders::open(&FOLDER, 7).is_err() || error == 0);
        for path in copies {
            assert_eq!(std::fs::read(path).expect("it is still there"), text);
        }
    }
}

/// Nothing is made up, and what was read can be written and read again.
fn sbd_settings(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let (paths, timeout_ms) = fuzzing::sbd_settings(&text);
    assert!(paths.iter().all(|path| !path.is_empty() && text.contains(path.as_str())), "{paths:?}");
    let seconds = timeout_ms.unwrap_or_default() / 1_000;
    assert_eq!(fuzzing::sbd_settings(&format!("SBD_WATCHDOG_TIMEOUT={seconds}")).1, timeout_ms);
}

/// No file of a node makes it take the folder of another one, or accept a token that has expired.
fn own_files(bytes: &[u8]) {
    let path = FOLDER.join("lockstep.toml");
    let toml = "cluster = 'shop'\nnode = 'n1'\ndata_dir = 'data'\n\
                controllers = [{ id = 1, node = 'n1', address = '127.0.0.1:1' }]";
    let config = Config::parse(toml, &path).expect("it is valid");
    written("data/identity.toml", bytes);
    assert!(!(fuzzing::owns_folder(&config, 1) && fuzzing::owns_folder(&config, 2)));
    written("data/links.json", bytes);
    assert!(fuzzing::address_book(&config.data_dir) <= bytes.len());
    written("lockstep.network.toml", bytes);
    assert!(fuzzing::links(&path).map_or_else(|why| !why.is_empty(), |links| links <= 8));
    written("data/tls/tokens/0000000000000000", bytes);
    let record = token::look_up(&Files::of_config(&config), &[0; 8], 1_700_000_000);
    assert!(record.ok().flatten().is_none_or(|record| record.until >= 1_700_000_000));
    std::fs::write(origin::path(&path), bytes).expect("a file");
    if let Ok(Some(read)) = Origin::read(&path) {
        read.write(&path).expect("a file");
        assert_eq!(Origin::read(&path).expect("it was written"), Some(read));
    }
}
