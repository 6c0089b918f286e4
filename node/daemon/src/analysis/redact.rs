//! Removes secrets from texts: passwords, keys and tokens in the configuration, and wherever
//! else they appear, for example in an agent's output.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use lockstep_engine::parse::{Document, Limits};
use lockstep_model::orders::SECRET;
use regex::bytes::{Captures, Regex, RegexBuilder};
use serde_json::Value;

/// Prefix of a note that names a parameter whose values were removed.
pub const SECRET_NOTE: &str = "secret: ";
/// The text that replaces a secret.
const TAKEN_OUT: &str = "(taken out)";
/// Minimum length of a value that is removed wherever it appears. Shorter ones would match
/// everywhere.
const SHORTEST: usize = 5;
/// Minimum length of the beginning of a value that is removed from the end of a text.
const SHORTEST_BEGINNING: usize = 3;
/// Minimum length of a value that is also removed from longer words.
const NO_WORD: usize = 8;
/// Parts of names that mark a parameter as secret.
const SECRET_NAMES: [&str; 11] = [
    "passw",
    "passphrase",
    "pwd",
    "secret",
    "token",
    "credential",
    "private",
    "community",
    "apikey",
    "authkey",
    "cookie",
];
/// A word that marks a parameter as secret only if it stands alone, as in `api_key`.
const SECRET_WORD: &str = "key";
/// Endings of words that mark a parameter as secret, as in `dbpass` and `bindpw`.
const SECRET_ENDINGS: [&str; 2] = ["pass", "pw"];
/// A word that has such an ending, and is not a secret.
const HARMLESS_WORD: &str = "bypass";
/// Attributes of the CIB that contain free text. All others contain names and numbers.
const TEXTS: [&str; 3] = ["value", "exit-reason", "description"];

/// Assignments such as `password=…`, `"token": …` and `--passwd …` in commands and logs.
static ASSIGNMENT: LazyLock<Regex> = LazyLock::new(|| {
    let names = format!(r"{}|(?:{})\d*(?:\b|_)", SECRET_NAMES.join("|"), SECRET_ENDINGS.join("|"));
    let value = r#""[^"]*"|'[^']*'|[^\s,;&<>"']+"#;
    pattern(&format!(
        r#"((?:[\w.-]*(?:{names}|_key)[\w.-]*["']?\s*[=:]|--?[\w-]*(?:{names}|_key)[\w-]*\s)\s*)(?:{value})"#
    ))
});
/// The password in a URL. It may have a `/` that should have been escaped, unless it then looks like a port and a path.
static IN_URL: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r"(://(?:[^\s/:@\[][^\s/:@]*)?:)([^\s/]+|(?:\d*[^\s/\d]|/)[^\s@]*(?:@[^\s/]*)?)@")
});
/// The credentials in a header of HTTP.
static AUTHORIZATION: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"(authorization["']?:\s*["']?(?:bearer|basic)\s+)[^\s"']+"#));
/// The password behind a user's name in a command: `-U name%…` for Samba, and `-u name:…` for curl.
static LOGIN: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r#"(\s(?:-u\s*|--user(?:name)?[\s=]+)["']?[a-z][^\s"'%:]*[%:])[^\s"']+"#)
});
/// Private keys in PEM format, and join tokens.
static KEYS: LazyLock<[Regex; 2]> = LazyLock::new(|| {
    [
        pattern(r"-----BEGIN [A-Z ]*PRIVATE KEY-----[^-]*(?:-----END [A-Z ]*PRIVATE KEY-----)?"),
        pattern(r"lockstep1/[0-9a-f.:\[\]]+/[0-9a-f]+/[0-9a-f]+"),
    ]
});

fn pattern(text: &str) -> Regex {
    let built = RegexBuilder::new(text).unicode(false).case_insensitive(true).build();
    built.unwrap_or_else(|error| unreachable!("a constant: {error}"))
}

/// Whether a parameter with that name is secret.
fn is_secret(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let is_secret_word = |word: &str| {
        word == SECRET_WORD
            || word != HARMLESS_WORD && SECRET_ENDINGS.iter().any(|end| word.ends_with(end))
    };
    SECRET_NAMES.iter().any(|part| name.contains(part))
        || name.split(|c: char| !c.is_ascii_alphabetic()).any(is_secret_word)
}

/// The secrets found so far.
#[derive(Debug, Default)]
pub struct Secrets {
    values: BTreeSet<String>,
    /// The parameters that contained them.
    names: BTreeSet<String>,
}

impl Secrets {
    /// Begins with secrets that are stored outside of the configuration.
    pub fn with_values(values: &[String]) -> Self {
        let mut secrets = Self::default();
        values.iter().for_each(|value| secrets.learn(value));
        secrets
    }

