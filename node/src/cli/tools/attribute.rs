//! `crm_attribute`: attributes of nodes, promotion scores, and options of the cluster.

use clap::Parser;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::LifetimeText;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;
use lockstep_model::cluster::status;
use lockstep_model::edit;
use lockstep_model::edit::nvpairs::Search;
use lockstep_model::edit::sum::expand;
use regex::Regex;

use super::answer::{Answer, PACEMAKER};
use super::call::Common;
use super::options::{self, List};
use super::place::Place;
use super::store::Store;
use super::{no_such, pairs};
use crate::cli::shared::failure::{Failure, Outcome};

/// Query and update cluster options and node attributes
#[derive(Debug, Parser)]
#[command(name = "crm_attribute", version, disable_version_flag = true)]
pub(super) struct Args {
    #[command(flatten)]
    pub(super) place: Place,
    #[command(flatten)]
    pub(super) common: Common,
    /// All available options of a kind: `cluster`
    #[arg(short = 'L', long, value_name = "TYPE")]
    pub(super) list_options: Option<String>,
    /// With --list-options: also advanced and deprecated ones
    #[arg(short, long)]
    pub(super) all: bool,
    /// Attribute or option
    #[arg(short, long, visible_alias = "attr-name")]
    pub(super) name: Option<String>,
    /// All attributes that match a regular expression
    #[arg(short = 'P', long, conflicts_with = "name")]
    pub(super) pattern: Option<String>,
    /// The promotion score of a resource, or of the one whose agent calls
    #[arg(short, long, value_name = "RESOURCE", num_args = 0..=1, default_missing_value = "")]
    pub(super) promotion: Option<String>,
    /// Set of the attribute
    #[arg(short, long, visible_alias = "set")]
    pub(super) set_name: Option<String>,
    /// Id of the attribute
    #[arg(short, long, visible_alias = "attr-id")]
    pub(super) id: Option<String>,
    /// Delete it
    #[arg(short = 'D', long, visible_alias = "delete-attr")]
    pub(super) delete: bool,
    /// Print its value
    #[arg(short = 'G', long, visible_alias = "get-value")]
    pub(super) query: bool,
    /// Set it
    #[arg(short = 'v', long, visible_alias = "attr-value", allow_hyphen_values = true)]
    pub(super) update: Option<String>,
    /// What to print if it is not set
    #[arg(short, long, allow_hyphen_values = true)]
    pub(super) default: Option<String>,
    /// `reboot` or `forever`
    #[arg(short, long)]
    pub(super) lifetime: Option<String>,
    /// Of which node
    #[arg(short = 'N', short_alias = 'U', long, visible_aliases = ["uname", "node-uname"])]
    pub(super) node: Option<String>,
    /// `crm_config`, `rsc_defaults`, `op_defaults`, `nodes`, `status`
    #[arg(short = 't', long = "type")]
    pub(super) section: Option<String>,
    /// Attributes of a node's capacity
    #[arg(short = 'z', long)]
    pub(super) utilization: bool,
    /// Treat `name++` and `name+=N` as sums (always done)
    #[arg(long)]
    pub(super) score: bool,
    /// What to wait for (always: until a query gives the new value)
    #[arg(short = 'W', long)]
    pub(super) wait: Option<String>,
    /// Print the value only
    #[arg(short, short_alias = 'Q', long)]
    pub(super) quiet: bool,
    /// Whatever else is given means nothing, as for Pacemaker: agents have it from empty variables
    #[arg(hide = true)]
    pub(super) rest: Vec<String>,
}

