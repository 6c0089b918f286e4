//! Random configurations with all that released levels treat in a way of their own.

use super::logs::Dice;

const MONITOR: &str = r#"<op id="ID-m" name="monitor" interval="10s"/>"#;

const RESOURCES: [&str; 11] = [
    r#"<primitive id="ID" class="stonith" type="fence_x"/>"#,
    r#"<primitive id="ID" class="stonith" type="fence_scsi"><meta_attributes id="ID-u">
       <nvpair id="ID-p" name="provides" value="unfencing"/></meta_attributes>VERSION</primitive>"#,
    r#"<primitive id="ID" class="stonith" type="fence_sbd"/>"#,
    r#"<primitive id="ID" class="ocf" provider="p" type="Dummy">VERSION<operations>MONITOR</operations></primitive>"#,
    r#"<primitive id="ID" class="ocf" provider="p" type="Dummy">VERSION<meta_attributes id="ID-a">
       <nvpair id="ID-l" name="allow-migrate" value="true"/></meta_attributes><operations>MONITOR</operations></primitive>"#,
    r#"<primitive id="ID" class="ocf" provider="p" type="Dummy"><meta_attributes id="ID-a">
       <nvpair id="ID-t" name="failure-timeout" value="20s"/></meta_attributes><operations>MONITOR
       <op id="ID-s" name="stop" interval="0" on-fail="ON_FAIL"/></operations></primitive>"#,
    r#"<clone id="ID-c"><meta_attributes id="ID-a"><nvpair id="ID-p" name="promotable" value="true"/>
       <nvpair id="ID-n" name="notify" value="true"/><nvpair id="ID-x" name="clone-max" value="2"/></meta_attributes>
       <primitive id="ID" class="ocf" provider="p" type="Stateful">VERSION<operations>MONITOR
       <op id="ID-q" name="monitor" interval="5s" role="Promoted"/></operations></primitive></clone>"#,
    r#"<primitive id="remote" class="ocf" provider="pacemaker" type="remote"><operations>MONITOR</operations></primitive>"#,
    r#"<primitive id="ID" class="ocf" provider="p" type="Dummy"><meta_attributes id="ID-a">
       <nvpair id="ID-g" name="remote-node" value="guest"/><nvpair id="ID-l" name="allow-migrate" value="true"/>
       </meta_attributes></primitive>"#,
    r#"<bundle id="box"><podman image="i" replicas="1"/><network control-port="3121"/>
       <primitive id="ID" class="ocf" provider="p" type="Dummy"/></bundle>"#,
    r#"<primitive id="ID" class="ocf" provider="p" type="Other">VERSION</primitive>"#,
];

const OPTIONS: [(&str, &str); 5] = [
    ("fencing-watchdog-timeout", "10s"),
    ("shutdown-lock", "true"),
    ("maintenance-mode", "true"),
    ("fencing-max-attempts", "1"),
    ("fencing-enabled", "false"),
];

/// The resources and options that are switched on, as bits, and the value of a parameter.
#[derive(Clone, Copy)]
pub(super) struct Configuration {
    resources: u64,
    options: u64,
    version: u64,
}

impl Configuration {
    pub(super) fn drawn(dice: &mut Dice) -> Self {
        let rare = |dice: &mut Dice| dice.below(32) & dice.below(32) & dice.below(32);
        Self { resources: dice.below(1 << RESOURCES.len()) | 1, options: rare(dice), version: 0 }
    }

    pub(super) fn change(&mut self, dice: &mut Dice) {
        match dice.below(5) {
            0 => self.options = 1 << dice.below(2 * OPTIONS.len() as u64),
            1 | 2 => self.version += 1,
            _ => self.resources ^= 1 << dice.below(RESOURCES.len() as u64),
        }
    }

    pub(super) fn xml(self) -> String {
        let version = format!(
            r#"<instance_attributes id="ID-i"><nvpair id="ID-v" name="version" value="{}"/></instance_attributes>"#,
            self.version
        );
        let on_fail = ["fence", "ignore", "block"][self.version as usize % 3];
        let resources = chosen(&RESOURCES, self.resources).map(|(at, text)| {
            let text = text.replace("MONITOR", MONITOR).replace("VERSION", &version);
            text.replace("ON_FAIL", on_fail).replace("ID", &format!("r{at}"))
        });
        let options = chosen(&OPTIONS, self.options).map(|(_, (name, value))| {
            format!(r#"<nvpair id="{name}" name="{name}" value="{value}"/>"#)
        });
        let nodes = ["", r#"<node id="7" uname="n3"/>"#, r#"<node id="remote" uname="remote"/>"#];
        format!(
            r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">{}
            </cluster_property_set></crm_config><nodes>{}</nodes><resources>{}</resources><constraints/>
            </configuration></cib>"#,
            String::from_iter(options),
            nodes[(self.version + self.resources) as usize % nodes.len()],
            String::from_iter(resources),
        )
    }
}

fn chosen<T>(all: &[T], switches: u64) -> impl Iterator<Item = (usize, &T)> {
    all.iter().enumerate().filter(move |(at, _)| switches & 1 << at != 0)
}
