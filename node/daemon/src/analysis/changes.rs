//! Changes of the configuration in words: what the operator meant, not which element says so.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::text::some_of;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::value::duration_ms;
use lockstep_model::edit::difference::{self, Difference};
use lockstep_model::edit::place::Placed;
use lockstep_model::edit::{self, constrain, is_true};

use super::redact::without_secret;

/// Upper bound on the sentences about one change; a new configuration may have thousands.
const MAX_SHOWN: usize = 100;

/// The elements that are described together with everything in them.
const WHOLES: [&str; 18] = [
    "primitive",
    "group",
    "clone",
    "master",
    "bundle",
    "template",
    "node",
    "rsc_location",
    "rsc_colocation",
    "rsc_order",
    "rsc_ticket",
    "fencing-level",
    "alert",
    "recipient",
    "tag",
    "acl_role",
    "acl_target",
    "acl_group",
];

/// A change in words.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wording {
    pub sentences: Vec<String>,
    /// The resources and nodes that it names, with their members.
    pub subjects: BTreeSet<String>,
    /// The groups and clones around those.
    pub(crate) parents: BTreeSet<String>,
}

/// An element that is worth a sentence.
#[derive(Clone, Copy)]
struct Item<'d> {
    section: &'d str,
    cib: &'d Document,
    e: ElementId,
}

/// The kind and the name of an item, and its number among those for which both are the same. These stay the same when
/// a resource moves into a group, or a tool gives an operation another id.
type Key<'d> = (&'d str, String, usize);
type Items<'d> = BTreeMap<Key<'d>, Item<'d>>;

/// Describes the differences between two CIBs.
pub fn between(before: &Document, after: &Document) -> Wording {
    describe(&difference::between(before, after))
}

pub(crate) fn describe(differences: &[Difference]) -> Wording {
    let sides: Vec<_> = differences.iter().map(|one| (one.section.as_str(), one.sides())).collect();
    let [old, new] = [0, 1].map(|at| -> Items<'_> {
        let objects =
            sides.iter().filter_map(|(section, sides)| Some((*section, sides[at].as_ref()?)));
        let all = objects.flat_map(|(section, cib)| {
            cib.subtree(cib.root()).map(move |e| Item { section, cib, e })
        });
        let mut counts = BTreeMap::new();
        let keyed = all.filter(|item| item.is_worth_a_sentence()).map(|item| {
            let (kind, name, _) = item.key();
            let count = counts.entry((kind, name.clone())).and_modify(|count| *count += 1);
            ((kind, name, *count.or_insert(0)), item)
        });
        keyed.collect()
    });
    let mut wording = Wording::default();
    for key in old.keys().chain(new.keys().filter(|key| !old.contains_key(*key))) {
        let (was, is) = (old.get(key).copied(), new.get(key).copied());
        let Some(item) = is.or(was) else { continue };
        let owner_stays = item
            .owner()
            .is_none_or(|owner| [&old, &new].iter().all(|all| all.contains_key(&owner.key())));
        let sentences = match (was, is) {
            (None, _) | (_, None) if !owner_stays => Vec::new(),
            _ if item.kind() == "nvpair" => {
                Vec::from_iter(item.setting(was.map(Item::value), is.map(Item::value)))
            }
            (Some(was), Some(is)) => is.changes_since(was),
            (None, _) => vec![item.addition()],
            (_, None) => vec![item.removal()],
        };
        if !sentences.is_empty() {
            item.name_subjects(&mut wording);
            wording.sentences.extend(sentences);
        }
    }
    if wording.sentences.is_empty() {
        let sections: BTreeSet<&str> = differences.iter().map(|one| one.section.as_str()).collect();
        wording
            .sentences
            .extend(sections.iter().map(|section| format!("rearranged the section {section}")));
    }
    if wording.sentences.len() > MAX_SHOWN {
        let more = wording.sentences.split_off(MAX_SHOWN).len();
        wording.sentences.push(format!("and {more} more"));
    }
    wording
}

