//! Parses an expression.

use super::XPathError;

/// Longer expressions are refused, in bytes.
pub(super) const MAX_LENGTH: usize = 4096;
/// Expressions are not nested deeper.
const MAX_DEPTH: usize = 32;

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Expression {
    Text(String),
    Number(f64),
    Negative(Box<Expression>),
    Both(Operator, Box<Expression>, Box<Expression>),
    Call(String, Vec<Expression>),
    Path { start: Start, steps: Vec<Step> },
}

/// Operators, those that bind least first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operator {
    Or,
    And,
    Equal,
    Unequal,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Plus,
    Minus,
    Times,
    Divided,
    Modulo,
    Union,
}

/// Where a path begins.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Start {
    /// The whole document.
    Document,
    /// The node that is being looked at.
    Here,
    /// The nodes of an expression that pass the filters.
    Expression(Box<Expression>, Vec<Expression>),
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Step {
    pub(super) axis: Axis,
    pub(super) test: Test,
    pub(super) filters: Vec<Expression>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Axis {
    Ancestor,
    AncestorOrSelf,
    Attribute,
    Child,
    Descendant,
    DescendantOrSelf,
    Following,
    FollowingSibling,
    Parent,
    Preceding,
    PrecedingSibling,
    Itself,
}

/// The nodes that a step accepts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Test {
    /// Any element, or any attribute on that axis.
    Any,
    Named(String),
    /// `node()`
    Node,
    /// `comment()`
    Comment,
    /// `text()` and `processing-instruction()`: a CIB has none.
    Nothing,
}

/// `//` stands for this step.
const ANYWHERE: Step = Step { axis: Axis::DescendantOrSelf, test: Test::Node, filters: Vec::new() };

/// Binary operators by precedence, the weakest first.
const LEVELS: [&[(&str, Operator)]; 7] = [
    &[("or", Operator::Or)],
    &[("and", Operator::And)],
    &[("=", Operator::Equal), ("!=", Operator::Unequal)],
    &[
        ("<=", Operator::LessOrEqual),
        ("<", Operator::Less),
        (">=", Operator::GreaterOrEqual),
        (">", Operator::Greater),
    ],
    &[("+", Operator::Plus), ("-", Operator::Minus)],
    &[("*", Operator::Times), ("div", Operator::Divided), ("mod", Operator::Modulo)],
    &[("|", Operator::Union)],
];
/// The level above which a minus sign may stand.
const UNARY: usize = LEVELS.len() - 1;

pub(super) fn read(text: &str) -> Result<Expression, XPathError> {
    if text.len() > MAX_LENGTH {
        return Err(XPathError::Syntax { at: MAX_LENGTH, wanted: "the end" });
    }
    let mut reader = Reader { text, at: 0, depth: 0 };
    let expression = reader.expression()?;
    if reader.rest().is_empty() { Ok(expression) } else { Err(reader.wanted("the end")) }
}

struct Reader<'t> {
    text: &'t str,
    at: usize,
    depth: usize,
}

