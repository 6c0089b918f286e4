//! Reads the parameters that control the use of a fence device.
//!
//! Parameters that begin with `pcmk_` are for the cluster, not for the agent. Their names, meanings
//! and defaults are Pacemaker's. Controllers select devices by them, and executors act on them.

use std::borrow::Cow;

use lockstep_engine::value::duration_ms;

#[cfg(test)]
mod tests;

/// Separates the nodes of a map. Commas separate the plugs of one node.
const BETWEEN_NODES: [char; 4] = [' ', '\t', '\n', ';'];
/// Separates the plugs of one node, unless the agent's parameter `plug_separator` is set.
const BETWEEN_PLUGS: &str = ",";
/// Makes the next character in a map a part of a plug's name.
const ESCAPE: char = '\\';
/// Actions that take no power away, whatever they are called for.
const HARMLESS: [&str; 7] =
    ["on", "status", "monitor", "list", "list-status", "metadata", "validate-all"];
/// Default number of attempts for an action.
const TRIES: u32 = 2;
/// Upper limit for the number of attempts.
const MAX_TRIES: u32 = 100;
/// Upper limit for delays, in milliseconds.
const MAX_DELAY_MS: u64 = 3_600_000;

/// Whether a device can fence a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    Yes,
    No,
    /// The device has to be queried.
    Ask(Ask),
}

/// How to query a device for the nodes that it can fence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ask {
    /// By its action `list`.
    List,
    /// By its action `status` for the node.
    Status,
    /// By whichever of these its agent supports. If it supports neither, it can fence the node.
    Either,
}

/// The parameters of a device.
#[derive(Clone, Copy, Debug)]
pub struct Device<'p> {
    parameters: &'p [(String, String)],
}

impl<'p> Device<'p> {
    /// The device with these parameters.
    pub fn new(parameters: &'p [(String, String)]) -> Self {
        Self { parameters }
    }