    /// Remembers the value of a parameter if it is secret, or the passwords in it.
    pub(crate) fn learn_from_parameter(&mut self, name: &str, value: &str) {
        if is_secret(name) {
            self.learn(value);
        }
        self.learn_from_urls(value);
    }

    fn learn_from_urls(&mut self, text: &str) {
        for found in IN_URL.captures_iter(text.as_bytes()) {
            self.learn(&String::from_utf8_lossy(&found[2]));
        }
    }

    fn learn(&mut self, value: &str) {
        if value.len() >= SHORTEST {
            self.values.insert(value.to_owned());
        }
    }

    /// One note per parameter whose value was removed.
    pub(crate) fn notes(&self) -> impl Iterator<Item = String> {
        self.names.iter().map(|name| format!("{SECRET_NOTE}{name}"))
    }

    /// Removes the secrets from a CIB, and remembers them. A CIB that cannot be read is omitted.
    pub fn take_out_of_cib(&mut self, xml: &str) -> String {
        let mut cib = match Document::parse(xml.as_bytes(), &Limits::default()) {
            Ok(cib) => cib,
            Err(error) => return format!("<!-- omitted: {} -->\n", error.message()),
        };
        let root = cib.root();
        let all: Vec<_> = cib.descendants(root).collect();
        for element in &all {
            self.learn_from_urls(cib.attr(*element, "value").unwrap_or_default());
            let name = cib.attr(*element, "name").filter(|name| is_secret(name));
            let value = cib.attr(*element, "value").filter(|value| !value.is_empty());
            let (Some(name), Some(value)) = (name, value) else {
                continue;
            };
            if cib.name(*element) != "nvpair" || value == SECRET || value == TAKEN_OUT {
                continue;
            }
            self.names.insert(name.to_owned());
            let value = value.to_owned();
            self.learn(&value);
            cib.set_attr(*element, "value", TAKEN_OUT);
        }
        for element in all {
            for name in TEXTS {
                if let Some(text) = cib.attr(element, name) {
                    let without = self.take_out(text);
                    if without != text {
                        cib.set_attr(element, name, &without);
                    }
                }
            }
        }
        cib.to_xml()
    }

    /// Removes the known secrets from a JSON answer.
    pub(crate) fn take_out_of_json(&self, text: &str) -> String {
        match serde_json::from_str::<Value>(text) {
            Ok(mut value) => {
                self.take_out_of_value(&mut value);
                serde_json::to_string_pretty(&value).unwrap_or_default() + "\n"
            }
            Err(error) => format!("omitted: {error}\n"),
        }
    }

    fn take_out_of_value(&self, value: &mut Value) {
        match value {
            Value::String(text) => *text = self.take_out(text),
            Value::Array(all) => all.iter_mut().for_each(|one| self.take_out_of_value(one)),
            Value::Object(fields) => {
                fields.values_mut().for_each(|field| self.take_out_of_value(field))
            }
            _ => {}
        }
    }

    /// Removes the known secrets from any text.
    pub fn take_out(&self, text: &str) -> String {
        let mut text = text.to_owned();
        // The longest first, because it may contain another one.
        let mut values: Vec<String> =
            self.values.iter().flat_map(|value| spellings(value)).collect();
        values.sort_by_key(|value| std::cmp::Reverse(value.len()));
        for value in values {
            if text.contains(value.as_str()) {
                text = without(&text, &value);
            }
        }
        if text.contains("PRIVATE KEY-") || text.contains("lockstep1/") {
            for key in KEYS.iter() {
                text = replaced(key, &text, TAKEN_OUT);
            }
        }
        if text.contains("://") {
            text = replaced(&IN_URL, &text, &format!("${{1}}{TAKEN_OUT}@"));
        }
        // Line by line, because the patterns are slow and few lines need them.
        let lines = text.split_inclusive('\n').map(|line| {
            let small = line.to_ascii_lowercase();
            let mut names = SECRET_NAMES.iter().chain(&SECRET_ENDINGS).chain(&["_key"]);
            let may_assign = names.any(|name| small.contains(name));
            let patterns = [
                (small.contains("authorization"), &AUTHORIZATION),
                (small.contains("-u"), &LOGIN),
                (may_assign, &ASSIGNMENT),
            ];
            let needed = patterns.into_iter().filter(|(may_match, _)| *may_match);
            needed.fold(line.to_owned(), |line, (_, pattern)| without_values(pattern, &line))
        });
        lines.collect()
    }

