use super::*;
use crate::cib::parse::Limits;

const TEXT: &str =
    r#"<cib a="1"><!-- c --><x b="&lt;"><y><z c="2"/><z/></y><y/></x><x><y d="3"/></x></cib>"#;

fn parsed() -> Document {
    Document::parse(TEXT.as_bytes(), &Limits::default()).unwrap()
}

/// One edit of any kind; `below(n)` is a random number below `n`.
fn edit(document: &mut Document, below: &mut impl FnMut(usize) -> usize) {
    let all: Vec<_> = document.subtree(document.root()).collect();
    let (e, other) = (all[below(all.len())], all[below(all.len())]);
    let may_move = document.subtree(e).all(|inside| inside != other);
    let name = ["a", "b", "c"][below(3)];
    let first = document.attrs(e).next().and_then(|(name, _)| document.find_name(name));
    match (below(13), first) {
        (0, _) => drop(document.append(e, name)),
        (1, _) => drop(document.append_comment(e, name)),
        (2, _) => drop(document.insert_before(e, name)),
        (3, _) if may_move => document.move_to(e, other),
        (4, _) if may_move => document.move_before(e, other),
        (5, _) => document.remove(e),
        (6, _) => document.rename(e, name),
        (7, Some(first)) => drop(document.remove_attr(e, first)),
        (8, Some(first)) => document.rename_attr(e, first, name),
        (9, _) if all.len() < 50 => drop(document.copy_subtree(e, other)),
        (10, _) => drop(document.copy_from(&parsed(), ElementId::at(below(3)), e)),
        (11, _) if below(4) == 0 => document.compact(),
        _ => document.set_attr(e, name, &"<".repeat(below(4))),
    }
}

#[test]
fn the_text_is_right_after_any_edits_and_for_copies_that_were_edited_differently() {
    for seed in 1..=300_u64 {
        let mut state = seed;
        let mut below = |bound: usize| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 33) as usize % bound
        };
        let (mut documents, mut rewriter) = (vec![parsed(), parsed()], Rewriter::default());
        for round in 0..60 {
            let at = below(documents.len());
            for _ in 0..below(3) {
                edit(&mut documents[at], &mut below);
            }
            let document = &documents[at];
            assert_eq!(*rewriter.write(document), document.to_xml(), "seed {seed}, round {round}");
            match below(12) {
                0 | 1 => documents.push(document.clone()),
                2 => documents.push(document.excerpt(&[document.root()])),
                _ => {}
            }
        }
    }
}

#[test]
fn elements_that_have_not_changed_are_copied() {
    let (mut document, mut rewriter) = (parsed(), Rewriter::default());
    rewriter.text =
        std::sync::Arc::<str>::from(rewriter.write(&document).replace(r#"c="2""#, r#"c="!""#))
            .into();
    let sibling = document.subtree(document.root()).filter(|e| document.name(*e) == "z").nth(1);
    document.set_attr(sibling.unwrap(), "new", "1");
    assert_eq!(*rewriter.write(&document), document.to_xml().replace(r#"c="2""#, r#"c="!""#));
}
