//! Follows an expression through a document.

use super::functions;
use super::read::{Axis, Expression, Operator, Start, Step, Test};
use super::value::{Node, Value, number};
use super::{Document, ElementId, XPathError};

/// Upper bound on nodes that are visited for one expression.
const MAX_VISITS: usize = 20_000_000;

/// The node that is being looked at, and its place among those that the step found.
#[derive(Clone, Copy)]
pub(super) struct Context {
    pub(super) node: Node,
    pub(super) position: usize,
    pub(super) size: usize,
}

pub(super) struct Evaluator<'d> {
    pub(super) document: &'d Document,
    /// Place of each element in the document, by its number. Numbers alone are not in order after an edit.
    order: Vec<u32>,
    visits: usize,
}

impl<'d> Evaluator<'d> {
    pub(super) fn new(document: &'d Document) -> Self {
        let mut order = vec![0; document.element_count()];
        for (place, node) in (1..).zip(document.subtree_nodes(document.root())) {
            order[node.index()] = place;
        }
        Self { document, order, visits: 0 }
    }

    pub(super) fn evaluate(&mut self, expression: &Expression) -> Result<Value, XPathError> {
        self.value(expression, Context { node: Node::Document, position: 1, size: 1 })
    }

    pub(super) fn value(
        &mut self,
        expression: &Expression,
        here: Context,
    ) -> Result<Value, XPathError> {
        Ok(match expression {
            Expression::Text(text) => Value::Text(text.clone()),
            Expression::Number(number) => Value::Number(*number),
            Expression::Negative(operand) => {
                Value::Number(-self.value(operand, here)?.number(self.document))
            }
            Expression::Call(name, arguments) => functions::call(self, name, arguments, here)?,
            Expression::Path { start, steps } => {
                let mut found = match start {
                    Start::Document => vec![Node::Document],
                    Start::Here => vec![here.node],
                    Start::Expression(expression, filters) => {
                        let mut found = self.nodes(expression, here)?;
                        for filter in filters {
                            found = self.filter(found, filter)?;
                        }
                        found
                    }
                };
                for step in steps {
                    found = self.step(&found, step)?;
                }
                Value::Nodes(found)
            }
            Expression::Both(operator, left, right) => self.both(*operator, left, right, here)?,
        })
    }

    /// The value of an expression that has to lead to nodes.
    pub(super) fn nodes(
        &mut self,
        expression: &Expression,
        here: Context,
    ) -> Result<Vec<Node>, XPathError> {
        match self.value(expression, here)? {
            Value::Nodes(nodes) => Ok(nodes),
            other => {
                let text = other.text(self.document);
                Err(XPathError::Invalid(format!("'{text}' is a value, not a path to elements")))
            }
        }
    }

    fn both(
        &mut self,
        operator: Operator,
        left: &Expression,
        right: &Expression,
        here: Context,
    ) -> Result<Value, XPathError> {
        if operator == Operator::Union {
            let mut all = self.nodes(left, here)?;
            all.extend(self.nodes(right, here)?);
            return Ok(Value::Nodes(self.in_order(all)));
        }
        let left = self.value(left, here)?;
        match operator {
            Operator::Or if left.boolean() => return Ok(Value::Boolean(true)),
            Operator::And if !left.boolean() => return Ok(Value::Boolean(false)),
            _ => {}
        }
        let right = self.value(right, here)?;
        let numbers = |combine: fn(f64, f64) -> f64| {
            Value::Number(combine(left.number(self.document), right.number(self.document)))
        };
        Ok(match operator {
            Operator::Or | Operator::And => Value::Boolean(right.boolean()),
            Operator::Plus => numbers(|a, b| a + b),
            Operator::Minus => numbers(|a, b| a - b),
            Operator::Times => numbers(|a, b| a * b),
            Operator::Divided => numbers(|a, b| a / b),
            Operator::Modulo => numbers(|a, b| a % b),
            _ => Value::Boolean(self.compare(operator, &left, &right)?),
        })
    }

