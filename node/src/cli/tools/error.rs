//! `crm_error`: explains exit codes and error codes of Pacemaker's tools.

use clap::Parser;
use lockstep_base::exit::Exit;
use lockstep_engine::value::exit_text;

use super::answer::Answer;
use super::call::Common;
use crate::cli::shared::failure::{Failure, Outcome};

/// Display name or description of a Pacemaker error code
#[derive(Debug, Parser)]
#[command(name = "crm_error", version, disable_version_flag = true)]
pub(super) struct Args {
    #[command(flatten)]
    common: Common,
    /// Also print its name
    #[arg(short, long)]
    name: bool,
    /// All that are known
    #[arg(short, long)]
    list: bool,
    /// Numbers are exit codes of programs
    #[arg(short = 'X', long)]
    exit: bool,
    /// Numbers are results of today's functions, not of older ones
    #[arg(short, long)]
    rc: bool,
    /// The numbers
    #[arg(value_name = "CODE", allow_negative_numbers = true)]
    codes: Vec<String>,
}

/// A number, its name and what it means.
type Meaning = (i32, String, String);

pub(super) fn run(arguments: &Args, answer: &mut Answer) -> Outcome {
    let found: Vec<Meaning> = if arguments.list || arguments.codes.is_empty() {
        all(arguments)
    } else {
        let codes = arguments.codes.iter().map(|text| {
            let code = text
                .parse()
                .map_err(|_| Failure::new(Exit::Usage, format!("'{text}' is not a number")))?;
            Ok(meaning(arguments, code))
        });
        codes.collect::<Result<_, Failure>>()?
    };
    let is_list = arguments.list || arguments.codes.is_empty();
    let lines = found.iter().map(|(code, name, text)| match (is_list, arguments.name) {
        (true, true) => format!("{code:>5}: {name:<26}  {text}\n"),
        (true, false) => format!("{code:>5}: {text}\n"),
        (false, true) => format!("{name} - {text}\n"),
        (false, false) => format!("{text}\n"),
    });
    answer.tell(&lines.collect::<String>(), |answer| {
        for (code, name, text) in &found {
            let code = code.to_string();
            let mut attributes = vec![("code", code.as_str())];
            attributes.extend(arguments.name.then_some(("name", name.as_str())));
            attributes.push(("description", text));
            answer.element("result-code", &attributes);
        }
    })
}

/// Results of functions besides the system's errors: today's, or those of older ones.
fn own(arguments: &Args) -> &'static [(i32, &'static str, &'static str)] {
    if arguments.rc { RESULTS } else { OLDER }
}

fn all(arguments: &Args) -> Vec<Meaning> {
    if arguments.exit {
        let codes = EXITS.iter().map(|(code, _)| meaning(arguments, *code));
        return codes.collect();
    }
    let own = own(arguments).iter().map(|(code, ..)| *code);
    let system = (1..).zip(SYSTEM.split(' ')).filter(|(_, name)| *name != "-");
    let mut codes: Vec<i32> = own.chain([0]).chain(system.map(|(code, _)| code)).collect();
    codes.sort_unstable();
    codes.into_iter().map(|code| meaning(arguments, code)).collect()
}

fn meaning(arguments: &Args, code: i32) -> Meaning {
    if arguments.exit {
        let name = EXITS.iter().find(|(known, _)| *known == code);
        let name = name.map_or("CRM_EX_UNKNOWN", |(_, name)| name);
        return (code, name.to_owned(), exit_text(code).to_owned());
    }
    // Older functions gave the system's errors as negative numbers.
    let code = if arguments.rc { code } else { code.saturating_abs() };
    let mut own = own(arguments).iter();
    if let Some((_, name, text)) = own.find(|(known, ..)| *known == code) {
        return (code, (*name).to_owned(), (*text).to_owned());
    }
    let at = usize::try_from(code).ok();
    match at {
        None => (code, "Unknown".to_owned(), "Error".to_owned()),
        Some(0) => (code, "pcmk_rc_ok".to_owned(), "OK".to_owned()),
        Some(at) => {
            let name = SYSTEM.split(' ').nth(at - 1).filter(|name| *name != "-");
            let text = std::io::Error::from_raw_os_error(code).to_string();
            let text = text.split(" (os error").next().unwrap_or_default();
            (code, name.unwrap_or("Unknown").to_owned(), text.to_owned())
        }
    }
}

