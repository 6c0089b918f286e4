//! Every key of corosync.conf(5), votequorum(5), corosync-qdevice(8) and the sysconfig files of Pacemaker and sbd.
//!
//! The tables in `docs/pacemaker/settings.md` are made from these lists.

use Accepted::{AllVotes, AsMajorityDoes, Never, Number, Routable, UsualOptions, Values};
use Support::{Followed, Harmless, Limited, Unsupported};

use crate::host::address::is_link_local;

/// Keys of one section that Lockstep treats in the same way.
pub(crate) struct Group {
    pub(super) section: &'static str,
    /// Separated by spaces. A final `*` stands for any text.
    pub(super) names: &'static str,
    pub(super) support: Support,
}

/// What Lockstep does with a key. The text says how, or why not.
#[derive(Clone, Copy)]
#[cfg_attr(
    not(test),
    expect(dead_code, reason = "only the test that writes the manual reads every text")
)]
pub(super) enum Support {
    Followed(&'static str),
    /// Followed for the accepted values; others are reported.
    Limited(&'static str, Accepted),
    /// Ignored, which does not change where or when services run.
    Harmless(&'static str),
    /// Reported, unless the value describes what Lockstep does anyway.
    Unsupported(&'static str, Accepted),
}

/// The values of a key that are not reported.
#[derive(Clone, Copy)]
pub(super) enum Accepted {
    Never,
    /// In any case.
    Values(&'static [&'static str]),
    Number,
    /// Any host but a link-local address.
    Routable,
    /// The sum of all votes, or 0 for no setting.
    AllVotes,
    /// 1 if a majority needs all nodes, and 0 otherwise.
    AsMajorityDoes,
    /// The options that pcs and crmsh give sbd, which repeat its defaults.
    UsualOptions,
}

/// The votes that a `corosync.conf` lists.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Votes {
    pub(crate) nodes: usize,
    pub(crate) has_device: bool,
}

impl Group {
    /// Its keys, with their section.
    pub(super) fn keys(&self) -> impl Iterator<Item = String> {
        let dot = if self.section.is_empty() { "" } else { "." };
        self.names.split(' ').map(move |name| format!("{}{dot}{name}", self.section))
    }

    pub(super) fn has(&self, key: &str) -> bool {
        let name = match self.section {
            "" => Some(key),
            section => key.strip_prefix(section).and_then(|rest| rest.strip_prefix('.')),
        };
        name.is_some_and(|name| {
            self.names.split(' ').any(|known| {
                known.strip_suffix('*').map_or(name == known, |start| name.starts_with(start))
            })
        })
    }
}

impl Accepted {
    pub(super) fn accepts(self, value: &str, votes: Votes) -> bool {
        let all = votes.nodes + usize::from(votes.has_device);
        match self {
            Never => false,
            Values(values) => values.iter().any(|known| known.eq_ignore_ascii_case(value)),
            Number => value.parse::<u32>().is_ok(),
            Routable => !is_link_local(value),
            // Corosync adds the vote of a device itself, but crmsh includes it.
            AllVotes => {
                value.parse().is_ok_and(|expected| [0, votes.nodes, all].contains(&expected))
            }
            AsMajorityDoes => all == 1 || value == if all == 2 { "1" } else { "0" },
            UsualOptions => {
                let mut options = value.split_whitespace().filter(|word| word.starts_with('-'));
                options.all(|option| ["-n", "-W", "-P", "-v"].contains(&option))
            }
        }
    }
}

const fn group(section: &'static str, names: &'static str, support: Support) -> Group {
    Group { section, names, support }
}

const YES: &[&str] = &["yes", "true", "on", "y", "1"];
const NO: &[&str] = &["no", "false", "off", "n", "0"];

/// The keys of `corosync.conf`.
pub(crate) const COROSYNC: &[Group] = &[
    group(
        "totem",
        "cluster_name",
        Followed("the name that status and tools show; a new one applies at the next start"),
    ),
    group("totem", "cluster_uuid", Followed("tells a new cluster from a destroyed one")),
    group(
        "totem",
        "token token_coefficient consensus",
        Followed("together, the time after which a silent node counts as lost"),
    ),
    group("totem", "keyfile key", Followed("the secret of the cluster, instead of `authkey`")),
    group("totem", "ip_version", Followed("chooses among the addresses of a host name")),
    group("totem", "version transport", Harmless("members always connect over TCP port 4748")),
    group(
        "totem",
        "crypto_model crypto_hash crypto_cipher secauth block_unlisted_ips",
        Harmless("connections always use TLS with certificates"),
    ),
    group(
        "totem",
        "config_version clear_node_high_bit nodeid",
        Harmless("the replicated log says which machines are members"),
    ),
    group(
        "totem",
        "link_mode rrp_mode",
        Harmless("one link carries the traffic, and another one takes over when it fails"),
    ),
    group(
        "totem",
        "token_warning token_retransmit token_retransmits_before_loss_const hold join send_join \
         merge downcheck fail_recv_const seqno_unchanged_const heartbeat_failures_allowed max_network_delay \
         window_size max_messages miss_count_const cancel_token_hold_on_retransmit netmtu threads vsftype \
         knet_mtu knet_pmtud_interval knet_compression_model knet_compression_threshold \
         knet_compression_level",
        Harmless("tunes Corosync's protocol"),
    ),
    group("totem", "ip_dscp", Unsupported("packets are not marked", Values(&["0", "cs0"]))),
    group(
        "totem.interface",
        "linknumber ringnumber bindnetaddr broadcast mcastaddr mcastport ttl member.memberaddr knet_transport \
         knet_ping_interval knet_ping_timeout knet_ping_precision knet_pong_count",
        Harmless("tunes Corosync's protocol"),
    ),
    group(
        "totem.interface",
        "knet_link_priority",
        Unsupported("the working link with the lowest number is preferred", Values(&["0", "1"])),
    ),
    group("nodelist.node", "name nodeid", Followed("the name and the id of a node")),
    group(
        "nodelist.node",
        "ring0_addr ring1_addr ring2_addr ring3_addr ring4_addr ring5_addr ring6_addr ring7_addr",
        Limited("link-local addresses cannot be used", Routable),
    ),
    group("nodelist.node", "quorum_votes", Unsupported("each node has one vote", Values(&["1"]))),
    group("quorum", "provider leaving_timeout", Harmless("the controllers always count votes")),
    group(
        "quorum",
        "two_node",
        Harmless(
            "one of two nodes always continues, after fencing the other unless that is disabled",
        ),
    ),
    group("quorum", "votes", Unsupported("each node has one vote", Values(&["1"]))),
    group(
        "quorum",
        "expected_votes",
        Unsupported("the votes of all members are expected", AllVotes),
    ),
    group(
        "quorum",
        "wait_for_all",
        Unsupported(
            "a cluster starts as soon as it has a majority, which for a pair is both nodes",
            AsMajorityDoes,
        ),
    ),
    group(
        "quorum",
        "last_man_standing allow_downscale",
        Unsupported("a node that is down keeps its vote until it is removed", Values(&["0"])),
    ),
    group(
        "quorum",
        "auto_tie_breaker",
        Unsupported(
            "after an even split, a half continues only if a device has fenced the other half",
            Values(&["0"]),
        ),
    ),
    group(
        "quorum",
        "last_man_standing_window auto_tie_breaker_node",
        Harmless("only matters with a setting that is reported"),
    ),
    group("quorum", "expected_votes_tracking", Harmless("the number of votes is always stored")),
    group(
        "quorum.device",
        "model",
        Limited("a quorum device is always a witness on the network", Values(&["net"])),
    ),
    group(
        "quorum.device",
        "timeout sync_timeout net.connect_timeout",
        Harmless("the witness uses the timers of the cluster"),
    ),
    group("quorum.device", "votes", Unsupported("a quorum device has one vote", Values(&["1"]))),
    group(
        "quorum.device",
        "master_wins",
        Unsupported("a quorum device has one vote", Values(&["0"])),
    ),
    group(
        "quorum.device.net",
        "host port force_ip_version",
        Followed("the address of the quorum device"),
    ),
    group(
        "quorum.device.net",
        "tls",
        Unsupported("a quorum device always needs TLS", Values(&["on", "required"])),
    ),
    group(
        "quorum.device.net",
        "algorithm",
        Unsupported("a quorum device has one vote, also with `lms`", Values(&["ffsplit"])),
    ),
    group(
        "quorum.device.net",
        "tie_breaker",
        Unsupported(
            "after a split, the witness votes for the side that asks first",
            Values(&["lowest"]),
        ),
    ),
    group(
        "quorum.device.net",
        "keep_active_partition_tie_breaker",
        Harmless("the witness stays with a leader that it can reach"),
    ),
    group(
        "quorum.device.heuristics",
        "mode",
        Unsupported("heuristics are not run", Values(&["off"])),
    ),
    group(
        "quorum.device.heuristics",
        "timeout sync_timeout interval exec_*",
        Harmless("only matters with a setting that is reported"),
    ),
    group(
        "logging",
        "timestamp fileline function_name blackbox to_stderr to_logfile to_syslog logfile logfile_priority \
         syslog_facility syslog_priority debug logger_subsys.* logging_daemon.*",
        Harmless("Lockstep logs to the journal; `LOCKSTEP_LOG` sets the level"),
    ),
    group(
        "system",
        "qb_ipc_type sched_rr priority move_to_root_cgroup allow_knet_handle_fallback state_dir",
        Harmless("concerns Corosync's process"),
    ),
    group(
        "",
        "uidgid.* qb.* service.* amf.* aisexec.* compatibility",
        Harmless("concerns Corosync's libraries, or its first versions"),
    ),
    group(
        "resources",
        "watchdog_device",
        Unsupported(
            "only `watchdog` in lockstep.toml and `SBD_WATCHDOG_DEV` name a watchdog",
            Values(&["off", ""]),
        ),
    ),
    group(
        "resources",
        "watchdog_timeout",
        Harmless("only matters with a setting that is reported"),
    ),
    group("resources", "system.* process.*", Unsupported("memory and load are not watched", Never)),
    group(
        "nozzle",
        "name ipaddr ipprefix macaddr",
        Unsupported("no network device is made", Never),
    ),
];

/// The variables of Pacemaker's sysconfig file.
pub(super) const PACEMAKER: &[Group] = &[
    group(
        "",
        "PCMK_node_start_state",
        Limited(
            "a node starts in standby, online, or as it was",
            Values(&["standby", "online", "default"]),
        ),
    ),
    group(
        "",
        "PCMK_node_action_limit",
        Limited("a number replaces `node-action-limit` for this node", Number),
    ),
    group(
        "",
        "PCMK_fail_fast",
        Unsupported("systemd starts a crashed controller again", Values(NO)),
    ),
    group(
        "",
        "PCMK_panic_action",
        Unsupported("a node that resets itself always reboots at once", Values(&["reboot"])),
    ),
    group(
        "",
        "PCMK_logfacility PCMK_logpriority PCMK_logfile PCMK_logfile_mode PCMK_debug PCMK_debugfile \
         PCMK_stderr PCMK_blackbox PCMK_trace_*",
        Harmless("Lockstep logs to the journal; `LOCKSTEP_LOG` sets the level"),
    ),
    group(
        "",
        "PCMK_authkey_location PCMK_ca_file PCMK_cert_file PCMK_crl_file PCMK_key_file PCMK_tls_priorities \
         PCMK_dh_min_bits PCMK_dh_max_bits",
        Harmless("connections always use TLS with the cluster's own certificates"),
    ),
    group(
        "",
        "PCMK_remote_address PCMK_remote_port PCMK_remote_pid1 PCMK_remote_schema_directory",
        Harmless("a remote node connects to the controllers, and does not listen"),
    ),
    group(
        "",
        "PCMK_ipc_type PCMK_ipc_buffer PCMK_cluster_type PCMK_cib_timeout PCMK_valgrind_enabled \
         PCMK_callgrind_enabled",
        Harmless("concerns Pacemaker's processes"),
    ),
    group(
        "",
        "PCMK_schema_directory",
        Unsupported("the schemas are built in", Values(&["/usr/share/pacemaker"])),
    ),
];

/// The variables of sbd's sysconfig file.
pub(super) const SBD: &[Group] = &[
    group("", "SBD_DEVICE", Followed("the shared disks, unless the fence device names them")),
    group("", "SBD_WATCHDOG_DEV", Followed("the watchdog, unless lockstep.toml names one")),
    group(
        "",
        "SBD_WATCHDOG_TIMEOUT",
        Limited("a number of seconds sets the timeout of a watchdog without shared disks", Number),
    ),
    group(
        "",
        "SBD_DELAY_START",
        Harmless("a node that returns while it is being fenced is not fenced again"),
    ),
    group(
        "",
        "SBD_MOVE_TO_ROOT_CGROUP SBD_SYNC_RESOURCE_STARTUP SBD_PIDFILE",
        Harmless("concerns sbd's process"),
    ),
    group(
        "",
        "SBD_PACEMAKER",
        Unsupported("a node with a quorum always survives the loss of its disks", Values(YES)),
    ),
    group("", "SBD_WATCHDOG", Unsupported("shared disks always need a watchdog", Values(YES))),
    group(
        "",
        "SBD_STARTMODE",
        Unsupported(
            "a fenced node starts without an operator clearing its slot",
            Values(&["always"]),
        ),
    ),
    group(
        "",
        "SBD_TIMEOUT_ACTION",
        Unsupported(
            "a node that resets itself always reboots at once",
            Values(&["reboot", "flush", "noflush", "flush,reboot", "noflush,reboot"]),
        ),
    ),
    group("", "SBD_OPTS", Unsupported("options of the daemon sbd are not read", UsualOptions)),
];