    /// Compares two values. Nodes are compared one by one, and one that fits is enough.
    fn compare(
        &mut self,
        operator: Operator,
        left: &Value,
        right: &Value,
    ) -> Result<bool, XPathError> {
        let document = self.document;
        let texts = |nodes: &[Node]| -> Vec<&'d str> {
            nodes.iter().map(|node| node.text(document)).collect()
        };
        Ok(match (left, right) {
            (Value::Nodes(left), Value::Nodes(right)) => {
                self.visit(left.len().saturating_mul(right.len()))?;
                let right = texts(right);
                texts(left).into_iter().any(|left| {
                    right.iter().any(|right| match operator {
                        Operator::Equal => left == *right,
                        Operator::Unequal => left != *right,
                        _ => compare_numbers(operator, number(left), number(right)),
                    })
                })
            }
            (Value::Nodes(nodes), other) if !matches!(other, Value::Boolean(_)) => {
                let mut texts = texts(nodes).into_iter();
                texts.any(|text| self.compare_text(operator, text, other, false))
            }
            (other, Value::Nodes(nodes)) if !matches!(other, Value::Boolean(_)) => {
                let mut texts = texts(nodes).into_iter();
                texts.any(|text| self.compare_text(operator, text, other, true))
            }
            _ => self.compare_plain(operator, left, right),
        })
    }

    /// Compares the text of a node with a value, which may stand before it.
    fn compare_text(&self, operator: Operator, text: &str, other: &Value, swapped: bool) -> bool {
        let text = Value::Text(text.to_owned());
        if swapped {
            self.compare_plain(operator, other, &text)
        } else {
            self.compare_plain(operator, &text, other)
        }
    }

    fn compare_plain(&self, operator: Operator, left: &Value, right: &Value) -> bool {
        let is_equality = matches!(operator, Operator::Equal | Operator::Unequal);
        let equal = match (left, right) {
            _ if !is_equality => None,
            (Value::Boolean(_), _) | (_, Value::Boolean(_)) => {
                Some(left.boolean() == right.boolean())
            }
            (Value::Number(_), _) | (_, Value::Number(_)) => None,
            _ => Some(left.text(self.document) == right.text(self.document)),
        };
        match equal {
            Some(equal) => equal == (operator == Operator::Equal),
            None => {
                let numbers = (left.number(self.document), right.number(self.document));
                compare_numbers(operator, numbers.0, numbers.1)
            }
        }
    }

    fn visit(&mut self, count: usize) -> Result<(), XPathError> {
        self.visits = self.visits.saturating_add(count);
        if self.visits > MAX_VISITS { Err(XPathError::TooMuchWork) } else { Ok(()) }
    }

    /// Counts a walk through the whole document.
    pub(super) fn visit_all(&mut self) -> Result<(), XPathError> {
        self.visit(self.order.len())
    }

    /// The nodes to which a step leads from some others.
    fn step(&mut self, from: &[Node], step: &Step) -> Result<Vec<Node>, XPathError> {
        let mut all = Vec::new();
        for &node in from {
            if matches!(step.axis, Axis::Following | Axis::Preceding) {
                self.visit_all()?;
            }
            let mut found = self.along(node, step.axis);
            self.visit(found.len() + 1)?;
            let is_attribute = step.axis == Axis::Attribute;
            found.retain(|node| self.passes(*node, &step.test, is_attribute));
            for filter in &step.filters {
                found = self.filter(found, filter)?;
            }
            all.extend(found);
        }
        Ok(self.in_order(all))
    }

    fn passes(&self, node: Node, test: &Test, is_attribute: bool) -> bool {
        let is_kind = match node {
            Node::Attribute(..) => is_attribute,
            Node::Element(_) => !is_attribute,
            Node::Document | Node::Comment(_) => false,
        };
        match test {
            Test::Any => is_kind,
            Test::Named(name) => is_kind && node.name(self.document) == name,
            Test::Node => true,
            Test::Comment => matches!(node, Node::Comment(_)),
            Test::Nothing => false,
        }
    }

    fn filter(&mut self, found: Vec<Node>, filter: &Expression) -> Result<Vec<Node>, XPathError> {
        let size = found.len();
        self.visit(size)?;
        let mut kept = Vec::new();
        for (position, node) in (1..).zip(found) {
            let value = self.value(filter, Context { node, position, size })?;
            let passes = match value {
                // Positions are far below 2^52.
                Value::Number(number) => number == position as f64,
                other => other.boolean(),
            };
            if passes {
                kept.push(node);
            }
        }
        Ok(kept)
    }

    fn node(&self, e: ElementId) -> Node {
        if self.document.is_comment(e) { Node::Comment(e) } else { Node::Element(e) }
    }

    /// The nodes along an axis, the nearest first.
    fn along(&self, node: Node, axis: Axis) -> Vec<Node> {
        let document = self.document;
        let own = match node {
            Node::Element(e) | Node::Comment(e) => Some(e),
            Node::Document | Node::Attribute(..) => None,
        };
        let parent = |node: Node| match node {
            Node::Document => None,
            Node::Attribute(e, _) => Some(Node::Element(e)),
            Node::Element(e) | Node::Comment(e) => {
                Some(document.parent(e).map_or(Node::Document, Node::Element))
            }
        };
        let below = |node: Node| -> Vec<Node> {
            let (top, itself) = match node {
                Node::Document => (document.root(), 0),
                Node::Element(e) => (e, 1),
                Node::Comment(_) | Node::Attribute(..) => return Vec::new(),
            };
            document.subtree_nodes(top).skip(itself).map(|e| self.node(e)).collect()
        };
        let siblings = |follow: bool| -> Vec<Node> {
            let Some((own, above)) = own.and_then(|own| Some((own, document.parent(own)?))) else {
                return Vec::new();
            };
            let all = document.nodes(above);
            if follow {
                all.skip_while(|e| *e != own).skip(1).map(|e| self.node(e)).collect()
            } else {
                let before = all.take_while(|e| *e != own).map(|e| self.node(e));
                let mut before: Vec<_> = before.collect();
                before.reverse();
                before
            }
        };
        let place = |e: ElementId| self.order[e.index()];
        match axis {
            Axis::Itself => vec![node],
            Axis::Parent => parent(node).into_iter().collect(),
            Axis::Ancestor => std::iter::successors(parent(node), |node| parent(*node)).collect(),
            Axis::AncestorOrSelf => {
                std::iter::successors(Some(node), |node| parent(*node)).collect()
            }
            Axis::Attribute => match node {
                Node::Element(e) => {
                    document.attrs_by(e).map(|(name, _)| Node::Attribute(e, name)).collect()
                }
                _ => Vec::new(),
            },
            Axis::Child => match node {
                Node::Document => vec![Node::Element(document.root())],
                Node::Element(e) => document.nodes(e).map(|e| self.node(e)).collect(),
                Node::Comment(_) | Node::Attribute(..) => Vec::new(),
            },
            Axis::Descendant => below(node),
            Axis::DescendantOrSelf => [vec![node], below(node)].concat(),
            Axis::FollowingSibling => siblings(true),
            Axis::PrecedingSibling => siblings(false),
            Axis::Following => {
                let Some(from) = node.element().or(own) else {
                    return Vec::new();
                };
                let inside = own.and_then(|own| document.subtree_nodes(own).last());
                let last = place(inside.unwrap_or(from));
                let all = document.subtree_nodes(document.root());
                all.filter(|e| place(*e) > last).map(|e| self.node(e)).collect()
            }
            Axis::Preceding => {
                let Some(from) = node.element().or(own) else {
                    return Vec::new();
                };
                let above: Vec<_> =
                    std::iter::successors(Some(from), |e| document.parent(*e)).collect();
                let all = document.subtree_nodes(document.root());
                let before = all.take_while(|e| place(*e) < place(from));
                let mut before: Vec<_> =
                    before.filter(|e| !above.contains(e)).map(|e| self.node(e)).collect();
                before.reverse();
                before
            }
        }
    }

    /// Each node once, in document order. Attributes follow their element.
    fn in_order(&self, mut nodes: Vec<Node>) -> Vec<Node> {
        let place = |node: &Node| match *node {
            Node::Document => (0, 0),
            Node::Element(e) | Node::Comment(e) => (self.order[e.index()], 0),
            Node::Attribute(e, name) => {
                let mut all = self.document.attrs_by(e);
                let at = all.position(|(one, _)| one == name);
                (self.order[e.index()], at.map_or(0, |at| at + 1))
            }
        };
        if !nodes.is_sorted_by_key(place) {
            nodes.sort_by_cached_key(place);
        }
        nodes.dedup();
        nodes
    }
}

fn compare_numbers(operator: Operator, left: f64, right: f64) -> bool {
    match operator {
        Operator::Equal => left == right,
        Operator::Unequal => left != right,
        Operator::Less => left < right,
        Operator::LessOrEqual => left <= right,
        Operator::Greater => left > right,
        _ => left >= right,
    }
}
