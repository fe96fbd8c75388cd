//! Finds the generated names that stand for another branch of a JSON union than in an earlier revision.
//!
//! Code that uses such a name may still compile, and then handles the wrong kind of record.

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::Topology;
use crate::internal::rust::json::{Definition, JsonTypes, Kind, Shape};
use crate::rule::Rule;

pub(super) const NAME_REASSIGNED: &str = "schema::name-reassigned";

const REASSIGNED: Rule = Rule {
    code: NAME_REASSIGNED,
    severity: Severity::Warning,
    summary: "A generated type that stands for another branch of a JSON union than in an earlier revision.",
    why: "Code that uses the name may still compile, and then reads or writes the wrong kind of record.",
    example: "",
    fix: "",
};

pub(crate) const RULES: &[Rule] = &[REASSIGNED];

/// The type of a branch, with what distinguishes it from the other branches.
struct Branch<'t> {
    union: &'t Definition,
    definition: &'t Definition,
    /// Its properties with a constant value, as `name: value`.
    constants: Vec<String>,
    /// Its constants, or else the names of its properties, or its strings.
    identity: Vec<String>,
}

pub(super) fn changes(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let (new_types, old_types) = (new.json_types(), old.json_types());
    let (now, before) = (branches(&new_types), branches(&old_types));
    let finding = |branch: &Branch<'_>| {
        let name = &branch.definition.name;
        let earlier = before.iter().find(|it| it.is_sibling(branch) && it.definition.name == *name)?;
        let is_in = |all: &[Branch<'_>], one: &Branch<'_>| {
            all.iter().any(|it| it.is_sibling(one) && it.identity == one.identity)
        };
        let is_replaced = name.ends_with(|c: char| c.is_ascii_digit()) && earlier.contradicts(branch);
        if earlier.identity == branch.identity || !(is_in(&now, earlier) || is_in(&before, branch) || is_replaced) {
            return None;
        }
        let label = format!("`{name}` was the branch with `{}`", earlier.identity.join("`, `"));
        let finding = REASSIGNED
            .finding(format!("the generated type `{name}` now stands for another branch of `{}`", branch.union.name))
            .label(branch.definition.location?, label)
            .note(REASSIGNED.why)
            .help("keep the order of the branches and add new ones last, or give each branch its own `title`");
        Some(finding)
    };
    now.iter().filter_map(finding).collect()
}

fn branches(types: &JsonTypes) -> Vec<Branch<'_>> {
    let definitions = types.definitions();
    let constant = |shape: &Shape| match &definitions[shape.named()?].kind {
        Kind::Enum(values) if values.len() == 1 => values.first(),
        _ => None,
    };
    let mut found = Vec::new();
    for union in definitions.iter().filter(|it| matches!(it.kind, Kind::OneOf(_))) {
        for definition in union.kind.shapes().filter_map(Shape::named).map(|id| &definitions[id]) {
            let (mut constants, mut names): (Vec<String>, Vec<String>) = match &definition.kind {
                Kind::Struct { fields, .. } => (
                    fields.iter().filter_map(|it| Some(format!("{}: {}", it.key, constant(&it.shape)?))).collect(),
                    fields.iter().map(|field| field.key.clone()).collect(),
                ),
                Kind::Enum(values) => (Vec::new(), values.clone()),
                Kind::OneOf(_) | Kind::Wrapper(_) => continue,
            };
            constants.sort();
            names.sort();
            let identity = if constants.is_empty() { names } else { constants.clone() };
            found.push(Branch { union, definition, constants, identity });
        }
    }
    found
}

impl Branch<'_> {
    fn is_sibling(&self, other: &Branch<'_>) -> bool {
        self.union.module == other.union.module && self.union.name == other.union.name
    }

    /// Whether each branch has a constant that the other lacks.
    fn contradicts(&self, other: &Branch<'_>) -> bool {
        let has_more = |one: &[String], other: &[String]| one.iter().any(|constant| !other.contains(constant));
        has_more(&self.constants, &other.constants) && has_more(&other.constants, &self.constants)
    }
}