/// The attributes or options that are meant.
enum Section {
    /// Those of a node's present life; has the node's name.
    Status(String),
    /// Those of a node, for good; has the node's name, and the kind of its sets.
    Node(String, &'static str),
    /// Those of the cluster; has the section of the configuration, and the kind of its sets.
    Cluster(&'static str, &'static str),
}

pub(super) fn run(arguments: Args, answer: &mut Answer) -> Outcome {
    if let Some(list) = &arguments.list_options {
        let message = format!("Invalid --list-options value '{list}'. Allowed values: cluster");
        return match list.as_str() {
            "cluster" => options::list(List::Cluster, arguments.all, answer),
            _ => Err(Failure::new(Exit::Usage, message)),
        };
    }
    let store = arguments.place.store()?;
    let name = match (&arguments.promotion, &arguments.name) {
        (Some(resource), None) => Some(promotion_name(&arguments.place, resource)?),
        (_, name) => name.clone(),
    };
    if name.as_deref() == Some("") {
        return Err(Failure::new(Exit::Usage, "--name is empty"));
    }
    let named =
        match &arguments.pattern {
            Some(pattern) => Named::Matching(Regex::new(pattern).map_err(|error| {
                Failure::new(Exit::Usage, format!("--pattern {pattern}: {error}"))
            })?),
            None => name.map_or(Named::All, Named::This),
        };
    let section = section(&arguments, &store)?;
    let asked = Asked { section, named, arguments: &arguments };
    match (&arguments.update, arguments.delete) {
        (Some(value), _) => asked.change(&store, Some(value), answer),
        (None, true) => asked.change(&store, None, answer),
        (None, false) => asked.query(&store, answer),
    }
}

/// Which attributes a command is about.
enum Named {
    All,
    This(String),
    Matching(Regex),
}

/// The attribute that holds a resource's promotion score.
pub(super) fn promotion_name(place: &Place, resource: &str) -> Result<String, Failure> {
    let own = place.instance.as_deref().filter(|own| !own.is_empty());
    match Some(resource).filter(|named| !named.is_empty()).or(own) {
        Some(resource) => Ok(format!("master-{resource}")),
        None => Err(Failure::new(
            Exit::Usage,
            "-p/--promotion must be called from an OCF resource agent or with a resource ID specified",
        )),
    }
}

fn section(arguments: &Args, store: &Store) -> Result<Section, Failure> {
    let node = || {
        let named = arguments.node.as_deref();
        arguments.place.attribute_node(store, named)
    };
    let sets = if arguments.utilization { "utilization" } else { "instance_attributes" };
    let asked = arguments.lifetime.as_deref().or(arguments.section.as_deref());
    Ok(match asked {
        Some("reboot" | "status") => Section::Status(node()?),
        Some("forever" | "nodes") => Section::Node(node()?, sets),
        Some("crm_config") => Section::Cluster("crm_config", "cluster_property_set"),
        Some("rsc_defaults") => Section::Cluster("rsc_defaults", "meta_attributes"),
        Some("op_defaults") => Section::Cluster("op_defaults", "meta_attributes"),
        Some(other) => {
            let message = format!("'{other}' is neither a lifetime nor a section");
            return Err(Failure::new(Exit::Usage, message));
        }
        None if arguments.promotion.is_some() => Section::Status(node()?),
        None if arguments.node.is_some() || arguments.utilization => Section::Node(node()?, sets),
        None => Section::Cluster("crm_config", "cluster_property_set"),
    })
}

impl Section {
    /// The scope as the tool prints it.
    fn scope(&self) -> &'static str {
        match self {
            Self::Status(_) => "status",
            Self::Node(..) => "nodes",
            Self::Cluster(section, _) => section,
        }
    }