/// Results of today's functions.
const RESULTS: &[(i32, &str, &str)] = &[
    (-1001, "pcmk_rc_error", "Error"),
    (-1002, "pcmk_rc_unknown_format", "Unknown output format"),
    (-1003, "pcmk_rc_bad_nvpair", "Bad name/value pair given"),
    (-1004, "pcmk_rc_already", "Already in requested state"),
    (-1005, "pcmk_rc_node_unknown", "Node not found"),
    (-1006, "pcmk_rc_multiple", "Resource active on multiple nodes"),
    (-1007, "pcmk_rc_cib_corrupt", "Could not parse on-disk configuration"),
    (-1008, "pcmk_rc_cib_save", "Could not save new configuration to disk"),
    (-1009, "pcmk_rc_cib_backup", "Could not archive previous configuration"),
    (-1010, "pcmk_rc_cib_modified", "On-disk configuration was manually modified"),
    (-1011, "pcmk_rc_diff_resync", "Application of update diff failed, requesting full refresh"),
    (-1012, "pcmk_rc_diff_failed", "Application of update diff failed"),
    (-1013, "pcmk_rc_old_data", "Update was older than existing configuration"),
    (-1014, "pcmk_rc_transform_failed", "Schema transform failed"),
    (-1015, "pcmk_rc_schema_unchanged", "Schema is already the latest available"),
    (-1016, "pcmk_rc_schema_validation", "Update does not conform to the configured schema"),
    (-1017, "pcmk_rc_no_quorum", "Operation requires quorum"),
    (-1018, "pcmk_rc_ipc_unauthorized", "IPC server is blocked by unauthorized process"),
    (-1019, "pcmk_rc_ipc_unresponsive", "IPC server is unresponsive"),
    (-1020, "pcmk_rc_ipc_pid_only", "IPC server process is active but not accepting connections"),
    (-1021, "pcmk_rc_op_unsatisfied", "Not applicable under current conditions"),
    (-1022, "pcmk_rc_undetermined", "Result undetermined"),
    (-1023, "pcmk_rc_before_range", "Result occurs before given range"),
    (-1024, "pcmk_rc_within_range", "Result occurs within given range"),
    (-1025, "pcmk_rc_after_range", "Result occurs after given range"),
    (-1026, "pcmk_rc_no_output", "Output message produced no output"),
    (-1027, "pcmk_rc_no_input", "Input file not available"),
    (-1028, "pcmk_rc_underflow", "Value too small to be stored in data type"),
    (-1029, "pcmk_rc_dot_error", "Error writing dot(1) file"),
    (-1030, "pcmk_rc_graph_error", "Error writing graph file"),
    (-1031, "pcmk_rc_invalid_transition", "Cluster simulation produced invalid transition"),
    (-1032, "pcmk_rc_unpack_error", "Unable to parse CIB XML"),
    (-1033, "pcmk_rc_duplicate_id", "Two or more XML elements have the same ID"),
    (-1034, "pcmk_rc_disabled", "Disabled"),
    (-1035, "pcmk_rc_bad_input", "Bad input value provided"),
    (-1036, "pcmk_rc_bad_xml_patch", "Bad XML patch format"),
    (-1037, "pcmk_rc_no_transaction", "No active transaction found"),
    (-1038, "pcmk_rc_ns_resolution", "Nameserver resolution error"),
    (-1039, "pcmk_rc_compression", "Compression/decompression error"),
    (-1040, "pcmk_rc_no_dc", "DC is not yet elected"),
    (-1041, "pcmk_rc_ipc_more", "More IPC message fragments to send"),
    (-1042, "pcmk_rc_cs_internal", "Internal corosync error"),
    (-1043, "pcmk_rc_digest_mismatch", "Digest does not match expected value"),
];

/// Results of older functions, without their sign.
const OLDER: &[(i32, &str, &str)] = &[
    (201, "pcmk_err_generic", "Error"),
    (202, "pcmk_err_no_quorum", "Operation requires quorum"),
    (203, "pcmk_err_schema_validation", "Update does not conform to the configured schema"),
    (204, "pcmk_err_transform_failed", "Schema transform failed"),
    (205, "pcmk_err_old_data", "Update was older than existing configuration"),
    (206, "pcmk_err_diff_failed", "Application of update diff failed"),
    (207, "pcmk_err_diff_resync", "Application of update diff failed, requesting full refresh"),
    (208, "pcmk_err_cib_modified", "On-disk configuration was manually modified"),
    (209, "pcmk_err_cib_backup", "Could not archive previous configuration"),
    (210, "pcmk_err_cib_save", "Could not save new configuration to disk"),
    (212, "pcmk_err_cib_corrupt", "Could not parse on-disk configuration"),
    (213, "pcmk_err_multiple", "Resource active on multiple nodes"),
    (214, "pcmk_err_node_unknown", "Node not found"),
    (215, "pcmk_err_already", "Already in requested state"),
    (216, "pcmk_err_bad_nvpair", "Bad name/value pair given"),
    (217, "pcmk_err_unknown_format", "Unknown output format"),
];

