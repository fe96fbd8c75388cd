//! Parses unions, and checks that a decoder can distinguish their branches.

use std::collections::BTreeMap;

use super::{JavaRejects, Parser, Scope};
use crate::avro::model::{Type, TypeId};
use crate::json::{Json, JsonKind};
use crate::{Finding, Span};

/// The identity of a branch for a decoder, which ignores logical types.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Branch {
    Unnamed(&'static str),
    Named(TypeId),
}

impl Parser<'_> {
    pub(super) fn union(&mut self, json: &Json, items: &[Json], scope: Scope<'_>) -> Type {
        if items.is_empty() {
            let finding = Finding::error("schema::no-value", scope.place(json.span), "union without branches")
                .label("no branch here")
                .note("The type has no values, so no record that contains it can be written.");
            self.report_if(JavaRejects::Never, finding);
        }
        let mut seen = BTreeMap::new();
        let mut branches = Vec::with_capacity(items.len());
        for item in items {
            if matches!(item.kind, JsonKind::Array(_)) {
                self.report_nested(item.span, json.span, scope);
            }
            let findings_before = self.findings.len();
            let branch = self.schema(item, scope);
            let is_known = self.findings.len() == findings_before;
            if let Some(first) = seen.insert(identity(&branch), item.span).filter(|_| is_known) {
                self.report_duplicate(item.span, first, &branch, scope);
            }
            branches.push(branch);
        }
        Type::Union(branches)
    }

    fn report_nested(&mut self, inner: Span, outer: Span, scope: Scope<'_>) {
        let outer = Span::new(outer.start, outer.start + 1);
        let finding = Finding::error("schema::nested-union", scope.place(inner), "union directly inside of a union")
            .label("the inner union")
            .also(scope.place(outer), "the outer union starts here")
            .note("Avro has no encoding for it.")
            .help("write the branches of both in one array");
        self.report(finding);
    }

    fn report_duplicate(&mut self, again: Span, first: Span, branch: &Type, scope: Scope<'_>) {
        let what = match identity(branch) {
            Branch::Unnamed(name) => name.to_owned(),
            Branch::Named(id) => self.types[id.0 as usize].name.to_string(),
        };
        let finding = Finding::error(
            "schema::duplicate-branch",
            scope.place(again),
            format!("union has the branch `{what}` twice"),
        )
        .label("given again here")
        .also(scope.place(first), "given first here")
        .note("A reader could not distinguish the two branches; logical types are ignored in this comparison.");
        self.report(finding);
    }
}

fn identity(branch: &Type) -> Branch {
    Branch::Unnamed(match branch {
        Type::Named(id) => return Branch::Named(*id),
        Type::Array(_) => "array",
        Type::Map(_) => "map",
        Type::Union(_) => "union",
        primitive => primitive.primitive_name(),
    })
}