    fn sets(&self) -> &'static str {
        match self {
            Self::Status(_) => "instance_attributes",
            Self::Node(_, sets) | Self::Cluster(_, sets) => sets,
        }
    }

    /// The element around the sets; none if it does not exist yet.
    fn element(&self, cib: &Document) -> Result<Option<ElementId>, Failure> {
        let (Self::Status(node) | Self::Node(node, _)) = self else {
            return Ok(edit::section(cib, self.scope()));
        };
        if !status::node_names(cib).contains(node) && status::find_state(cib, node).is_none() {
            let message = format!("Could not map name={node} to a UUID");
            return Err(Failure::new(Exit::NoSuch, message));
        }
        Ok(match self {
            Self::Status(node) => status::find_state(cib, node)
                .and_then(|state| cib.child(state, "transient_attributes")),
            _ => {
                let nodes = edit::section(cib, "nodes");
                let mut all = nodes.into_iter().flat_map(|nodes| cib.children_named(nodes, "node"));
                all.find(|e| cib.attr(*e, "uname") == Some(node))
            }
        })
    }

    /// The element around the sets, created if it may be missing.
    fn element_or_new(&self, cib: &mut Document) -> Result<ElementId, Failure> {
        match (self, self.element(cib)?) {
            (_, Some(found)) => Ok(found),
            (Self::Cluster(name, _), None) => {
                Ok(places::section_or_new(cib, &["configuration", name]))
            }
            _ => Err(no_such()),
        }
    }

    /// The id of a new set, as Pacemaker makes it.
    fn new_set(&self, cib: &Document, of: ElementId) -> String {
        let id = cib.id(of).unwrap_or_default();
        match self {
            Self::Cluster("crm_config", _) => "cib-bootstrap-options".to_owned(),
            Self::Cluster(section, _) => format!("{section}-options"),
            Self::Node(_, "utilization") => format!("nodes-{id}-utilization"),
            Self::Node(..) => format!("nodes-{id}"),
            Self::Status(_) => format!("status-{id}"),
        }
    }
}

/// A command about attributes.
struct Asked<'a> {
    section: Section,
    named: Named,
    arguments: &'a Args,
}