    /// The value of a parameter.
    pub fn get(self, name: &str) -> Option<&'p str> {
        let found = self.parameters.iter().find(|(key, _)| key == name);
        found.map(|(_, value)| value.as_str())
    }

    /// The value of a parameter, without those that an order adds for the target. The device's own
    /// value may appear beside them.
    pub fn last(self, name: &str) -> Option<&'p str> {
        let found = self.parameters.iter().rfind(|(key, _)| key == name);
        found.map(|(_, value)| value.as_str())
    }

    /// The device's own parameters, without those for a certain action, sorted by name.
    pub fn own(self) -> Vec<(String, String)> {
        let ordered = |name: &str| {
            ["action", "nodename", "plug", "crm_feature_set"].contains(&name)
                || name.starts_with("CRM_meta_")
        };
        let own = self.parameters.iter().filter(|(name, _)| !ordered(name));
        let mut own: Vec<_> = own.cloned().collect();
        own.sort_unstable();
        own
    }

    /// Whether it can fence a node.
    pub fn reach(self, target: &str) -> Reach {
        let named = self.get("pcmk_host_list").is_some() || self.get("pcmk_host_map").is_some();
        let check = self.get("pcmk_host_check").map(str::to_ascii_lowercase);
        match check.as_deref() {
            Some("none") => Reach::Yes,
            Some("static-list") => self.names(target),
            Some("dynamic-list") => Reach::Ask(Ask::List),
            Some("status") => Reach::Ask(Ask::Status),
            // An unknown value does not permit fencing this node.
            Some(_) => Reach::No,
            None if named => self.names(target),
            None => Reach::Ask(Ask::Either),
        }
    }

    fn names(self, target: &str) -> Reach {
        let list = self.get("pcmk_host_list").unwrap_or_default();
        if !self.mapped(target).is_empty() || lists(list.as_bytes(), target) {
            Reach::Yes
        } else {
            Reach::No
        }
    }

    /// The node's plugs according to the map. A node may be listed several times.
    fn mapped(self, target: &str) -> Vec<&'p str> {
        let mut all = Vec::new();
        for value in pairs(self.get("pcmk_host_map").unwrap_or_default(), target) {
            if !all.contains(&value) {
                all.push(value);
            }
        }
        all
    }

    fn between_plugs(self) -> &'p str {
        let own = self.get("plug_separator").filter(|text| !text.is_empty());
        own.unwrap_or(BETWEEN_PLUGS)
    }

    /// The device's name for a node: its plug, or several plugs in the agent's format (`1,2`).
    pub fn plug(self, target: &'p str) -> Cow<'p, str> {
        match self.mapped(target).as_slice() {
            [] => target.into(),
            [only] if !only.contains(ESCAPE) => (*only).into(),
            several => several.join(self.between_plugs()).replace(ESCAPE, "").into(),
        }
    }

    /// The node's plugs, one by one, as the map spells them. The node is without power only if all of them are off.
    pub fn plugs(self, target: &'p str) -> Vec<&'p str> {
        let mapped = self.mapped(target);
        let each = mapped.iter().flat_map(|value| value.split(self.between_plugs()));
        let each: Vec<_> = each.map(str::trim).filter(|plug| !plug.is_empty()).collect();
        if each.is_empty() { vec![target] } else { each }
    }

    /// The value by which the agent's parameter names a node. A device for a single node may have
    /// it among its own parameters, but an entry in the map takes precedence.
    pub fn argument(self, name: &str, target: &'p str) -> Cow<'p, str> {
        let fixed = self.get(name).filter(|value| !value.eq_ignore_ascii_case("dynamic"));
        match fixed {
            Some(fixed) if self.mapped(target).is_empty() => fixed.into(),
            _ => self.plug(target),
        }
    }

    /// The agent's parameter that names the node; `None` if the agent's metadata decides.
    pub fn plug_parameter(self) -> Option<&'p str> {
        self.get("pcmk_host_argument")
    }

    /// The agent's name for an action.
    pub fn action(self, action: &'p str) -> &'p str {
        self.get(&format!("pcmk_{action}_action")).unwrap_or(action)
    }

    /// Whether `off` or `reboot` is replaced by an action that does not fence.
    pub fn is_defused(self, action: &'p str) -> bool {
        matches!(action, "off" | "reboot") && HARMLESS.contains(&self.action(action))
    }

    /// The first entry of the map that lacks its node or its plug, and is left out.
    pub(crate) fn stray_entry(self) -> Option<&'p str> {
        entries(self.get("pcmk_host_map")?).find(|entry| pair(entry).is_none())
    }

    /// Time limit for an action with all attempts, in milliseconds.
    pub fn timeout_ms(self, action: &str) -> Option<u64> {
        let text = self.get(&format!("pcmk_{action}_timeout"))?;
        duration_ms(text).and_then(|ms| u64::try_from(ms).ok())
    }

    /// Maximum number of attempts for an action.
    pub fn tries(self, action: &str) -> u32 {
        let number = self.get(&format!("pcmk_{action}_retries"));
        let tries = number.and_then(|text| text.parse().ok()).unwrap_or(TRIES);
        tries.clamp(1, MAX_TRIES)
    }

    /// Minimum and maximum delay before power is cut, in milliseconds. The delay keeps two nodes
    /// that fence each other from both succeeding.
    pub fn delay_ms(self, target: &str) -> (u64, u64) {
        let ms = |text: &str| duration_ms(text).and_then(|ms| u64::try_from(ms).ok());
        let base = self.get("pcmk_delay_base").unwrap_or("0");
        // It may differ between nodes.
        let own = pairs(base, target).last().filter(|_| base.contains(':'));
        let base = ms(own.unwrap_or(base)).unwrap_or(0).min(MAX_DELAY_MS);
        let max = self.get("pcmk_delay_max").and_then(ms).unwrap_or(0);
        match max.min(MAX_DELAY_MS) {
            0 => (base, base),
            max => (base.min(max), max),
        }
    }

    /// Number of actions that the device can do at the same time; `None` for no limit.
    pub fn action_limit(self) -> Option<usize> {
        match self.get("pcmk_action_limit").map(str::parse::<i64>) {
            Some(Ok(limit)) if limit < 0 => None,
            Some(Ok(limit)) => Some(usize::try_from(limit).unwrap_or(1).max(1)),
            _ => Some(1),
        }
    }
}

/// Looks up a node's values in `node:value;node=value`.
fn pairs<'t>(text: &'t str, node: &str) -> impl Iterator<Item = &'t str> {
    let all = entries(text).filter_map(pair);
    all.filter_map(move |(found, value)| found.eq_ignore_ascii_case(node).then_some(value))
}

fn entries(map: &str) -> impl Iterator<Item = &str> {
    let mut is_escaped = false;
    let separates = move |c: char| {
        let is_plain = !is_escaped;
        is_escaped = is_plain && c == ESCAPE;
        is_plain && BETWEEN_NODES.contains(&c)
    };
    map.split(separates).filter(|entry| !entry.is_empty())
}

fn pair(entry: &str) -> Option<(&str, &str)> {
    entry.split_once([':', '=']).filter(|(node, value)| !node.is_empty() && !value.is_empty())
}

/// Whether a list contains a name, ignoring case. This is the format of `pcmk_host_list` and of a
/// device's answer to `list`: names separated by white space, commas or semicolons, each optionally
/// followed by a state (`on`) or an alias.
pub fn lists(output: &[u8], name: &str) -> bool {
    let text = String::from_utf8_lossy(output);
    // Some outputs have passed through a program that changed the line ends.
    let lines = text.split('\n').flat_map(|line| line.split("\\n"));
    // Agents' warnings about unknown parameters.
    let lines = lines.filter(|line| !line.contains("invalid") && !line.contains("variable"));
    if name.contains(' ') {
        return lines
            .flat_map(|line| line.split([',', ';']))
            .any(|it| it.trim().eq_ignore_ascii_case(name));
    }
    let mut words =
        lines.flat_map(|line| line.split(|c: char| c.is_whitespace() || matches!(c, ',' | ';')));
    words.any(|word| {
        let end = word.find(|c: char| !c.is_ascii_alphanumeric() && !"_-.".contains(c));
        let plain = &word[..end.unwrap_or(word.len())];
        let is_state = ["on", "off", ""].iter().any(|state| plain.eq_ignore_ascii_case(state));
        !is_state && [word, plain].iter().any(|known| known.eq_ignore_ascii_case(name))
    })
}
