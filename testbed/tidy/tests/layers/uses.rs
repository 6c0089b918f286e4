//! Finds the modules that a source file uses from its own crate.

/// A path in a source.
pub(super) struct Use {
    pub(super) line: usize,
    /// The path from the root of the crate, as far as it is written.
    pub(super) path: Vec<String>,
}

/// All uses in the text of a module, in imports and elsewhere, except in modules within it: those
/// are tests.
pub(super) fn of(text: &str, module: &[String]) -> Vec<Use> {
    let mut reader = Reader { tokens: tokens(text), at: 0, found: Vec::new() };
    let mut before = "";
    while let Some(token) = reader.next() {
        match token {
            "mod" => reader.skip_body(),
            // `pub(in crate::a)` says who may see something.
            "(" if reader.takes("in") => while reader.next().is_some_and(|token| token != ")") {},
            // `$crate::id` and `a::super` do not begin here.
            _ if before == "$" || before == "::" => {}
            "crate" => reader.path_after(Vec::new()),
            "self" => reader.path_after(module.to_vec()),
            "super" => reader.path_after(parent(module)),
            _ => {}
        }
        before = token;
    }
    reader.found
}

/// All paths in a text that begin with one of these crates, except in modules within it.
pub(super) fn of_crates(text: &str, crates: &[&str]) -> Vec<Use> {
    let mut reader = Reader { tokens: tokens(text), at: 0, found: Vec::new() };
    while let Some(token) = reader.next() {
        if token == "mod" {
            reader.skip_body();
        } else if crates.contains(&token) {
            reader.path_after(vec![token.to_owned()]);
        }
    }
    reader.found
}

struct Reader<'t> {
    /// Names, `::` and single characters, each with its line.
    tokens: Vec<(usize, &'t str)>,
    at: usize,
    found: Vec<Use>,
}

impl<'t> Reader<'t> {
    fn peek(&self) -> Option<&'t str> {
        self.tokens.get(self.at).map(|token| token.1)
    }

    fn next(&mut self) -> Option<&'t str> {
        let token = self.peek();
        self.at += 1;
        token
    }

    fn takes(&mut self, wanted: &str) -> bool {
        let is_next = self.peek() == Some(wanted);
        self.at += usize::from(is_next);
        is_next
    }

    /// Skips `name { … }` behind `mod`.
    fn skip_body(&mut self) {
        self.next();
        let mut depth = usize::from(self.takes("{"));
        while depth > 0 {
            match self.next() {
                Some("{") => depth += 1,
                Some("}") => depth -= 1,
                Some(_) => {}
                None => return,
            }
        }
    }

    /// Reads the rest of a path that begins with `crate` or a similar word, for which `start`
    /// stands.
    fn path_after(&mut self, start: Vec<String>) {
        if self.takes("::") {
            self.path(start);
        }
    }

    /// Reads the next name of a path and what follows it, or several of them in braces.
    fn path(&mut self, mut path: Vec<String>) {
        if self.takes("{") {
            while !self.takes("}") && self.peek().is_some() {
                self.path(path.clone());
                // `as name` may stand between.
                while !matches!(self.peek(), Some("," | "}") | None) {
                    self.next();
                }
                self.takes(",");
            }
            return;
        }
        let line = self.tokens.get(self.at).map_or(0, |token| token.0);
        match self.next() {
            Some("super") => path = parent(&path),
            Some("self" | "*") | None => {}
            Some(name) => path.push(name.to_owned()),
        }
        if self.takes("::") {
            self.path(path);
        } else {
            self.found.push(Use { line, path });
        }
    }
}

fn parent(module: &[String]) -> Vec<String> {
    module[..module.len().saturating_sub(1)].to_vec()
}

/// Splits a source into names, `::` and single characters. Comments, texts and spaces are left out.
fn tokens(text: &str) -> Vec<(usize, &str)> {
    let mut tokens = Vec::new();
    let (mut rest, mut line) = (text, 1);
    while let Some(first) = rest.chars().next() {
        let is_name = |c: char| c.is_alphanumeric() || c == '_';
        let name = rest.find(|c| !is_name(c)).unwrap_or(rest.len());
        let (length, is_token) = if let Some(length) = ignored(rest) {
            (length, false)
        } else if name > 0 {
            (name, true)
        } else if rest.starts_with("::") {
            (2, true)
        } else {
            (first.len_utf8(), !first.is_whitespace())
        };
        let (token, after) = rest.split_at(length);
        if is_token {
            tokens.push((line, token));
        }
        line += token.matches('\n').count();
        rest = after;
    }
    tokens
}

/// The length of the comment or text with which a source begins, if it does.
fn ignored(source: &str) -> Option<usize> {
    let until = |from: usize, end: &str| {
        let found = source[from..].find(end);
        found.map_or(source.len(), |at| from + at + end.len())
    };
    if source.starts_with("//") {
        return Some(until(0, "\n"));
    }
    if source.starts_with("/*") {
        return Some(until(2, "*/"));
    }
    let raw = source.trim_prefix('b').strip_prefix('r');
    if let Some(raw) = raw {
        let marks = raw.len() - raw.trim_start_matches('#').len();
        if raw[marks..].starts_with('"') {
            let begin = source.len() - raw.len() + marks + 1;
            return Some(until(begin, &format!("\"{}", "#".repeat(marks))));
        }
    }
    let mut characters = source.char_indices();
    let quote = characters.next()?.1;
    // `'a` without an end is a lifetime.
    let is_text = match quote {
        '"' => true,
        '\'' => source[1..].starts_with('\\') || source.chars().nth(2) == Some('\''),
        _ => false,
    };
    if !is_text {
        return None;
    }
    while let Some((at, character)) = characters.next() {
        match character {
            '\\' => drop(characters.next()),
            _ if character == quote => return Some(at + 1),
            _ => {}
        }
    }
    Some(source.len())
}
