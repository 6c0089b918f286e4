//! The options that the cluster reads, and where.

use crate::plan::config::{
    ALERT_OPTIONS, DESCRIPTIVE_OPTIONS, FENCE_PARAMETERS, NODE_OPTIONS, OPERATION_OPTIONS, OPTIONS,
    OptionSpec, RESOURCE_OPTIONS, traits_of,
};

/// A place for options in the configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    /// Options of the cluster.
    Cluster,
    /// Meta attributes of resources, and their defaults.
    Resource,
    /// Meta attributes of operations, and their defaults.
    Operation,
    /// Meta attributes of alerts and their recipients.
    Alert,
    /// Attributes of nodes.
    Node,
    /// Parameters of resources, which only agents read.
    Parameter,
    /// Parameters of fence devices. The cluster reads some of them.
    DeviceParameter,
    /// Parameters of single operations, which only agents read.
    OperationParameter,
}

/// Older tools of Pacemaker write this cluster option. Nothing reads it.
const LAST_REFRESH: &str = "last-lrm-refresh";

/// Options of operations that people give to the agent by mistake.
const NOT_FOR_AGENTS: [&str; 4] = ["interval", "on-fail", "start-delay", "timeout"];

impl Place {
    /// The place of a set of options, by the names of the set and of the element around it.
    pub(super) fn of(set: &str, owner: &str) -> Option<Self> {
        Some(match (set, owner) {
            ("cluster_property_set", _) => Self::Cluster,
            ("meta_attributes", "op" | "op_defaults") => Self::Operation,
            ("meta_attributes", "alert" | "recipient") => Self::Alert,
            ("meta_attributes", _) => Self::Resource,
            ("instance_attributes", "node") => Self::Node,
            ("instance_attributes", "op") => Self::OperationParameter,
            ("instance_attributes", "primitive" | "template" | "group" | "clone") => {
                Self::Parameter
            }
            _ => return None,
        })
    }

    /// The same place, for a resource of this class.
    pub(super) fn refined(self, class: Option<&str>) -> Self {
        let is_device = class.is_some_and(|class| traits_of(class).fence_device);
        if self == Self::Parameter && is_device { Self::DeviceParameter } else { self }
    }

    /// By how many letters a name may differ from a known one, and still be a typing error.
    pub(super) fn allowed_slips(self, name: &str) -> usize {
        // These all begin alike.
        if self == Self::DeviceParameter { 2 } else { name.len() / 4 }
    }

    fn options(self) -> &'static [OptionSpec] {
        match self {
            Self::Cluster => OPTIONS,
            Self::Resource => RESOURCE_OPTIONS,
            Self::Operation => OPERATION_OPTIONS,
            Self::Alert => ALERT_OPTIONS,
            Self::Node => NODE_OPTIONS,
            Self::DeviceParameter => FENCE_PARAMETERS,
            Self::Parameter | Self::OperationParameter => &[],
        }
    }

    /// The option with this name that is read here.
    pub(super) fn option(self, name: &str) -> Option<&'static OptionSpec> {
        self.options().iter().find(|option| option.has_name(name))
    }

    /// The names for which others may be typing errors.
    pub(super) fn names(self) -> Vec<&'static str> {
        if self == Self::OperationParameter {
            return NOT_FOR_AGENTS.to_vec();
        }
        let mut names: Vec<_> = self.options().iter().flat_map(OptionSpec::names).collect();
        if self == Self::Cluster {
            names.extend(DESCRIPTIVE_OPTIONS.iter().map(|option| option.name));
            names.push(LAST_REFRESH);
        }
        names
    }

    /// Where an option belongs that is not read here, if its name is unmistakable.
    pub(super) fn owner_of(self, name: &str) -> Option<&'static str> {
        if self == Self::Resource && Self::DeviceParameter.option(name).is_some() {
            return Some("set it as a parameter of a fence device, not as a meta attribute");
        }
        let is_typical = name.contains('-') || name == "timeout";
        if !is_typical {
            return None;
        }
        let is_of = |place: Self| self != place && place.option(name).is_some();
        match self {
            Self::Node | Self::Alert => None,
            Self::OperationParameter if NOT_FOR_AGENTS.contains(&name) => {
                Some("set it as an attribute of the operation, not as a parameter for its agent")
            }
            Self::OperationParameter => None,
            Self::Parameter | Self::DeviceParameter if is_of(Self::Resource) => {
                Some("set it as a meta attribute, not as a parameter for the agent")
            }
            Self::Parameter | Self::DeviceParameter => None,
            _ if is_of(Self::Resource) => {
                Some("it is an option of resources, or a default in rsc_defaults")
            }
            _ if is_of(Self::Operation) => {
                Some("it is an option of operations, or a default in op_defaults")
            }
            _ if is_of(Self::Cluster) => Some("it is an option of the cluster"),
            _ => None,
        }
    }
}
