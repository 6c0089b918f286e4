//! Reads sets of name/value pairs.
//!
//! Cluster options, meta-attributes, instance attributes and utilization are all configured as
//! blocks of `nvpair` elements, each with a score and an optional rule. [`NvSets`] is a list of
//! such blocks in order of precedence, read once. An [`Evaluation`] applies it to the current
//! facts.
//!
//! [`Evaluation`]: crate::plan::config::Evaluation

use crate::base::time::Earliest;
use crate::base::value::Score;
use crate::cib::parse::{Document, ElementId, Name, Scope, names};
use crate::cib::rule::{Facts, Fault, Rule};
#[cfg(test)]
mod tests;

/// The id of the block of cluster options that takes precedence over all others.
pub const BOOTSTRAP_OPTIONS: &str = "cib-bootstrap-options";

/// The value that resets an option to its default.
pub const DEFAULT: &str = "#default";

/// Blocks of name/value pairs in order of precedence.
#[derive(Clone, Debug, Default)]
pub struct NvSets {
    blocks: Vec<Block>,
    /// Blocks with an invalid score, which counts as 0. Only filled if there are several blocks.
    without_valid_score: Vec<ElementId>,
    /// References to blocks that do not exist in the scope.
    dangling: Vec<ElementId>,
    /// Whether any block is malformed.
    faulty: bool,
}

#[derive(Clone, Debug)]
struct Block {
    /// The rule; a malformed one never holds.
    rule: Option<Result<Rule, Fault>>,
    /// `nvpair` elements with both a name and a value, references resolved.
    pairs: Vec<ElementId>,
}

impl NvSets {
    /// Reads the blocks with an element name below one or several parents.
    ///
    /// Blocks with a higher score come first. Of blocks with equal scores, the last in the document
    /// comes first. The block with the id `first` comes before all others. References to missing
    /// blocks are skipped.
    pub fn read<'i>(
        document: &Document,
        scope: impl Into<Scope<'i>>,
        parents: impl IntoIterator<Item = ElementId>,
        name: Name,
        first: Option<&str>,
    ) -> Self {
        let scope = scope.into();
        let parents = parents.into_iter();
        let children = parents.flat_map(|parent| document.children_by(parent, name));
        let mut dangling = Vec::new();
        let mut elements: Vec<(bool, Score, ElementId)> = children
            .filter_map(|child| {
                let block = scope.resolve(document, child);
                dangling.extend(block.is_none().then_some(child));
                block
            })
            .map(|block| {
                let is_first = first.is_some() && document.id(block) == first;
                let score = Score::parse_or(document.attr_by(block, names::SCORE), Score::ZERO);
                (is_first, score, block)
            })
            .collect();
        let without_valid_score = if elements.len() > 1 {
            let invalid = |block: &ElementId| {
                let score = document.attr_by(*block, names::SCORE);
                score.is_some_and(|score| Score::parse(score).is_none())
            };
            let blocks = elements.iter().map(|element| element.2);
            blocks.filter(invalid).collect()
        } else {
            Vec::new()
        };
        elements.reverse();
        elements.sort_by_key(|&(is_first, score, _)| std::cmp::Reverse((is_first, score)));
        let blocks = elements.iter().map(|&(_, _, block)| Block::read(document, scope, block));
        let mut sets =
            Self { blocks: blocks.collect(), without_valid_score, dangling, faulty: false };
        sets.faulty = !sets.without_valid_score.is_empty()
            || !sets.dangling.is_empty()
            || !sets.faults().is_empty();
        sets
    }

    /// Whether any block is malformed.
    pub fn has_faults(&self) -> bool {
        self.faulty
    }

    /// Blocks whose score is invalid and counts as 0, in document order.
    pub fn without_valid_score(&self) -> &[ElementId] {
        &self.without_valid_score
    }

    /// References (`id-ref`) to blocks that do not exist, in document order.
    pub fn dangling(&self) -> &[ElementId] {
        &self.dangling
    }

    /// The first pair with this name and value. The value is compared without case.
    pub fn pair(&self, document: &Document, name: &str, value: &str) -> Option<ElementId> {
        let pairs = self.blocks.iter().flat_map(|block| &block.pairs);
        pairs.copied().find(|&pair| {
            let text = |name| document.attr_by(pair, name);
            text(names::NAME) == Some(name)
                && text(names::VALUE).is_some_and(|text| text.eq_ignore_ascii_case(value))
        })
    }

    /// All pairs in order of precedence, each with whether its block has a rule.
    pub(crate) fn pairs(&self) -> impl Iterator<Item = (ElementId, bool)> {
        let blocks = self.blocks.iter();
        blocks.flat_map(|block| block.pairs.iter().map(|&pair| (pair, block.rule.is_some())))
    }

    /// Whether there are no blocks.
    pub fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// Whether any block has a rule.
    pub fn has_rules(&self) -> bool {
        self.blocks.iter().any(|block| block.rule.is_some())
    }

    /// Whether the values can differ between nodes.
    pub fn depends_on_node(&self) -> bool {
        let mut rules = self.blocks.iter().filter_map(|block| block.rule.as_ref()?.as_ref().ok());
        rules.any(Rule::depends_on_node)
    }

    /// The faults in the blocks' rules.
    pub fn faults(&self) -> Vec<&Fault> {
        let rules = self.blocks.iter().filter_map(|block| block.rule.as_ref());
        rules
            .flat_map(|rule| match rule {
                Ok(rule) => rule.faults(),
                Err(fault) => vec![fault],
            })
            .collect()
    }

    /// Visits every name and value of the blocks whose rules hold, in order of precedence. `change`
    /// records when a rule's result will next change by itself.
    pub fn for_each<'d>(
        &self,
        document: &'d Document,
        facts: &Facts<'_>,
        change: &mut Earliest,
        mut visit: impl FnMut(&'d str, &'d str),
    ) {
        for block in &self.blocks {
            let holds = match &block.rule {
                None => true,
                Some(Ok(rule)) => rule.holds(facts, change),
                Some(Err(_)) => false,
            };
            if !holds {
                continue;
            }
            for &pair in &block.pairs {
                let text = |name| document.attr_by(pair, name);
                if let (Some(name), Some(value)) = (text(names::NAME), text(names::VALUE)) {
                    visit(name, value);
                }
            }
        }
    }
}

impl Block {
    fn read(document: &Document, scope: Scope<'_>, element: ElementId) -> Self {
        let rule = document.child_by(element, names::RULE);
        // Before Pacemaker 1.0, pairs were children of an `attributes` element.
        let first = document.first_child(element);
        let holder = first.filter(|&first| document.name(first) == "attributes").unwrap_or(element);
        let pairs = document.children_by(holder, names::NVPAIR);
        Self {
            rule: rule.map(|rule| Rule::read(document, scope, rule)),
            pairs: pairs.filter_map(|pair| scope.ids.resolve(document, pair)).collect(),
        }
    }
}