impl<'t> Reader<'t> {
    /// The text that is left, without blanks before it.
    fn rest(&mut self) -> &'t str {
        let rest = &self.text[self.at..];
        let trimmed = rest.trim_start_matches([' ', '\t', '\r', '\n']);
        self.at += rest.len() - trimmed.len();
        trimmed
    }

    fn wanted(&self, wanted: &'static str) -> XPathError {
        XPathError::Syntax { at: self.at, wanted }
    }

    fn eat(&mut self, token: &str) -> bool {
        let rest = self.rest();
        // A word ends where no letter follows.
        let is_word = token.starts_with(|c: char| c.is_ascii_alphabetic());
        let after = rest.strip_prefix(token);
        let found = after.is_some_and(|after| !(is_word && after.starts_with(is_name)));
        if found {
            self.at += token.len();
        }
        found
    }

    fn need(&mut self, token: &'static str) -> Result<(), XPathError> {
        if self.eat(token) { Ok(()) } else { Err(self.wanted(token)) }
    }

    fn expression(&mut self) -> Result<Expression, XPathError> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(self.wanted("less nesting"));
        }
        let expression = self.level(0)?;
        self.depth -= 1;
        Ok(expression)
    }

    /// Operands that are joined by the operators of a level.
    fn level(&mut self, level: usize) -> Result<Expression, XPathError> {
        let Some(operators) = LEVELS.get(level) else {
            return self.path();
        };
        if level == UNARY && self.eat("-") {
            let mut negative = true;
            while self.eat("-") {
                negative = !negative;
            }
            let operand = Box::new(self.level(level)?);
            let zero = Expression::Negative(operand);
            return Ok(if negative { zero } else { Expression::Negative(Box::new(zero)) });
        }
        let mut left = self.level(level + 1)?;
        while let Some(operator) = self.operator(operators) {
            let right = self.level(level + 1)?;
            left = Expression::Both(operator, Box::new(left), Box::new(right));
        }
        Ok(left)
    }

    fn operator(&mut self, operators: &[(&str, Operator)]) -> Option<Operator> {
        let found = operators.iter().find(|(token, _)| self.eat(token));
        found.map(|(_, operator)| *operator)
    }

    fn path(&mut self) -> Result<Expression, XPathError> {
        let rest = self.rest();
        let mut steps = Vec::new();
        let start = if rest.starts_with('/') {
            if self.eat("//") {
                steps.push(ANYWHERE);
            } else {
                self.eat("/");
                if !self.begins_step() {
                    return Ok(Expression::Path { start: Start::Document, steps });
                }
            }
            steps.push(self.step()?);
            Start::Document
        } else if let Some(primary) = self.primary()? {
            let filters = self.filters()?;
            if filters.is_empty() && !self.rest().starts_with('/') {
                return Ok(primary);
            }
            Start::Expression(Box::new(primary), filters)
        } else {
            steps.push(self.step()?);
            Start::Here
        };
        loop {
            if self.eat("//") {
                steps.push(ANYWHERE);
            } else if !self.eat("/") {
                break;
            }
            steps.push(self.step()?);
        }
        Ok(Expression::Path { start, steps })
    }

    /// A text, a number, a call, or an expression in parentheses; none if a step begins here.
    fn primary(&mut self) -> Result<Option<Expression>, XPathError> {
        let rest = self.rest();
        if self.eat("(") {
            let expression = self.expression()?;
            self.need(")")?;
            return Ok(Some(expression));
        }
        if rest.starts_with(['"', '\'']) {
            return self.quoted().map(|text| Some(Expression::Text(text)));
        }
        let digits = rest.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(rest.len());
        let number = &rest[..digits];
        if number.starts_with(|c: char| c.is_ascii_digit()) || number.len() > 1 && number != ".." {
            let number = number.parse().map_err(|_| self.wanted("a number"))?;
            self.at += digits;
            return Ok(Some(Expression::Number(number)));
        }
        let name = &rest[..rest.find(|c| !is_name(c)).unwrap_or(rest.len())];
        let is_call = rest[name.len()..].trim_start().starts_with('(');
        let is_test = ["node", "comment", "text", "processing-instruction"].contains(&name);
        if name.is_empty() || !is_call || is_test || name.contains("::") {
            return Ok(None);
        }
        self.at += name.len();
        self.need("(")?;
        let mut arguments = Vec::new();
        if !self.eat(")") {
            arguments.push(self.expression()?);
            while self.eat(",") {
                arguments.push(self.expression()?);
            }
            self.need(")")?;
        }
        Ok(Some(Expression::Call(name.to_owned(), arguments)))
    }

    fn quoted(&mut self) -> Result<String, XPathError> {
        let rest = self.rest();
        let quote = rest.chars().next().unwrap_or('"');
        let Some((text, _)) = rest[1..].split_once(quote) else {
            return Err(self.wanted("a closing quote"));
        };
        self.at += text.len() + 2;
        Ok(text.to_owned())
    }

    fn begins_step(&mut self) -> bool {
        self.rest().starts_with(|c| is_name(c) || matches!(c, '*' | '@'))
    }

    fn step(&mut self) -> Result<Step, XPathError> {
        if self.eat("..") {
            return Ok(Step { axis: Axis::Parent, test: Test::Node, filters: Vec::new() });
        }
        if self.eat(".") {
            return Ok(Step { axis: Axis::Itself, test: Test::Node, filters: Vec::new() });
        }
        let axis = if self.eat("@") { Axis::Attribute } else { self.axis()? };
        let test = self.test()?;
        Ok(Step { axis, test, filters: self.filters()? })
    }

    fn axis(&mut self) -> Result<Axis, XPathError> {
        let rest = self.rest();
        let name = &rest[..rest.find(|c| !is_name(c) || c == ':').unwrap_or(rest.len())];
        if !rest[name.len()..].trim_start().starts_with("::") {
            return Ok(Axis::Child);
        }
        let axis = match name {
            "ancestor" => Axis::Ancestor,
            "ancestor-or-self" => Axis::AncestorOrSelf,
            "attribute" => Axis::Attribute,
            "child" => Axis::Child,
            "descendant" => Axis::Descendant,
            "descendant-or-self" => Axis::DescendantOrSelf,
            "following" => Axis::Following,
            "following-sibling" => Axis::FollowingSibling,
            "parent" => Axis::Parent,
            "preceding" => Axis::Preceding,
            "preceding-sibling" => Axis::PrecedingSibling,
            "self" => Axis::Itself,
            _ => return Err(self.wanted("an axis")),
        };
        self.at += name.len();
        self.need("::")?;
        Ok(axis)
    }

    fn test(&mut self) -> Result<Test, XPathError> {
        if self.eat("*") {
            return Ok(Test::Any);
        }
        let rest = self.rest();
        let name = &rest[..rest.find(|c| !is_name(c)).unwrap_or(rest.len())];
        if !name.starts_with(|c: char| c.is_alphabetic() || c == '_') {
            return Err(self.wanted("a name"));
        }
        self.at += name.len();
        if !self.eat("(") {
            return Ok(Test::Named(name.to_owned()));
        }
        let test = match name {
            "node" => Test::Node,
            "comment" => Test::Comment,
            "text" | "processing-instruction" => Test::Nothing,
            _ => return Err(self.wanted("node() or comment()")),
        };
        if name == "processing-instruction" && self.rest().starts_with(['"', '\'']) {
            self.quoted()?;
        }
        self.need(")")?;
        Ok(test)
    }

    fn filters(&mut self) -> Result<Vec<Expression>, XPathError> {
        let mut filters = Vec::new();
        while self.eat("[") {
            filters.push(self.expression()?);
            self.need("]")?;
        }
        Ok(filters)
    }
}

/// Whether a character may be part of a name.
fn is_name(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | '-' | '.' | ':')
}
