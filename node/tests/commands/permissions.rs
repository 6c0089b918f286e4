//! The table of who may do what: an ordinary user, a confined root, and the agents on a remote node, a worker and a
//! controller.

use std::os::unix::process::CommandExt;
use std::process::Command;

use crate::harness::machines::pair;
use crate::harness::{TestCluster, dummy, power, skip, text};
use crate::users::program_for_other_users;

/// An ordinary user of the controller's machine.
const USER: &str = "nobody";
/// A process of root or `hacluster` that shares the network of the controller's machine, but not its `/run`.
const CONFINED: &str = "confined root";
const REMOTE: &str = "far";
const WORKER: &str = "w1";
const CONTROLLER: &str = "n1";

const ALL: &[&str] = &[CONFINED, USER, REMOTE, WORKER, CONTROLLER];
/// For a confined process, these lines are not tried. Its tools only turn to the port if they have another uid than root.
const UNCONFINED: &[&str] = &[USER, REMOTE, WORKER, CONTROLLER];
const MACHINES: &[&str] = &[REMOTE, WORKER, CONTROLLER];
const TRUSTED: &[&str] = &[CONTROLLER];

/// Each line, with those for whom it succeeds. `$ME` is the caller's node, `$OWN` runs there, and `db` runs on n2.
const TABLE: &[(&[&str], &str)] = &[
    (ALL, "port 'GET /v1/status' | grep '\"id\":\"db\"'"),
    (&[], "port 'GET /v1/cib' | grep Sesame"),
    (&[], "port 'POST /v1/cleanup' {} | grep '200 OK'"),
    (&[], "port 'POST /v1/login' | grep '200 OK'"),
    (UNCONFINED, "crm_mon -1 --output-as=xml | grep 'resource id=\"db\"'"),
    (UNCONFINED, "crm_resource --locate -r db | grep n2"),
    // What Debian's agents read.
    (MACHINES, "crm_node -l | grep n2 && crm_node -p | grep n2 && crm_node -q | grep 1"),
    (MACHINES, "cibadmin -Q --xpath \"//node_state[@uname='n2']\""),
    (MACHINES, "cibadmin -Q >$ME.xml && CIB_file=$ME.xml crm_mon -1 | grep 'db.*Started n2'"),
    (MACHINES, "crm_resource -r db --meta -g priority | grep 7"),
    (MACHINES, "attrd_updater -N n2 -n lsn_location-db --private -Q | grep 4711"),
    // What they write for their own node.
    (MACHINES, "attrd_updater -N $ME -n pingd -U 1 -d 1 && attrd_updater -N $ME -n lsn -p -U 1"),
    (MACHINES, "crm_attribute -N $ME -l forever -n rmq-node-attr-last-known-mq -v 1"),
    (MACHINES, "crm_attribute -t nodes --node $ME -z -n cpu -v 4"),
    (MACHINES, "crm_attribute -t nodes --node $ME -z -n cpu -q | grep 4"),
    // What they write for their own service.
    (MACHINES, "crm_attribute -N n2 -l forever -n master-$OWN -v 1000"),
    (MACHINES, "crm_attribute -N far -l forever -n $OWN-data-status -v LATEST"),
    (MACHINES, "crm_attribute -N n2 -l reboot -n $OWN-bootstrap -v true"),
    (MACHINES, "attrd_updater -N n2 -n $OWN-gtid -D"),
    (MACHINES, "crm_attribute --type crm_config -n ${OWN}_REPL_INFO -s replication -v $ME"),
    (MACHINES, "crm_attribute --type crm_config -n ${OWN}_REPL_INFO -s replication -q | grep $ME"),
    (MACHINES, "crm_resource -r $OWN -z -p cpu -v 2 && crm_resource -r $OWN -z -g cpu | grep 2"),
    (MACHINES, "crm_resource -r $OWN --utilization --delete-parameter=cpu"),
    // Secrets.
    (TRUSTED, "cibadmin -Q | grep Sesame"),
    (TRUSTED, "crm_resource -r power -g note | grep Sesame"),
    (TRUSTED, "crm_resource -r db -g note | grep Sesame"),
    // Other nodes and services.
    (TRUSTED, "crm_attribute -N n2 -l reboot -n master-db -v 1"),
    (TRUSTED, "crm_attribute -N n2 -l reboot -n terminate -v false"),
    (TRUSTED, "crm_attribute -N n2 -l forever -n site -v $ME"),
    (TRUSTED, "crm_attribute -t nodes --node n2 -z -n cpu -v 1"),
    (TRUSTED, "crm_attribute --type crm_config -n db_REPL_INFO -s replication -v $ME"),
    (TRUSTED, "crm_resource -r db -z -p cpu -v 2"),
    (TRUSTED, "crm_resource -B -r db -N $ME"),
    (TRUSTED, "crm_resource -B -r $OWN -N n2"),
    (TRUSTED, "crm_resource -C -r db"),
    (TRUSTED, "crm_resource --fail -r db -N n2"),
    // The cluster, and programs that run as root.
    (TRUSTED, "crm_attribute -N $ME -l forever -n standby -v off"),
    (TRUSTED, "crm_attribute -n cluster-delay -v 70s"),
    (TRUSTED, "crm_ticket -t site -g --force"),
    (TRUSTED, "stonith_admin --cleanup --history n2"),
    (TRUSTED, "crm_resource -r $OWN -p note -v $ME"),
    (TRUSTED, "cibadmin -C -o alerts -X '<alert id=\"new\" path=\"/bin/true\"/>'"),
    (
        TRUSTED,
        "cibadmin -C -o resources -X '<primitive id=\"more\" class=\"ocf\" provider=\"lockstep\" type=\"Dummy\"/>'",
    ),
    (TRUSTED, "cibadmin -C -o acls -X '<acl_role id=\"mine\"/>'"),
    (
        TRUSTED,
        "cibadmin -C -o constraints -X \"<rsc_location id='near' rsc='$OWN' node='$ME' score='1'/>\"",
    ),
    (
        TRUSTED,
        "cibadmin -M -c -X \"<primitive id='$OWN'><utilization id='u'><nvpair id-ref='d-note'/></utilization></primitive>\"",
    ),
    // pgsql bans itself, and only an operator ends that.
    (MACHINES, "crm_resource -B -r $OWN -N $ME -Q"),
    (TRUSTED, "crm_resource -U -r $OWN -N $ME"),
];

