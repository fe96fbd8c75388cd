//! Finds the Avro schemas whose root has no name, and names a wrapper for each.
//!
//! A JSON array is both a union and the usual notation for a file with several types. It is a union unless the entry
//! selects one of its types, or it has only one.

use std::collections::{BTreeMap, BTreeSet};

use schema::avro::{Schemas, Type, TypeId};
use schema::internal::CollectMap as _;

use super::draft::Draft;
use crate::internal::rust::{ident, is_in_prelude};
use crate::source::FileId;

/// The `type` that selects a whole array.
const UNION: &str = "union";

/// Whether an entry stands for this root of its file, and that root has no name.
pub(super) fn is_unnamed(draft: &Draft<'_>, root: &Type, schemas: &Schemas) -> bool {
    match (root, &draft.record) {
        (Type::Union(branches), _) if branches.is_empty() => false,
        (Type::Union(_), Some(wanted)) => {
            wanted.value == UNION && schemas.iter().all(|(_, named)| named.name.to_string() != UNION)
        }
        (Type::Named(_), _) | (_, Some(_)) => false,
        (Type::Union(branches), None) => !matches!(branches[..], [Type::Named(_)]) || !draft.references.is_empty(),
        (_, None) => true,
    }
}

/// Adds a wrapper for each file whose unnamed root an entry stands for. It has the name of the first such entry.
pub(super) fn wrap(drafts: &[Draft<'_>], files: &[FileId], schemas: &mut Schemas) -> BTreeMap<FileId, TypeId> {
    let positions: BTreeMap<FileId, usize> = files.iter().copied().zip(0..).collect_map();
    let mut wrappers = BTreeMap::new();
    let mut taken: Option<BTreeSet<String>> = None;
    for draft in drafts {
        let Some(&position) = positions.get(&draft.source) else { continue };
        let is_needed = schemas.root(position).is_some_and(|root| is_unnamed(draft, root, schemas));
        if !is_needed || wrappers.contains_key(&draft.source) {
            continue;
        }
        // The schema `order` may be `["null", "shop.Order"]`, whose record must keep its name in generated code.
        let taken =
            taken.get_or_insert_with(|| schemas.iter().map(|(_, named)| ident::type_name(&named.name.name)).collect());
        let mut name = ident::upper_camel_case(draft.name.as_str());
        while is_in_prelude(&name) || !taken.insert(name.clone()) {
            name += "Root";
        }
        wrappers.extend(schemas.wrap_root(position, &name).map(|wrapper| (draft.source, wrapper)));
    }
    wrappers
}