    /// Removes the beginning of a known secret from the end of a text, whose writer was interrupted there.
    pub(crate) fn without_unfinished<'t>(&self, text: &'t str) -> &'t str {
        let beginnings = self.values.iter().flat_map(|value| {
            (SHORTEST_BEGINNING..value.len()).filter_map(|length| value.get(..length))
        });
        let rests = beginnings.filter_map(|beginning| text.strip_suffix(beginning));
        rests.min_by_key(|rest| rest.len()).unwrap_or(text)
    }
}

/// A value, and the ways in which a shell quotes it: with `set -x`, with `printf %q`, and within double quotes. Without
/// quotes, a shell leaves one space between its words.
fn spellings(value: &str) -> Vec<String> {
    let escaped = |special: &str| {
        let parts =
            value.chars().flat_map(|c| special.contains(c).then_some('\\').into_iter().chain([c]));
        parts.collect::<String>()
    };
    let by_printf = escaped(" !\"$&'()*,;<>?[\\]^`{|}");
    let mut all =
        vec![value.to_owned(), value.replace('\'', "'\\''"), by_printf, escaped("\"$\\`")];
    let words = Vec::from_iter(value.split_ascii_whitespace());
    all.extend((!words.is_empty()).then(|| words.join(" ")));
    all.sort();
    all.dedup();
    all
}