/// Defines `port REQUEST [BODY]`, which prints the answer of the controller's port.
const PORT: &str = r#"port() { bash -c 'exec 3<>"/dev/tcp/${LOCKSTEP_API/://}"
    printf "%s HTTP/1.0\r\nContent-Length: %s\r\n\r\n%s" "$0" "${#1}" "$1" >&3; cat <&3' "$@"; }"#;

/// Runs a program as a container with the host's network does: with another `/run`, and without capabilities.
pub(crate) const CONFINE: &[&str] = &[
    "unshare",
    "--mount",
    "sh",
    "-c",
    r#"mount -t tmpfs run /run && exec setpriv --bounding-set=-all --reuid="${AS:-0}" "$@""#,
    "sh",
];

pub(crate) fn can_confine() -> bool {
    let trial = Command::new(CONFINE[0]).args(&CONFINE[1..]).arg("true").output();
    let works = trial.is_ok_and(|trial| trial.status.success());
    if !works {
        skip("cannot confine a process");
    }
    works
}

fn cluster(options: &str, acls: &str) -> TestCluster {
    let set = |kind: &str, id: &str, name: &str, value: &str| {
        format!(r#"<{kind} id="{id}">{}</{kind}>"#, pair(id, name, value))
    };
    let home = |id: &str, node: &str| {
        format!(r#"<rsc_location id="{id}-home" rsc="{id}" node="{node}" score="100"/>"#)
    };
    let own = |node: &&str| dummy(&format!("of_{node}"), "");
    let own_home = |node: &&str| home(&format!("of_{node}"), node);
    let db = set("instance_attributes", "d", "note", "Sesame")
        + &set("meta_attributes", "m", "priority", "7");
    let cib = format!(
        r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration>
        <crm_config><cluster_property_set id="o">{options}</cluster_property_set></crm_config>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="w1"/></nodes>
        <resources>{}{}{}<primitive id="far" class="ocf" provider="pacemaker" type="remote"/></resources>
        <constraints>{}{}</constraints><alerts/><acls>{acls}</acls></configuration><status/></cib>"#,
        power(&pair("power", "note", "Sesame")),
        dummy("db", &db),
        String::from_iter(MACHINES.iter().map(own)),
        home("db", "n2"),
        String::from_iter(MACHINES.iter().map(own_home)),
    );
    let cluster = TestCluster::with_cib(&cib, &[CONTROLLER], &["n2", WORKER, REMOTE], None);
    let homes = MACHINES.iter().map(|node| (format!("of_{node}"), *node));
    for (id, node) in homes.chain([("db".to_owned(), "n2")]) {
        cluster.ok(&format!("lockstep resource move {id} {node} --wait"));
        cluster.ok(&format!("lockstep resource clear {id} --wait"));
    }
    cluster
}

/// A line as an agent on this node runs it.
fn from(cluster: &TestCluster, node: &str, line: &str) -> String {
    let socket = cluster.local.executor_folder(node).join("agents.sock");
    let socket = socket.display();
    format!("export LOCKSTEP_NODE={node} LOCKSTEP_SOCKET={socket}; ME={node} OWN=of_{node}; {line}")
}

#[test]
fn each_caller_may_do_what_the_table_says() {
    let cluster = cluster("", "");
    let has_user = program_for_other_users(&cluster).is_some();
    if has_user {
        cluster.ok("mkdir public && ./copy tools install public");
    }
    cluster.ok("attrd_updater -N n2 -n lsn_location-db --private -U 4711");
    // The services stay on their nodes in spite of the bans.
    cluster.ok("lockstep option set maintenance-mode=true --wait");
    let mut callers = Vec::new();
    if has_user && can_confine() {
        callers.push((CONFINED, 0));
        callers.extend(
            cluster.ok("id -u hacluster 2>&1 || true").trim().parse().map(|uid| (CONFINED, uid)),
        );
    }
    callers.extend(has_user.then_some((USER, 65534)));
    // The controller comes last: a line that it can run is not mistyped, and has changed nothing for the others.
    callers.extend(MACHINES.iter().map(|node| (*node, 0)));
    let run = |caller: &str, uid: u32, line: &str| {
        let line = format!("{PORT}; {line}");
        let local = format!("PATH=$PWD/public:$PATH ME=n1 OWN=of_n1; {line}");
        let output = match caller {
            USER => cluster.command(&local).uid(uid).output(),
            CONFINED => {
                let mut confined = cluster.command(r#"exec "$@""#);
                confined.arg("sh").args(CONFINE).args(["sh", "-c", &local]);
                confined.env("AS", uid.to_string()).output()
            }
            node => cluster.command(&from(&cluster, node, &line)).output(),
        };
        output.unwrap()
    };
    let mut wrong = Vec::new();
    for (permitted, line) in TABLE {
        let is_tried = |(caller, _): &&(&str, u32)| *caller != CONFINED || *permitted != UNCONFINED;
        for (caller, uid) in callers.iter().filter(is_tried) {
            let output = run(caller, *uid, line);
            if output.status.success() != permitted.contains(caller) {
                wrong.push(format!("{caller}: {line}: {}: {}", output.status, text(&output)));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    // The changes of a restricted machine have left what it does not see.
    assert_eq!(cluster.ok("cibadmin -Q -o resources").matches("Sesame").count(), 2);
}

#[test]
fn a_right_ends_with_its_service_and_acls_grant_more() {
    let acls = r#"<acl_target id="far"><role id="tenant"/></acl_target>
        <acl_target id="w1"><role id="everything"/></acl_target>
        <acl_role id="tenant"><acl_permission id="p1" kind="write" reference="db"/></acl_role>
        <acl_role id="everything"><acl_permission id="p2" kind="write" xpath="/cib"/></acl_role>"#;
    let cluster = cluster(&pair("o", "enable-acl", "true"), acls);
    let refuses = |node: &str, line: &str| {
        cluster.ends(&from(&cluster, node, line), 4, &format!("the ACLs do not let '{node}'"));
    };
    let score = "crm_attribute -N n2 -l reboot -n master-$OWN -v 1";
    cluster.ok(&from(&cluster, REMOTE, score));
    cluster.ok("lockstep resource disable of_far --wait");
    refuses(REMOTE, score);

    cluster.ok(&from(&cluster, REMOTE, "crm_resource -r db -g note | grep Sesame"));
    cluster.ok(&from(&cluster, REMOTE, "crm_resource -r db --meta -p priority -v 8"));
    cluster.omits(&from(&cluster, REMOTE, "cibadmin -Q"), "power-note");
    refuses(REMOTE, "stonith_admin -C n1");
    for node in [REMOTE, "n2"] {
        for line in ["crm_attribute -n enable-acl -v false", "stonith_admin -F n1"] {
            refuses(node, line);
            refuses(node, &format!("CIB_user=root {line}"));
        }
    }
    cluster.prints(&from(&cluster, WORKER, "cibadmin -Q"), "power-note");
    cluster.ok(&from(&cluster, WORKER, "stonith_admin --cleanup --history n2"));
    cluster.ok(&from(&cluster, WORKER, "crm_attribute -n enable-acl -v false"));
    refuses(WORKER, "crm_attribute -n enable-acl -v true");
}

#[test]
fn only_the_machine_that_runs_a_service_learns_the_address_of_its_health_check() {
    let cluster = cluster("", "");
    let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let target = format!("http://{}/Basement", server.local_addr().unwrap());
    let options = format!("--option target-role=Stopped --option lockstep-health-check={target}");
    cluster.ok(&format!("lockstep resource create api ocf:lockstep:Dummy {options}"));
    cluster.ok("for node in n1 n2 far; do lockstep resource ban api $node || exit; done");
    cluster.ok("crm_standby -N w1 -l reboot -v on && lockstep resource enable api --force");
    // The service comes to the worker without a change of the configuration.
    cluster.ends("lockstep resource wait", 1, "api");
    cluster.ok("crm_standby -N w1 -l reboot -D");
    let mut request = [0; 13];
    std::io::Read::read_exact(&mut server.accept().unwrap().0, &mut request).unwrap();
    assert_eq!(&request, b"GET /Basement");
    cluster.ends("grep -r Basement far n2", 1, "");
}
