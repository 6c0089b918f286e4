//! Lets certificates expire, damages key files, and replaces the authority of a running cluster.

use std::fs;

use lockstep_base::clock::date_and_time;
use lockstep_daemon::host::security::renew;

use super::*;

const UNFINISHED: &str = "replacement of the cluster's authority is unfinished";

impl Machine {
    fn files(&self) -> Files {
        Files::of(Path::new(&self.path("data")))
    }

    fn key_file(&self, name: &str) -> String {
        fs::read_to_string(self.path(&format!("data/tls/{name}"))).unwrap_or_default()
    }

    /// Asks until an up-to-date status, as JSON, is as wanted.
    #[track_caller]
    fn until_status(&self, wanted: impl Fn(&str) -> bool) {
        wait_for(|| {
            let json = self.ask(&["status", "--json"]).stdout;
            let is_fresh =
                serde_json::from_slice::<Status>(&json).is_ok_and(|it| it.behind.is_none());
            let json = String::from_utf8_lossy(&json);
            ensure(is_fresh && wanted(&json), || format!("{json}\n{}", self.log()))
        });
    }

    #[track_caller]
    fn until_logged(&self, text: &str) {
        wait_for(|| ensure(self.log().contains(text), || self.log()));
    }

    /// Has its worker leave the cluster in order.
    fn shut_down(&mut self, controller: &Machine) {
        assert!(controller.ask(&["node", "shutdown", &self.name, "--wait"]).status.success());
        self.until_it_ends();
    }

    /// Gives a worker a certificate that was made 100 days ago. Returns the words for its end.
    fn age(&self, controller: &Machine) -> String {
        let (files, then) = (self.files(), Clock::start().unix_s() - 100 * DAY);
        let (authority, key) = (controller.files().authority("c").unwrap(), files.key().unwrap());
        let (certificate, until) =
            renew::certify(&authority, &files, &self.name, None, &key.public(), then).unwrap();
        files.write_certificate(&certificate, until).unwrap();
        format!("expired on {}", date_and_time(until))
    }

    fn renew_authority(&self) {
        good(&["cluster", "renew", "--authority", "--config", &self.config()], "");
    }
}

/// The files below a folder that contain a key.
fn files_with(key_pem: &str, folder: &Path) -> Vec<PathBuf> {
    let secret = key_pem.lines().nth(1).unwrap();
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).unwrap().flatten() {
        // Links lead to the program, which is large.
        let (kind, path) = (entry.file_type().unwrap(), entry.path());
        if kind.is_dir() {
            found.extend(files_with(key_pem, &path));
        } else if kind.is_file()
            && fs::read(&path).is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(secret))
        {
            found.push(path);
        }
    }
    found
}

#[test]
fn a_worker_renews_its_expired_certificate_unless_it_was_replaced_or_removed() {
    let home = tempfile::tempdir().unwrap();
    let ([one], mut worker) = cluster_with_worker(home.path(), ["n1"]);
    worker.shut_down(&one);
    worker.age(&one);
    worker.run("executor");
    one.until_online(&["n1", "w1"]);

    worker.shut_down(&one);
    let mut successor = worker_of(&one, home.path());
    one.until_online(&["n1", "w1"]);
    worker.age(&one);
    worker.is_refused();

    successor.shut_down(&one);
    assert!(one.ask(&["cluster", "remove", "w1"]).status.success());
    let expired = successor.age(&one);
    successor.is_refused();
    let explains = |text: &str| text.contains(&expired) && text.contains("cluster token --worker");
    assert!(explains(&successor.log()), "{}", successor.log());
    one.until_status(explains);
}

#[test]
fn the_status_names_a_worker_that_has_lost_all_its_keys_until_they_are_back() {
    let home = tempfile::tempdir().unwrap();
    let ([one], worker) = cluster_with_worker(home.path(), ["n1"]);
    fs::rename(worker.path("data/tls"), worker.path("data/away")).unwrap();
    one.until_status(|status| status.contains("w1 has lost its keys"));
    fs::rename(worker.path("data/away"), worker.path("data/tls")).unwrap();
    one.until_status(|status| !status.contains("has lost its keys"));
}

