//! Random clusters in which many resources depend on a few clones.

/// A seeded generator (SplitMix64).
struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((z ^ (z >> 31)) % bound as u64) as usize
    }

    fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    fn of(&mut self, words: &[&'static str]) -> &'static str {
        words[self.below(words.len())]
    }
}

const SCORES: &[&str] =
    &["50", "50", "INFINITY", "INFINITY", "-INFINITY", "-50", "1", "600000", "-600000"];
const AGENT: &str = r#"class="ocf" provider="pacemaker" type="Dummy""#;

struct Builder {
    random: Random,
    /// One of this many choices is unusual.
    rarity: usize,
    resources: String,
    constraints: Vec<String>,
    /// The history of each node.
    histories: Vec<String>,
}

/// The CIB for a seed.
pub(super) fn make(seed: u64) -> String {
    let mut random = Random(seed);
    let nodes = [2, 3, 5, 8, 20][random.below(5)];
    let mut builder = Builder {
        rarity: [3, 8, 30][random.below(3)],
        random,
        resources: String::new(),
        constraints: Vec::new(),
        histories: vec![String::new(); nodes],
    };
    let mut ids: Vec<String> = (0..=builder.random.below(3)).map(|n| format!("c{n}")).collect();
    let clones = ids.clone();
    clones.iter().for_each(|id| builder.add_clone(id));
    let usual = builder.random.of(SCORES);
    for number in 0..builder.random.below(20) {
        let id = format!("r{number}");
        builder.add_dependent(&id);
        let clone = &clones[builder.random.below(clones.len())];
        builder.colocate(&id, clone, usual);
        ids.push(id);
    }
    let rule = builder.rule();
    let follow_rule = builder.random.one_in(3);
    for id in &ids {
        let other = &ids[builder.random.below(ids.len())];
        if other != id && (builder.is_unusual() || builder.random.one_in(8)) {
            let score = builder.random.of(SCORES);
            builder.colocate(id, other, score);
        }
        builder.locate(id, follow_rule.then_some(&rule));
    }
    builder.finish()
}

fn pairs(tag: &str, id: &str, pairs: &[(&str, &str)]) -> String {
    let pair = |(name, value): &(&str, &str)| {
        format!(r#"<nvpair id="{id}-{name}" name="{name}" value="{value}"/>"#)
    };
    format!(r#"<{tag} id="{id}-{tag}">{}</{tag}>"#, pairs.iter().map(pair).collect::<String>())
}

impl Builder {
    fn is_unusual(&mut self) -> bool {
        self.random.one_in(self.rarity)
    }

    /// One of some texts in unusual cases, and otherwise the usual one.
    fn rarely(&mut self, usual: &'static str, others: &[&'static str]) -> &'static str {
        if self.is_unusual() { self.random.of(others) } else { usual }
    }

    fn meta(&mut self, id: &str, more: &[(&'static str, &'static str)]) -> String {
        let unusual = [
            ("priority", "5"),
            ("resource-stickiness", "INFINITY"),
            ("resource-stickiness", "0"),
            ("target-role", "Stopped"),
            ("is-managed", "false"),
            ("critical", "false"),
        ];
        let mut chosen = more.to_vec();
        if self.is_unusual() {
            chosen.push(unusual[self.random.below(unusual.len())]);
        }
        pairs("meta_attributes", id, &chosen)
    }

    fn primitive(&mut self, id: &str, active_on: &[usize]) -> String {
        for &node in active_on {
            let code = if self.random.one_in(4 * self.rarity) { 1 } else { 0 };
            let key = "1:1:0:00000000-0000-0000-0000-000000000000";
            self.histories[node] += &format!(
                r#"<lrm_resource id="{id}" {AGENT}><lrm_rsc_op id="{id}_last_0" operation="start"
                call-id="1" rc-code="{code}" op-status="0" interval="0" transition-key="{key}"
                transition-magic="0:{code};{key}"/></lrm_resource>"#
            );
        }
        let needs = ["cpu", "memory"].map(|name| (name, self.random.of(&["0", "1", "2", "4"])));
        let (meta, needs) = (self.meta(id, &[]), pairs("utilization", id, &needs));
        format!(r#"<primitive id="{id}" {AGENT}>{meta}{needs}</primitive>"#)
    }

    fn primitive_or_group(&mut self, id: &str, active_on: &[usize]) -> String {
        if !self.random.one_in(5) {
            return self.primitive(id, active_on);
        }
        let members = ["a", "b"].map(|end| self.primitive(&format!("{id}{end}"), active_on));
        let colocated = self.rarely("true", &["false"]);
        let meta = self.meta(id, &[("collocated", colocated)]);
        format!(r#"<group id="{id}">{meta}{}</group>"#, members.concat())
    }

    fn add_clone(&mut self, id: &str) {
        let is_new = self.random.one_in(5);
        let mut active_on: Vec<usize> = (0..self.histories.len()).collect();
        active_on.retain(|_| !is_new && !self.is_unusual());
        let inner = self.primitive_or_group(&format!("{id}-in"), &active_on);
        let options: [&[_]; 8] = [
            &[],
            &[],
            &[],
            &[("interleave", "true")],
            &[("promotable", "true")],
            &[("clone-max", "2")],
            &[("clone-max", "7")],
            &[("globally-unique", "true"), ("clone-node-max", "2")],
        ];
        let options = options[self.random.below(options.len())];
        let meta = self.meta(id, options);
        self.resources += &format!(r#"<clone id="{id}">{meta}{inner}</clone>"#);
    }

    fn add_dependent(&mut self, id: &str) {
        let home = [self.random.below(self.histories.len())];
        let active_on = if self.random.one_in(5) { &[][..] } else { &home };
        let resource = self.primitive_or_group(id, active_on);
        self.resources += &resource;
    }

    fn colocate(&mut self, dependent: &str, primary: &str, usual: &'static str) {
        let score = self.rarely(usual, SCORES);
        let more = self.rarely(
            "",
            &[r#"node-attribute="rack""#, r#"influence="false""#, r#"with-rsc-role="Promoted""#],
        );
        let number = self.constraints.len();
        self.constraints.push(format!(
            r#"<rsc_colocation id="k{number}" rsc="{dependent}" with-rsc="{primary}"
            score="{score}" {more}/>"#
        ));
        if self.random.one_in(3) {
            let order =
                format!(r#"<rsc_order id="o{number}" first="{primary}" then="{dependent}"/>"#);
            self.constraints.push(order);
        }
    }

    /// The attributes of a rule, and those of its expression.
    fn rule(&mut self) -> [&'static str; 2] {
        let scores = [
            r#"score-attribute="pingd""#,
            r#"score="30""#,
            r#"score="-20""#,
            r#"score="-INFINITY""#,
        ];
        let tests = [
            r#"attribute="pingd" operation="defined""#,
            r#"attribute="pingd" operation="defined""#,
            r#"attribute="rack" operation="ne" value="a""#,
            r#"attribute="pingd" operation="ne" value="priority" value-source="meta""#,
        ];
        [self.random.of(&scores), self.random.of(&tests)]
    }

    fn locate(&mut self, id: &str, rule: Option<&[&'static str; 2]>) {
        if self.is_unusual() {
            let (node, score) = (self.random.below(self.histories.len()), self.random.of(SCORES));
            self.constraints.push(format!(
                r#"<rsc_location id="{id}-at" rsc="{id}" node="n{node}" score="{score}"/>"#
            ));
        }
        if let Some([score, test]) =
            if self.is_unusual() { Some(self.rule()) } else { rule.copied() }
        {
            let more = self.rarely("", &[r#"resource-discovery="never""#]);
            self.constraints.push(format!(
                r#"<rsc_location id="{id}-by" rsc="{id}" {more}><rule id="{id}-rule" {score}>
                <expression id="{id}-test" {test}/></rule></rsc_location>"#
            ));
        }
    }

    /// The configuration and the state of a node.
    fn node(&mut self, number: usize) -> (String, String) {
        let name = format!("n{number}");
        let attributes = [
            ("rack", self.random.of(&["a", "b", "c", "d", "e", "f", "g"])),
            ("pingd", self.rarely("1000", &["0", "5", "-7", "unknown"])),
            ("standby", self.rarely("false", &["true"])),
            ("master-c0-in", self.random.of(&["5", "10"])),
        ];
        let attributes = pairs("instance_attributes", &name, &attributes);
        let capacity = ["cpu", "memory"].map(|name| (name, self.random.of(&["8", "12", "99"])));
        let capacity = pairs("utilization", &name, &capacity);
        let membership = if self.is_unusual() || number == 1 && self.random.one_in(2) {
            r#"in_ccm="false" crmd="offline" join="down""#
        } else {
            r#"in_ccm="true" crmd="online" join="member""#
        };
        // These ids collide in Pacemaker's hash tables, so that each copy changes their order.
        let id = 1 + number * 31;
        let history = &self.histories[number];
        (
            format!(r#"<node id="{id}" uname="{name}">{attributes}{capacity}</node>"#),
            format!(
                r#"<node_state id="{id}" uname="{name}" {membership} expected="member">
                <lrm id="{id}"><lrm_resources>{history}</lrm_resources></lrm></node_state>"#
            ),
        )
    }

    fn finish(mut self) -> String {
        let (nodes, status): (String, String) =
            (0..self.histories.len()).map(|number| self.node(number)).unzip();
        let strategy = self.random.of(&["default", "utilization", "minimal", "balanced", "fit"]);
        let symmetric = if self.random.one_in(12) { "false" } else { "true" };
        let options = [("placement-strategy", strategy), ("symmetric-cluster", symmetric)];
        let options = pairs("cluster_property_set", "options", &options);
        let stickiness = [("resource-stickiness", self.random.of(&["0", "1", "100", "100"]))];
        let defaults = pairs("meta_attributes", "defaults", &stickiness);
        let (resources, constraints) = (self.resources, self.constraints.concat());
        format!(
            r#"<cib validate-with="pacemaker-4.0" epoch="1" num_updates="0" admin_epoch="0"
            have-quorum="1" execution-date="1700000000"><configuration>
            <crm_config>{options}</crm_config><nodes>{nodes}</nodes>
            <resources><primitive id="fencing" class="stonith" type="fence_dummy"/>{resources}
            </resources><constraints>{constraints}</constraints><rsc_defaults>{defaults}
            </rsc_defaults></configuration><status>{status}</status></cib>"#
        )
    }
}