impl<'d> Item<'d> {
    fn kind(self) -> &'d str {
        self.cib.name(self.e)
    }

    fn attr(self, name: &str) -> Option<&'d str> {
        self.cib.attr(self.e, name)
    }

    fn name(self) -> &'d str {
        ["uname", "name", "id"].into_iter().find_map(|name| self.attr(name)).unwrap_or_default()
    }

    fn value(self) -> &'d str {
        self.attr("value").unwrap_or_default()
    }

    fn is_worth_a_sentence(self) -> bool {
        matches!(self.kind(), "nvpair" | "op") || WHOLES.contains(&self.kind())
    }

    fn key(self) -> Key<'d> {
        let name = match (self.kind(), self.above().next()) {
            ("nvpair", Some(set)) => {
                let owner = set.above().next().map(|owner| owner.key().1).unwrap_or_default();
                // Only the id tells sets with rules or scores apart.
                let is_special =
                    set.attr("score").is_some() || set.cib.child(set.e, "rule").is_some();
                let id = set.attr("id").filter(|_| is_special).unwrap_or_default();
                format!("{owner} {} {} {id} {}", self.section, set.kind(), self.name())
            }
            ("op", _) => format!("{} {}", self.owner_name(), self.operation()),
            _ => self.attr("uname").or_else(|| self.attr("id")).unwrap_or_default().to_owned(),
        };
        (self.kind(), name, 0)
    }

    /// An operation as the commands name it: `monitor:Promoted`.
    fn operation(self) -> String {
        let name = self.name();
        self.attr("role").map_or_else(|| name.to_owned(), |role| format!("{name}:{role}"))
    }

    fn above(self) -> impl Iterator<Item = Self> {
        std::iter::successors(self.cib.parent(self.e), move |e| self.cib.parent(*e))
            .map(move |e| Self { e, ..self })
    }

    /// The resource, node or the like to which it belongs.
    fn owner(self) -> Option<Self> {
        self.above().find(|item| WHOLES.contains(&item.kind()))
    }

    fn owner_name(self) -> &'d str {
        self.owner().map_or("", Self::name)
    }

    fn name_subjects(self, wording: &mut Wording) {
        let whole = if WHOLES.contains(&self.kind()) { Some(self) } else { self.owner() };
        for item in whole
            .into_iter()
            .flat_map(|whole| self.cib.subtree(whole.e))
            .map(|e| Self { e, ..self })
        {
            let is_named = edit::is_resource(item.cib, item.e)
                || matches!(item.kind(), "node" | "resource_ref");
            let mentioned = ["rsc", "with-rsc", "first", "then", "node"]
                .into_iter()
                .filter_map(|name| item.attr(name));
            wording
                .subjects
                .extend(mentioned.chain(is_named.then(|| item.name())).map(str::to_owned));
        }
        wording
            .parents
            .extend(whole.into_iter().flat_map(Self::above).map(|item| item.name().to_owned()));
    }

    /// The change of a name-value pair.
    fn setting(self, was: Option<&str>, is: Option<&str>) -> Option<String> {
        let (owner, name) = (self.owner_name(), self.name());
        let is_stopped =
            |value: Option<&str>| value.is_some_and(|role| role.eq_ignore_ascii_case("stopped"));
        let (was_on, is_on) = (was.is_some_and(is_true), is.is_some_and(is_true));
        Some(match (self.section, name) {
            _ if was == is => return None,
            ("resources", "target-role") if is_stopped(is) => format!("stopped {owner}"),
            ("resources", "target-role") if is_stopped(was) => format!("started {owner}"),
            ("resources", "is-managed") if is.is_some() && !is_on => {
                format!("stopped managing {owner}")
            }
            ("resources", "is-managed") if was.is_some() && !was_on => {
                format!("resumed managing {owner}")
            }
            ("nodes", "standby" | "maintenance") if is_on => format!("put {owner} into {name}"),
            ("nodes", "standby" | "maintenance") if was_on => {
                format!("ended the {name} of {owner}")
            }
            ("crm_config", _) => format!("option {name} {}", transition(name, was, is)),
            ("rsc_defaults" | "op_defaults", _) => {
                format!("default {name} {}", transition(name, was, is))
            }
            _ => format!("{owner}: {name} {}", transition(name, was, is)),
        })
    }

    fn changes_since(self, was: Self) -> Vec<String> {
        let own = self.name();
        if let Some(placement) =
            self.placement().filter(|placement| was.placement().as_ref() != Some(placement))
        {
            return vec![placement];
        }
        let names: BTreeSet<&str> =
            was.cib.attrs(was.e).chain(self.cib.attrs(self.e)).map(|(name, _)| name).collect();
        let changed = names.into_iter().filter(|name| was.attr(name) != self.attr(name));
        let changed = changed.filter_map(|name| {
            let values = transition(name, was.attr(name), self.attr(name));
            let owner = self.owner_name();
            Some(match (self.kind(), name) {
                ("op", "id") => return None,
                ("op", "interval") => format!("{owner}: {} every {values}", self.operation()),
                ("op", _) => format!("{owner}: {name} of {} {values}", self.operation()),
                ("recipient", "value") => format!("{owner}: recipient {values}"),
                _ => format!("{own}: {name} {values}"),
            })
        });
        let mut sentences: Vec<String> = changed.collect();
        match (was.owner_name(), self.owner_name()) {
            (from, to) if from == to => {}
            (from, "") => sentences.push(format!("took {own} out of {from}")),
            (_, to) => sentences.push(format!("put {own} into {to}")),
        }
        let (members, former) = (self.members(), was.members());
        if members != former && BTreeSet::from_iter(&members) == BTreeSet::from_iter(&former) {
            sentences.push(format!("{own}: the order is now {}", members.join(", ")));
        }
        sentences.extend(self.parts_since(was));
        sentences
    }

    fn parts_since(self, was: Self) -> Vec<String> {
        let (own, old, new) = (self.name(), was.parts(), self.parts());
        let only_in = |parts: &[String], others: &[String], verb| {
            let others = BTreeSet::from_iter(others);
            let only = parts.iter().filter(|part| !others.contains(part));
            Vec::from_iter(only.map(|part| format!("{own}: {verb} {part}")))
        };
        let sentences = [only_in(&old, &new, "removed"), only_in(&new, &old, "added")].concat();
        if sentences.is_empty() && old != new {
            return vec![format!("{own}: the order is now {}", new.join(", "))];
        }
        sentences
    }

    fn members(self) -> Vec<&'d str> {
        self.cib
            .children(self.e)
            .filter(|e| edit::is_resource(self.cib, *e))
            .filter_map(|e| self.cib.id(e))
            .collect()
    }

    /// Its parts that get no sentence of their own, in words.
    fn parts(self) -> Vec<String> {
        let parts = self.cib.descendants(self.e).map(move |e| Self { e, ..self });
        let own = parts.filter(move |part| {
            !part.is_worth_a_sentence()
                && part.owner().is_some_and(|owner| owner.e == self.e)
                && part.above().all(|above| above.kind() != "rule")
        });
        own.filter_map(Self::as_part).collect()
    }

    /// `None` for an element that only holds others.
    fn as_part(self) -> Option<String> {
        let attributes = self.cib.attrs(self.e).filter(|(name, _)| *name != "id");
        let attributes =
            attributes.map(|(name, value)| format!(" {name}={}", without_secret(name, value)));
        let attributes = String::from_iter(BTreeSet::from_iter(attributes));
        match self.kind() {
            "rule" => Some(format!("rule {}", constrain::parts::rule(self.cib, self.e))),
            "resource_ref" | "obj_ref" => Some(self.name().to_owned()),
            "role" => Some(format!("role {}", self.name())),
            kind if attributes.is_empty() && !kind.starts_with("select_") => None,
            kind => Some(format!("{kind}{attributes}")),
        }
    }

    /// The meaning of a constraint that `move` or `ban` has made.
    fn placement(self) -> Option<String> {
        let placed = Placed::read(self.cib, self.e)?;
        let (verb, preposition) = if placed.is_ban { ("banned", "from") } else { ("moved", "to") };
        Some(format!("{verb} {} {preposition} {}", placed.resource, placed.place()))
    }

    fn addition(self) -> String {
        self.placement().unwrap_or_else(|| self.described("created", "added"))
    }

    fn removal(self) -> String {
        let cleared = self.placement().map(|placement| format!("cleared what had {placement}"));
        cleared.unwrap_or_else(|| self.described("deleted", "removed"))
    }

    fn described(self, verb_for_resource: &str, verb: &str) -> String {
        let (name, members) = (self.name(), self.members());
        match self.kind() {
            "primitive" => format!("{verb_for_resource} {name}"),
            kind if !members.is_empty() => {
                format!("{verb_for_resource} {kind} {name} of {}", members.join(", "))
            }
            "op" => format!("{}: {verb} operation {}", self.owner_name(), self.operation()),
            "recipient" => {
                let address = without_secret("", self.value());
                format!("{}: {verb} recipient {address}", self.owner_name())
            }
            "fencing-level" => {
                let [index, devices] =
                    ["index", "devices"].map(|name| self.attr(name).unwrap_or("?"));
                let targets = ["target", "target-pattern", "target-value"];
                let target = targets.into_iter().find_map(|name| self.attr(name)).unwrap_or("?");
                format!("{verb} fencing level {index} of {target}: {devices}")
            }
            "acl_target" => format!("{verb} user {name}{}", self.contents()),
            "acl_group" => format!("{verb} user group {name}{}", self.contents()),
            "acl_role" => format!("{verb} role {name}{}", self.contents()),
            "tag" => format!("{verb} tag {name}{}", self.contents()),
            "alert" => format!("{verb} alert {name}{}", self.contents()),
            kind if kind.starts_with("rsc_") => {
                format!("{verb} constraint {}", constrain::describe(self.cib, self.e))
            }
            kind => format!("{verb} {kind} {name}"),
        }
    }

    /// ` with role a and role b`
    fn contents(self) -> String {
        let recipients = self.cib.children_named(self.e, "recipient");
        let recipients = recipients.filter_map(|e| self.cib.attr(e, "value"));
        let mut all = self.parts();
        all.extend(recipients.map(|address| format!("recipient {}", without_secret("", address))));
        if all.is_empty() { String::new() } else { format!(" with {}", some_of(&all)) }
    }
}