/// Names of exit codes.
const EXITS: &[(i32, &str)] = &[
    (0, "CRM_EX_OK"),
    (1, "CRM_EX_ERROR"),
    (2, "CRM_EX_INVALID_PARAM"),
    (3, "CRM_EX_UNIMPLEMENT_FEATURE"),
    (4, "CRM_EX_INSUFFICIENT_PRIV"),
    (5, "CRM_EX_NOT_INSTALLED"),
    (6, "CRM_EX_NOT_CONFIGURED"),
    (7, "CRM_EX_NOT_RUNNING"),
    (8, "CRM_EX_PROMOTED"),
    (9, "CRM_EX_FAILED_PROMOTED"),
    (64, "CRM_EX_USAGE"),
    (65, "CRM_EX_DATAERR"),
    (66, "CRM_EX_NOINPUT"),
    (67, "CRM_EX_NOUSER"),
    (68, "CRM_EX_NOHOST"),
    (69, "CRM_EX_UNAVAILABLE"),
    (70, "CRM_EX_SOFTWARE"),
    (71, "CRM_EX_OSERR"),
    (72, "CRM_EX_OSFILE"),
    (73, "CRM_EX_CANTCREAT"),
    (74, "CRM_EX_IOERR"),
    (75, "CRM_EX_TEMPFAIL"),
    (76, "CRM_EX_PROTOCOL"),
    (77, "CRM_EX_NOPERM"),
    (78, "CRM_EX_CONFIG"),
    (100, "CRM_EX_FATAL"),
    (101, "CRM_EX_PANIC"),
    (102, "CRM_EX_DISCONNECT"),
    (103, "CRM_EX_OLD"),
    (104, "CRM_EX_DIGEST"),
    (105, "CRM_EX_NOSUCH"),
    (106, "CRM_EX_QUORUM"),
    (107, "CRM_EX_UNSAFE"),
    (108, "CRM_EX_EXISTS"),
    (109, "CRM_EX_MULTIPLE"),
    (110, "CRM_EX_EXPIRED"),
    (111, "CRM_EX_NOT_YET_IN_EFFECT"),
    (112, "CRM_EX_INDETERMINATE"),
    (113, "CRM_EX_UNSATISFIED"),
    (114, "CRM_EX_NO_DC"),
    (124, "CRM_EX_TIMEOUT"),
    (190, "CRM_EX_DEGRADED"),
    (191, "CRM_EX_DEGRADED_PROMOTED"),
    (193, "CRM_EX_NONE"),
];

/// Names of the system's errors, from 1 on; `-` has none.
const SYSTEM: &str = "\
    EPERM ENOENT ESRCH EINTR EIO ENXIO E2BIG ENOEXEC EBADF ECHILD EAGAIN ENOMEM EACCES EFAULT ENOTBLK EBUSY EEXIST \
    EXDEV ENODEV ENOTDIR EISDIR EINVAL ENFILE EMFILE ENOTTY ETXTBSY EFBIG ENOSPC ESPIPE EROFS EMLINK EPIPE EDOM \
    ERANGE EDEADLOCK ENAMETOOLONG ENOLCK ENOSYS ENOTEMPTY ELOOP - ENOMSG EIDRM ECHRNG EL2NSYNC EL3HLT EL3RST - \
    EUNATCH - EL2HLT EBADE EBADR EXFULL - EBADRQC EBADSLT - - ENOSTR ENODATA ETIME ENOSR ENONET ENOPKG EREMOTE \
    ENOLINK - - ECOMM EPROTO EMULTIHOP - EBADMSG EOVERFLOW ENOTUNIQ EBADFD EREMCHG ELIBACC ELIBBAD ELIBSCN ELIBMAX \
    ELIBEXEC EILSEQ ERESTART ESTRPIPE EUSERS ENOTSOCK EDESTADDRREQ EMSGSIZE EPROTOTYPE ENOPROTOOPT EPROTONOSUPPORT \
    ESOCKTNOSUPPORT EOPNOTSUPP EPFNOSUPPORT EAFNOSUPPORT EADDRINUSE EADDRNOTAVAIL ENETDOWN ENETUNREACH ENETRESET \
    ECONNABORTED ECONNRESET ENOBUFS EISCONN ENOTCONN ESHUTDOWN - ETIMEDOUT ECONNREFUSED EHOSTDOWN EHOSTUNREACH \
    EALREADY EINPROGRESS ESTALE EUCLEAN - - EISNAM EREMOTEIO EDQUOT ENOMEDIUM EMEDIUMTYPE ECANCELED ENOKEY \
    EKEYEXPIRED EKEYREVOKED EKEYREJECTED";