impl Asked<'_> {
    fn wanted<'n>(&'n self, name: Option<&'n str>) -> Search<'n> {
        let Args { set_name, id, .. } = self.arguments;
        let (set, id) = (set_name.as_deref(), id.as_deref());
        Search { sets: Some(self.section.sets()), set, id, name }
    }

    /// The pairs that are meant, in document order.
    fn find(&self, cib: &Document) -> Result<Vec<ElementId>, Failure> {
        let Some(of) = self.section.element(cib)? else {
            return Ok(Vec::new());
        };
        Ok(match &self.named {
            Named::This(name) => self.wanted(Some(name)).find(cib, of),
            Named::All => self.wanted(None).find(cib, of),
            Named::Matching(pattern) => {
                let mut all = self.wanted(None).find(cib, of);
                all.retain(|pair| pattern.is_match(cib.attr(*pair, "name").unwrap_or_default()));
                all
            }
        })
    }

    fn query(&self, store: &Store, answer: &mut Answer) -> Outcome {
        let cib = store.cib()?;
        let found = self.find(&cib)?;
        let mut found: Vec<_> =
            found.into_iter().map(|pair| pairs::name_and_value(&cib, pair)).collect();
        if let (Named::This(name), true) = (&self.named, found.is_empty()) {
            let options = matches!(self.section, Section::Cluster("crm_config", _));
            let told = generated(name).filter(|_| options && store.cluster().is_some());
            let value = told.or_else(|| self.arguments.default.clone());
            found.extend(value.map(|value| (name.clone(), value)));
        }
        if found.is_empty() {
            return Err(no_such());
        }
        let scope = self.section.scope();
        let id = self.arguments.id.as_deref();
        let lines = found.iter().map(|(name, value)| match (self.arguments.quiet, id) {
            (true, _) => format!("{value}\n"),
            (false, None) => format!("scope={scope} name={name} value={value}\n"),
            (false, Some(id)) => format!("scope={scope} id={id} name={name} value={value}\n"),
        });
        answer.tell(&lines.collect::<String>(), |answer| {
            for (name, value) in &found {
                let mut attributes = vec![("name", name.as_str()), ("value", value)];
                attributes.push(("scope", scope));
                attributes.extend(id.map(|id| ("id", id)));
                answer.element("attribute", &attributes);
            }
        })
    }

    /// Sets attributes, or removes them.
    fn change(&self, store: &Store, value: Option<&str>, answer: &mut Answer) -> Outcome {
        // A pattern that matches nothing leads to no request.
        match (&self.named, &self.section) {
            (Named::Matching(_), Section::Status(_)) => {
                self.arguments.place.catch_up_on_transient(store)?
            }
            (Named::Matching(_), _) => store.catch_up()?,
            _ => {}
        }
        let cib = store.cib()?;
        let found = self.find(&cib)?;
        let names: Vec<String> = match &self.named {
            Named::This(name) => vec![name.clone()],
            Named::Matching(_) => {
                found.iter().map(|pair| pairs::name_and_value(&cib, *pair).0).collect()
            }
            Named::All => {
                let what = if value.is_some() { "update" } else { "delete" };
                let message = format!("Error: must specify attribute name or pattern to {what}");
                return Err(Failure::new(Exit::Usage, message));
            }
        };
        for name in names {
            let mut same = found.clone();
            same.retain(|pair| cib.attr(*pair, "name") == Some(&name));
            let several = pairs::several(&cib, &same, &name);
            if !several.is_empty() {
                answer.say(&several)?;
                let message = "Please choose from one of the matches below and supply the 'id' with \
                               --attr-id";
                return match value {
                    Some(_) => Err(Failure::new(Exit::Multiple, message)),
                    None => Ok(()),
                };
            }
            let pair = same.first().copied();
            let before = pair.and_then(|pair| cib.attr(pair, "value"));
            let value = value.map(|value| expand(before, &name, value));
            self.change_one(store, &name, value.as_deref())?;
            if let (Some(pair), None) = (pair, value) {
                answer.say(&self.deleted(&cib, pair, &name))?;
            }
        }
        Ok(())
    }

    fn change_one(&self, store: &Store, name: &str, value: Option<&str>) -> Outcome {
        let Args { set_name, id, .. } = self.arguments;
        let lifetime = match &self.section {
            _ if set_name.is_some() || id.is_some() => None,
            Section::Status(node) => Some((node, LifetimeText::Reboot)),
            Section::Node(node, "instance_attributes") => Some((node, LifetimeText::Forever)),
            _ => None,
        };
        if let Some((node, lifetime)) = lifetime {
            return store.set_attribute(node, name, value, lifetime);
        }
        let wanted = self.wanted(Some(name));
        let changed = store.change(|cib| {
            let found = match self.section.element(cib)? {
                Some(of) => wanted.find(cib, of).first().copied(),
                None => None,
            };
            match (found, value) {
                (found, Some(value)) => {
                    let of = self.section.element_or_new(cib)?;
                    let new_set = self.section.new_set(cib, of);
                    wanted.set(cib, of, found, value, &new_set);
                }
                (Some(pair), None) => cib.remove(pair),
                (None, None) => {}
            }
            Ok(())
        });
        changed.map(drop)
    }

    /// The message after a value was removed.
    fn deleted(&self, cib: &Document, pair: ElementId, name: &str) -> String {
        let what = match self.section {
            Section::Cluster(..) => "option",
            _ => "attribute",
        };
        let (scope, id) = (self.section.scope(), cib.id(pair).unwrap_or_default());
        let set = self.arguments.set_name.as_ref();
        let set = set.map_or_else(String::new, |set| format!(" set={set}"));
        format!("Deleted {scope} {what}: id={id}{set} name={name}\n")
    }
}

/// Options that Pacemaker's controllers write themselves, for programs that ask for the cluster's type.
pub(super) fn generated(name: &str) -> Option<String> {
    match name {
        "dc-version" => Some(format!("{PACEMAKER}-lockstep")),
        "cluster-infrastructure" => Some("corosync".to_owned()),
        _ => None,
    }
}
