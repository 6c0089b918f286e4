//! Lists and changes the parameters of a resource.

mod change;

use lockstep_base::exit::Exit;
use lockstep_engine::config::{Attributes, Evaluation};
use lockstep_engine::parse::Document;
use lockstep_model::edit::nvpairs::Search;

use super::super::answer::Answer;
use super::super::pairs::name_and_value;
use super::super::store::Store;
use super::{Failure, Outcome, find, lists, read, resolved};
use crate::cli::shared::live::Live;
use change::{Change, Verb};

#[derive(Debug, clap::Args)]
#[group(skip)]
pub(super) struct Args {
    /// Its configuration
    #[arg(short = 'q', long, short_alias = 'w', alias = "query-xml-raw")]
    query_xml: bool,
    /// Print a parameter
    #[arg(short, long, value_name = "NAME")]
    get_parameter: Option<String>,
    /// Set a parameter, with -v
    #[arg(short = 'p', long, value_name = "NAME")]
    set_parameter: Option<String>,
    /// Delete a parameter
    #[arg(short, long, value_name = "NAME")]
    delete_parameter: Option<String>,
    /// What to set it to
    #[arg(short = 'v', long, value_name = "VALUE")]
    parameter_value: Option<String>,
    /// A meta attribute instead of a parameter
    #[arg(short, long)]
    meta: bool,
    /// An attribute of what it needs instead of a parameter
    #[arg(short = 'z', long)]
    utilization: bool,
    /// An attribute of its element instead of a parameter
    #[arg(long)]
    element: bool,
    /// The set of the parameter
    #[arg(short = 's', long, value_name = "ID", hide = true)]
    set_name: Option<String>,
    /// The id of the parameter
    #[arg(short = 'i', long, value_name = "ID", hide = true)]
    nvpair: Option<String>,
    /// Remove the resource from the configuration, with -t
    #[arg(short = 'D', long)]
    delete: bool,
    /// Its element: primitive, group, …
    #[arg(short = 't', long, value_name = "ELEMENT")]
    resource_type: Option<String>,
}

pub(super) fn run(all: &super::Args, answer: &mut Answer) -> Option<Outcome> {
    let arguments = &all.parameters;
    if let Some(name) = &arguments.set_parameter {
        Some(set(all, name, answer))
    } else if let Some(name) = &arguments.delete_parameter {
        Some(delete(all, name, answer))
    } else if let Some(name) = &arguments.get_parameter {
        Some(get(all, name, answer))
    } else if arguments.query_xml {
        Some(query(all, answer))
    } else if arguments.delete {
        Some(remove(all))
    } else {
        None
    }
}

impl Args {
    /// The kind of the sets.
    fn sets(&self) -> &'static str {
        match (self.meta, self.utilization) {
            (true, _) => "meta_attributes",
            (_, true) => "utilization",
            _ => "instance_attributes",
        }
    }

    fn wanted<'a>(&'a self, name: &'a str) -> Search<'a> {
        let (set, id) = (self.set_name.as_deref(), self.nvpair.as_deref());
        Search { sets: Some(self.sets()), set, id, name: Some(name) }
    }
}

fn set(all: &super::Args, name: &str, answer: &mut Answer) -> Outcome {
    let (arguments, id) = (&all.parameters, all.id()?);
    let Some(value) = &arguments.parameter_value else {
        let message = "Must supply -v/--parameter-value with -p/--set-parameter";
        return Err(Failure::new(Exit::Usage, message));
    };
    if arguments.element {
        all.place.store()?.change(|cib| {
            let of = find(cib, id)?;
            cib.set_attr(of, name, value);
            Ok(())
        })?;
        return say(all, &format!("Set attribute: name={name} value={value}\n"), answer);
    }
    let done = all.place.store()?.change(|cib| {
        let of = find(cib, id)?;
        let mut change = Change::new(all, arguments.wanted(name), Verb::Update);
        change.set(cib, of, value)?;
        Ok(change)
    })?;
    let Change { text, settings, .. } = done.result;
    answer.tell(if all.quiet { "" } else { &text }, |answer| {
        answer.within("resource-settings", &[], |answer| {
            for setting in &settings {
                setting.write(answer);
            }
        });
    })
}

fn delete(all: &super::Args, name: &str, answer: &mut Answer) -> Outcome {
    let (arguments, id) = (&all.parameters, all.id()?);
    let done = all.place.store()?.change(|cib| {
        let of = find(cib, id)?;
        if arguments.element {
            if let Some(name) = cib.find_name(name) {
                cib.remove_attr(of, name);
            }
            return Ok(format!("Deleted attribute: {name}\n"));
        }
        let mut change = Change::new(all, arguments.wanted(name), Verb::Delete);
        change.delete(cib, of)?;
        Ok(change.text)
    })?;
    say(all, &done.result, answer)
}

fn say(all: &super::Args, text: &str, answer: &mut Answer) -> Outcome {
    answer.say(if all.quiet { "" } else { text })
}