/// `20 s → 60 s`
fn transition(name: &str, was: Option<&str>, is: Option<&str>) -> String {
    /// Longer values are not for reading, such as saved incidents.
    const MAX_VALUE: usize = 80;
    let shown = |value: &str| match duration_ms(value) {
        Some(ms) if matches!(name, "timeout" | "interval") && ms % 1000 == 0 => {
            Some(format!("{} s", ms / 1000))
        }
        _ => (value.len() <= MAX_VALUE && without_secret(name, value) == value)
            .then(|| value.to_owned()),
    };
    match (was.map(shown), is.map(shown)) {
        (_, None) => "removed".to_owned(),
        (Some(Some(was)), Some(Some(is))) => format!("{was} → {is}"),
        (None, Some(Some(is))) => format!("set to {is}"),
        (None, _) => "set".to_owned(),
        _ => "changed".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    fn cib(resources: &str, more: &str) -> Document {
        let text = format!(
            r#"<cib><configuration>
              <crm_config><cluster_property_set id="o">{more}</cluster_property_set></crm_config>
              <nodes><node id="1" uname="n1"><instance_attributes id="a">
                <nvpair id="a-s" name="standby" value="{}"/></instance_attributes></node></nodes>
              <resources>{resources}</resources></configuration></cib>"#,
            if more.is_empty() { "off" } else { "on" }
        );
        Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML")
    }

    #[test]
    fn changes_are_described_without_passwords() {
        let before = cib(
            r#"<primitive id="db" class="ocf" type="pgsql"><instance_attributes id="p">
                 <nvpair id="p-1" name="password" value="old"/></instance_attributes></primitive>
               <primitive id="mail" class="ocf" type="Dummy"/>"#,
            "",
        );
        let after = cib(
            r#"<primitive id="db" class="ocf" type="pgsql"><instance_attributes id="p">
                 <nvpair id="p-1" name="password" value="new"/></instance_attributes>
                 <meta_attributes id="m"><nvpair id="m-1" name="target-role" value="Stopped"/></meta_attributes>
               </primitive>
               <clone id="logs"><primitive id="log" class="ocf" type="Dummy">
                 <meta_attributes id="l"><nvpair id="l-1" name="priority" value="1"/></meta_attributes>
               </primitive></clone>"#,
            r#"<nvpair id="o-1" name="maintenance-mode" value="true"/>"#,
        );
        let expected = [
            "db: password changed",
            "put n1 into standby",
            "deleted mail",
            "created clone logs of log",
            "option maintenance-mode set to true",
            "stopped db",
        ];
        assert_eq!(between(&before, &after).sentences, expected);
        assert_eq!(between(&after, &after), Wording::default());
    }

    #[test]
    fn no_change_is_left_without_a_sentence() {
        let start = |timeout| {
            format!(
                "<primitive id='web'><operations><op id='s' name='start' timeout='{timeout}'/></operations></primitive>"
            )
        };
        let group = |members| format!("<group id='g'>{members}</group>");
        let (ab, ba) =
            ("<primitive id='a'/><primitive id='b'/>", "<primitive id='b'/><primitive id='a'/>");
        for (before, after, expected) in [
            (start("20s"), start("1min"), "web: timeout of start 20 s → 60 s"),
            (ab.into(), group(ab), "put a into g; put b into g; created group g of a, b"),
            (group(ab), group(ba), "g: the order is now b, a"),
            (ab.into(), ba.into(), "rearranged the section resources"),
        ] {
            assert_eq!(between(&cib(&before, ""), &cib(&after, "")).sentences.join("; "), expected);
        }
    }

    #[test]
    fn a_sentence_says_what_was_added_or_changed() {
        let monitor = |every| {
            format!(
                "<primitive id='web'><op id='m-{every}' name='monitor' interval='{every}'/></primitive>"
            )
        };
        let alert = |inside| format!("<alert id='mail'>{inside}</alert>");
        let ping = |operation| {
            format!(
                "<rsc_location id='l' rsc='web'><rule id='r' score='-INFINITY'>\
                 <expression id='e' attribute='pingd' operation='{operation}'/></rule></rsc_location>"
            )
        };
        let user = |role| format!("<acl_target id='ann'><role id='{role}'/></acl_target>");
        let sets = "<rsc_order id='o'><resource_set id='s'><resource_ref id='a'/><resource_ref id='b'/>\
                    </resource_set></rsc_order>";
        for (before, after, expected) in [
            (monitor("10s"), monitor("20s"), "web: monitor every 10 s → 20 s"),
            (
                alert(""),
                alert("<recipient id='r' value='ops@example.org'/>"),
                "mail: added recipient ops@example.org",
            ),
            (String::new(), ping("defined"), "added constraint web: -INFINITY if pingd defined"),
            (
                ping("defined"),
                ping("not_defined"),
                "l: removed rule -INFINITY if pingd defined; l: added rule -INFINITY if pingd not_defined",
            ),
            (String::new(), sets.into(), "added constraint (a, b) in this order: Mandatory"),
            (String::new(), user("read"), "added user ann with role read"),
            (user("read"), user("write"), "ann: removed role read; ann: added role write"),
        ] {
            assert_eq!(between(&cib(&before, ""), &cib(&after, "")).sentences.join("; "), expected);
        }
    }
}