#[test]
fn a_controller_restores_each_key_file_at_its_start_and_while_it_runs() {
    let home = tempfile::tempdir().unwrap();
    let mut one = Machine::new(home.path(), "n1");
    assert!(one.cluster(&["init", "--name", "c"], "").status.success());
    for name in ["authority.pem", "authority.key", "node.pem", "node.key", "spare"] {
        let (path, sound) = (one.path(&format!("data/tls/{name}")), one.key_file(name));
        let mut flipped = sound.clone().into_bytes();
        flipped[sound.len() / 2] ^= 1;
        for damaged in [Some(&flipped[..]), Some(&sound.as_bytes()[..sound.len() / 2]), None] {
            one.kill();
            damaged.map_or_else(|| fs::remove_file(&path), |it| fs::write(&path, it)).unwrap();
            one.start();
            one.until_logged("controller started");
            assert!(one.key_file(name) == sound, "{name}");
        }
    }
    one.until_online(&["n1"]);
    let sound = one.key_file("node.key");
    fs::remove_file(one.path("data/tls/node.key")).unwrap();
    wait_for(|| ensure(one.key_file("node.key") == sound, || one.log()));
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_the_authority_is_replaced_without_a_lost_connection_and_the_old_key_is_worth_nothing() {
    let home = tempfile::tempdir().unwrap();
    let ([mut one, mut two], mut worker) = cluster_with_worker(home.path(), ["n1", "n2"]);
    let (old, old_node_key) = (one.files().authority("c").unwrap(), one.key_file("node.key"));
    let (token, logged) = (one.token(), one.log().len());
    two.renew_authority();
    one.until_status(|status| !status.contains(UNFINISHED));
    assert!(!one.log()[logged..].contains("connection ended"), "{}", one.log());

    let new = one.files().authority("c").unwrap();
    for machine in [&one, &two, &worker] {
        assert_eq!(machine.key_file("authority.pem"), new.certificate_pem());
    }
    for key in [old.key_pem(), &old_node_key] {
        assert_eq!(files_with(key, home.path()), [""; 0].map(PathBuf::from));
    }
    let copies = files_with(new.key_pem(), home.path());
    assert!(copies.len() == 4 && copies.iter().all(|it| it.parent().unwrap().ends_with("tls")));
    assert!(!Machine::new(home.path(), "n3").join(&token).status.success());

    // New connections work, too.
    worker.shut_down(&one);
    for machine in [&mut one, &mut two] {
        machine.kill();
        machine.start();
    }
    worker.run("executor");
    one.until_online(&["n1", "n2", "w1"]);

    // A machine that has missed the change has a certificate of the old authority.
    worker.shut_down(&one);
    worker.files().admit_by(&old, "w1", None, Clock::start().unix_s()).unwrap();
    worker.run("executor");
    worker.until_logged("of another authority");
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_replacement_of_the_authority_waits_for_absent_machines_and_outlives_its_leader() {
    let home = tempfile::tempdir().unwrap();
    let ([mut one, two, mut three], mut worker) =
        cluster_with_worker(home.path(), ["n1", "n2", "n3"]);
    // The disk of n3 has left the house. Its successor is known by a key, which is about to change.
    three.shut_down(&one);
    let token = good(&["cluster", "replace", "n3", "--config", &one.config()], "");
    let mut three = Machine::new(home.path(), "n3");
    assert!(three.join(&token).status.success());
    three.start();
    one.until("the successor votes", |members| vote(members, &[1, 2, 4]));
    worker.shut_down(&one);
    let old = one.key_file("authority.pem");

    one.renew_authority();
    two.until_status(|status| status.contains("it waits for w1 to trust"));
    one.kill();
    let mut newcomer = Machine::new(home.path(), "w2");
    let token = good(&["cluster", "token", "--worker", "--config", &two.config()], "");
    assert!(newcomer.join(&token).status.success());
    newcomer.run("executor");
    newcomer.until_logged("connected");
    worker.age(&two);
    worker.run("executor");
    two.until_status(|status| status.contains("it waits for n1 to get a new certificate"));
    one.start();
    two.until_status(|status| !status.contains(UNFINISHED));

    let new = two.key_file("authority.pem");
    assert_ne!(new, old);
    for machine in [&one, &three, &worker, &newcomer] {
        assert_eq!(machine.key_file("authority.pem"), new, "{}", machine.name);
    }
    three.kill();
    three.start();
    three.until_online(&["n1", "n2", "n3", "w1", "w2"]);
}