fn replaced(pattern: &Regex, text: &str, by: &str) -> String {
    let bytes = pattern.replace_all(text.as_bytes(), by.as_bytes());
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Removes the value from each match of a pattern whose first group is the text before the value.
fn without_values(pattern: &Regex, text: &str) -> String {
    let bytes = pattern.replace_all(text.as_bytes(), |found: &Captures<'_>| {
        let name = String::from_utf8_lossy(&found[1]).to_ascii_lowercase();
        if name.contains(HARMLESS_WORD) && !is_secret(&name) {
            return found[0].to_vec();
        }
        [&found[1], TAKEN_OUT.as_bytes()].concat()
    });
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Removes a value from a text. A short value is removed only where it stands alone.
fn without(text: &str, value: &str) -> String {
    let is_word = |c: char| c.is_alphanumeric() || matches!(c, '_' | '-');
    let mut rest = text;
    let mut out = String::with_capacity(text.len());
    while let Some(at) = rest.find(value) {
        let (before, after) = (&rest[..at], &rest[at + value.len()..]);
        let begins = before.chars().next_back().or(out.chars().next_back());
        let stands_alone = !begins.is_some_and(is_word) && !after.starts_with(is_word);
        out += before;
        out += if value.len() >= NO_WORD || stands_alone { TAKEN_OUT } else { value };
        rest = after;
    }
    out + rest
}

/// The value of a setting as an operator may be shown it.
pub fn without_secret(name: &str, value: &str) -> String {
    if is_secret(name) {
        return "(hidden)".to_owned();
    }
    let mut secrets = Secrets::default();
    secrets.learn_from_urls(value);
    secrets.take_out(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = r#"<cib><configuration><resources><primitive id="board" class="stonith" type="fence_ipmilan">
<instance_attributes id="a"><nvpair id="a-1" name="username" value="admin"/>
<nvpair id="a-2" name="passwd" value="Tr0ub4&amp;dor"/><nvpair id="a-3" name="secret_key" value="ab"/>
<nvpair id="a-4" name="login_token" value="lrm://"/><nvpair id="a-5" name="options" value="-P Tr0ub4&amp;dor -v"/>
<nvpair id="a-6" name="monkey" value="business"/></instance_attributes></primitive></resources></configuration>
<status><node_state id="1"><lrm_rsc_op id="x" exit-reason="no login with Tr0ub4&amp;dor"/></node_state></status></cib>"#;

    #[test]
    fn a_secret_is_found_when_a_shell_has_quoted_it() {
        let secrets =
            Secrets { values: ["Zebra'Qu $artz77".to_owned()].into(), ..Secrets::default() };
        for quoted in [r"'Zebra'\''Qu $artz77'", r"Zebra\'Qu\ \$artz77", r#""Zebra'Qu \$artz77""#] {
            let cleaned = secrets.take_out(&format!("+ login {quoted}"));
            assert!(!cleaned.contains("Zebra") && !cleaned.contains("artz"), "{cleaned}");
        }
    }

    #[test]
    fn a_secret_is_found_when_a_shell_has_split_it() {
        let secrets =
            Secrets { values: [" Zebra \t Quartz77".to_owned()].into(), ..Secrets::default() };
        assert_eq!(secrets.take_out("login=Zebra Quartz77").find("Zebra"), None);
    }

    #[test]
    fn passwords_are_found_in_urls_and_under_short_names() {
        for (name, value) in [
            ("url", "postgres://u:Sesame123@db/x"),
            ("url", "amqp://:Sesame123@mq"),
            ("options", "--source mysql://u:Sesame123@x@db --fast"),
            ("db_pass", "Sesame123"),
            ("PW", "Sesame123"),
            ("admin-pw", "Sesame123"),
            ("bindpw", "Sesame123"),
            ("dbpass", "Sesame123"),
            ("rootPW2", "Sesame123"),
            ("ldap.bindpass_old", "Sesame123"),
        ] {
            let pair = format!(r#"<cib><nvpair name="{name}" value="{value}"/></cib>"#);
            let mut secrets = Secrets::default();
            let texts = [
                secrets.take_out_of_cib(&pair),
                secrets.take_out(&format!("cannot log in with {value}")),
                without_secret(name, value),
            ];
            assert!(!texts.concat().contains("Sesame"), "{texts:?}");
        }
        let harmless = "bypass=yes passive: no http://db:5432/x root@db";
        assert_eq!(Secrets::default().take_out(harmless), harmless);
        assert_eq!(Secrets::default().take_out("db_pass=x1"), "db_pass=(taken out)");
    }

    #[test]
    fn no_password_of_the_configuration_is_left_anywhere() {
        let mut secrets = Secrets::default();
        let cib = secrets.take_out_of_cib(CIB);
        assert!(!cib.contains("Tr0ub4"), "{cib}");
        assert!(!cib.contains("value=\"ab\""), "{cib}");
        for kept in ["value=\"admin\"", "lrm://", "business", "no login with ("] {
            assert!(cib.contains(kept), "{kept}: {cib}");
        }
        let log = secrets.take_out("ran ipmitool -U admin -PTr0ub4&dor power status");
        assert_eq!(log, "ran ipmitool -U admin -P(taken out) power status");
        let json = secrets.take_out_of_json(r#"{"a": ["x Tr0ub4&dor\" y", 1]}"#);
        assert!(json.contains(r#""x (taken out)\" y""#), "{json}");
        let notes: Vec<_> = secrets.notes().collect();
        assert_eq!(notes, ["secret: passwd", "secret: secret_key"]);
    }

    #[test]
    fn secrets_that_no_configuration_names_are_known_by_their_looks() {
        let secrets = Secrets::default();
        for (text, without) in [
            ("a --password hunter2 b", "a --password (taken out) b"),
            ("db_passwd=\"a b\" c", "db_passwd=(taken out) c"),
            ("{'token': 'x', 'n': 1}", "{'token': (taken out), 'n': 1}"),
            ("bindpw=x1 --dbpass x2", "bindpw=(taken out) --dbpass (taken out)"),
            ("api_key: 1234, user: me", "api_key: (taken out), user: me"),
            ("join lockstep1/10.0.0.1:4748/ab01/cd02 now", "join (taken out) now"),
            (
                "x\n-----BEGIN EC PRIVATE KEY-----\nMIGH\nAgEA\n-----END EC PRIVATE KEY-----\ny",
                "x\n(taken out)\ny",
            ),
            ("-o username=bob,pass=x1,rw", "-o username=bob,pass=(taken out),rw"),
            ("+ smbclient -U 'bob%x1'", "+ smbclient -U 'bob%(taken out)'"),
            ("+ net ads join --user=bob%x1 -k", "+ net ads join --user=bob%(taken out) -k"),
            ("+ curl -u bob:x1 -s", "+ curl -u bob:(taken out) -s"),
            ("+ date -u +%s; podman run -u 1:1", "+ date -u +%s; podman run -u 1:1"),
            ("Pass 1: Checking inodes", "Pass 1: Checking inodes"),
            ("-H 'Authorization: Bearer a.b' x", "-H 'Authorization: Bearer (taken out)' x"),
            ("pg://app:a/b+c@db/x", "pg://app:(taken out)@db/x"),
            ("pg://app:/a@b@db/x", "pg://app:(taken out)@db/x"),
            ("pg://app[1]:abc@db/x", "pg://app[1]:(taken out)@db/x"),
            ("http://host:8080/users/a@b", "http://host:8080/users/a@b"),
            ("http://[fd00::1]/users/a@b", "http://[fd00::1]/users/a@b"),
            ("the monitor of db failed", "the monitor of db failed"),
        ] {
            assert_eq!(secrets.take_out(text), without);
        }
    }

    #[test]
    fn a_short_password_does_not_take_other_words_apart() {
        let mut secrets = Secrets::default();
        secrets.learn("admin");
        let text = secrets.take_out("admin_epoch=1 user admin, x");
        assert_eq!(text, "admin_epoch=1 user (taken out), x");
    }
}