fn get(all: &super::Args, name: &str, answer: &mut Answer) -> Outcome {
    let (arguments, id) = (&all.parameters, all.id()?);
    let cib = all.place.store()?.cib()?;
    let resource = find(&cib, id)?;
    let value = match arguments.element {
        true => cib.attr(resource, name).map(str::to_owned),
        false if arguments.utilization => {
            let found = change::own_pairs(&cib, resource, arguments.wanted(name));
            found.first().map(|pair| name_and_value(&cib, *pair).1)
        }
        false => in_force(&cib, id, name, arguments.meta)?,
    };
    match value {
        Some(value) => answer.names(
            &format!("{value}\n"),
            "Attributes",
            Some(name),
            [value.as_str()].into_iter(),
        ),
        // No error, for Pacemaker: crmsh takes it for "there is none".
        None => answer.complain(format!("Attribute '{name}' not found for '{id}'")),
    }
}

/// A value as it counts now: by rules, and with what templates, defaults and the clone around it
/// say.
fn in_force(cib: &Document, id: &str, name: &str, meta: bool) -> Result<Option<String>, Failure> {
    let now = Live::now();
    let cluster = read(cib, now)?;
    let resource = resolved(&cluster, id)?;
    let value = if meta {
        resource.meta_text.get(name).map(ToString::to_string)
    } else {
        let nowhere: Option<&Attributes> = None;
        let told = resource.parameters_on(&mut Evaluation::new(cib, now), nowhere);
        told.get(name).map(ToString::to_string)
    };
    Ok(value)
}

/// An instance attribute as it counts now.
pub(in crate::cli::tools) fn parameter(
    cib: &Document,
    id: &str,
    name: &str,
) -> Result<Option<String>, Failure> {
    find(cib, id)?;
    in_force(cib, id, name, false)
}

/// Sets an instance attribute, or removes it.
pub(in crate::cli::tools) fn set_parameter(
    store: &Store,
    id: &str,
    name: &str,
    value: Option<&str>,
) -> Outcome {
    let wanted =
        Search { sets: Some("instance_attributes"), name: Some(name), ..Search::default() };
    let changed = store.change(|cib| {
        let of = find(cib, id)?;
        let found = change::own_pairs(cib, of, wanted).first().copied();
        match (value, found) {
            (Some(value), _) => {
                let new_set = format!("{id}-instance_attributes");
                wanted.set(cib, of, found, value, &new_set);
            }
            (None, Some(pair)) => cib.remove(pair),
            (None, None) => {}
        }
        Ok(())
    });
    changed.map(drop)
}

fn query(all: &super::Args, answer: &mut Answer) -> Outcome {
    let (cib, id) = (all.place.store()?.cib()?, all.id()?);
    let resource = find(&cib, id)?;
    let mut xml = String::new();
    cib.write_xml(resource, &mut xml);
    let shown = lists::cib(all)?;
    if answer.is_xml() {
        let listed = lists::elements(&shown, lists::shown(all, id))?;
        answer.within("resource_config", &[], |answer| {
            // Without the list around it.
            let inside = listed.lines().skip(1);
            let inside: Vec<&str> = inside.filter(|line| *line != "</resources>").collect();
            answer.lines(&inside.join("\n"));
            answer.quoted("xml", &[], &xml);
        });
        return Ok(());
    }
    answer.say(&format!("{}Resource XML:\n{xml}", lists::state(all, &shown, id)?))
}

fn remove(all: &super::Args) -> Outcome {
    let id = all.id()?;
    let Some(element) = &all.parameters.resource_type else {
        let message = "You need to specify a resource type with -t";
        return Err(Failure::new(Exit::Usage, message));
    };
    let removed = all.place.store()?.change(|cib| {
        let resource = find(cib, id)?;
        if cib.name(resource) != element {
            return Err(super::no_such());
        }
        cib.remove(resource);
        Ok(())
    });
    removed.map(drop)
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    #[test]
    fn a_value_is_what_counts_wherever_it_is_written() {
        let cib = r#"<cib><configuration><crm_config/><nodes/><resources>
            <template id="t" class="ocf" provider="heartbeat" type="x">
              <instance_attributes id="ti"><nvpair id="ti1" name="port" value="5432"/></instance_attributes>
            </template>
            <clone id="db-clone"><meta_attributes id="m"><nvpair id="m1" name="notify" value="true"/></meta_attributes>
              <primitive id="db" template="t"/></clone>
            </resources><constraints/><rsc_defaults><meta_attributes id="d"><nvpair id="d1" name="priority" value="7"/>
            </meta_attributes></rsc_defaults></configuration><status/></cib>"#;
        let cib = Document::parse(cib.as_bytes(), &Limits::default()).unwrap();
        let told = |id, name, meta| in_force(&cib, id, name, meta).unwrap();
        // As databases' agents ask from inside of a clone.
        assert_eq!(told("db", "notify", true).as_deref(), Some("true"));
        assert_eq!(told("db:0", "notify", true).as_deref(), Some("true"));
        assert_eq!(told("db-clone", "notify", true).as_deref(), Some("true"));
        assert_eq!(told("db", "priority", true).as_deref(), Some("7"));
        assert_eq!(told("db", "port", false).as_deref(), Some("5432"));
        assert_eq!(told("db", "host", false), None);
    }
}
