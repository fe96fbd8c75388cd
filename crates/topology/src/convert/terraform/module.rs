//! The blocks of a Terraform module, which is all files of one directory, with its override files merged in.

use std::collections::BTreeMap;

use hcl_edit::Span as _;
use hcl_edit::expr::Expression;
use hcl_edit::structure::{BlockLabel, Body};
use schema::Span;
use schema::internal::CollectMap as _;

use crate::convert::draft::Draft;
use crate::convert::{paths, start};
use crate::source::{FileId, Location};

/// The blocks of a module by their addresses: `var.NAME`, `local.NAME`, `module.NAME`, `output.NAME` and `TYPE.NAME`.
/// A local value is a block with the one argument `value`.
#[derive(Debug, Default)]
pub(super) struct Module {
    pub(super) blocks: BTreeMap<String, Block>,
}

/// The body of a block.
#[derive(Clone, Debug)]
pub(super) struct Block {
    pub(super) place: Location,
    pub(super) arguments: BTreeMap<String, (Location, Expression)>,
    /// The nested blocks, by their type.
    pub(super) nested: BTreeMap<String, Vec<Block>>,
}

impl Module {
    /// Adds the blocks of an ordinary file.
    pub(super) fn add(&mut self, file: FileId, body: &Body, draft: &mut Draft) {
        for (address, block) in addressed(file, body, draft) {
            let place = block.place;
            if self.blocks.insert(address.clone(), block).is_some() {
                draft.unresolved(place, &format!("`{address}`"), "", "it is declared twice in this directory");
            }
        }
    }

    /// Merges the blocks of an override file into those of the same address.
    pub(super) fn merge(&mut self, file: FileId, body: &Body, draft: &mut Draft) {
        for (address, block) in addressed(file, body, draft) {
            match self.blocks.get_mut(&address) {
                Some(base) => base.merge(block),
                None => {
                    draft.unresolved(
                        block.place,
                        &format!("`{address}`"),
                        "",
                        "the block that it overrides is missing",
                    );
                }
            }
        }
    }

    /// The directories of the local modules that this one calls.
    pub(super) fn callees<'m>(&'m self, directory: &'m str) -> impl Iterator<Item = String> {
        let calls = self.blocks.iter().filter(|(address, _)| address.starts_with("module."));
        calls.filter_map(move |(_, call)| Some(paths::join(directory, call.local_source()?)))
    }
}

impl Block {
    pub(super) fn of(place: Location, body: &Body) -> Self {
        let at = |span: Option<std::ops::Range<usize>>| Location { span: span.map_or(place.span, Span::from), ..place };
        let arguments =
            body.attributes().map(|one| (one.key.as_str().to_owned(), (at(one.key.span()), one.value.clone())));
        let mut nested: BTreeMap<String, Vec<Self>> = BTreeMap::new();
        for block in body.blocks() {
            nested
                .entry(block.ident.as_str().to_owned())
                .or_default()
                .push(Self::of(at(block.ident.span()), &block.body));
        }
        Self { place, arguments: arguments.collect_map(), nested }
    }

    pub(super) fn get(&self, name: &str) -> Option<&Expression> {
        self.arguments.get(name).map(|(_, expression)| expression)
    }

    /// The `source` of a module call, if it is a path.
    pub(super) fn local_source(&self) -> Option<&str> {
        self.get("source")?.as_str().filter(|source| source.starts_with("./") || source.starts_with("../"))
    }

    /// Applies an override block. Its arguments and nested blocks replace those of the same name, except that
    /// `lifecycle` is merged argument by argument.
    fn merge(&mut self, other: Self) {
        self.arguments.extend(other.arguments);
        for (kind, blocks) in other.nested {
            match self.nested.get_mut(&kind).and_then(|known| known.first_mut()).filter(|_| kind == "lifecycle") {
                Some(base) => blocks.into_iter().for_each(|block| base.merge(block)),
                None => drop(self.nested.insert(kind, blocks)),
            }
        }
    }
}

/// The blocks of a file that expressions can refer to, each with its address.
fn addressed(file: FileId, body: &Body, draft: &mut Draft) -> Vec<(String, Block)> {
    let mut found = Vec::new();
    for written in body.blocks() {
        let place = written.ident.span().map_or(start(file), |span| Location { file, span: Span::from(span) });
        let block = Block::of(place, &written.body);
        let labels: Vec<&str> = written.labels.iter().map(BlockLabel::as_str).collect();
        match (written.ident.as_str(), &labels[..]) {
            ("resource", [kind, name]) => found.push((format!("{kind}.{name}"), block)),
            ("variable", [name]) => found.push((format!("var.{name}"), block)),
            (kind @ ("module" | "output"), [name]) => found.push((format!("{kind}.{name}"), block)),
            ("locals", []) => found.extend(block.arguments.into_iter().map(|(name, (place, expression))| {
                let arguments = [("value".to_owned(), (place, expression))].into();
                (format!("local.{name}"), Block { place, arguments, nested: BTreeMap::new() })
            })),
            ("provider", _) => draft.skip(place, "`provider`", "", "cluster addresses belong in `environments`"),
            (kind @ ("resource" | "module"), _) => {
                draft.unresolved(place, &format!("a `{kind}` block"), "", "it has the wrong number of labels");
            }
            (kind, _) => draft.skip(place, &format!("`{kind}`"), "", "it configures Terraform itself"),
        }
    }
    found
}
