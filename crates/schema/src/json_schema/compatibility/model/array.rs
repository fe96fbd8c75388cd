//! The model of array schemas.

use super::{Part, Rest};
use crate::json::Json;
use crate::json_schema::{Draft, Node};

#[derive(Debug)]
pub(crate) struct Array<'a> {
    pub(crate) items: Items<'a>,
    /// The constraint on the items after a tuple's positions.
    pub(crate) additional: Rest<'a>,
    pub(crate) unevaluated: Rest<'a>,
    pub(crate) contains: Option<Part<'a>>,
}

/// The constraints on items by position.
#[derive(Debug)]
pub(crate) enum Items<'a> {
    Any,
    /// One schema for all items.
    All(Part<'a>),
    /// One schema for each position.
    Tuple(Vec<Part<'a>>),
}

impl<'a> Array<'a> {
    pub(super) fn load(node: Node<'a>) -> Self {
        let list = |keyword| {
            let items = node.get(keyword).and_then(Json::as_array)?;
            Some(Items::Tuple(items.iter().map(|json| Part::whole(node.child(json))).collect()))
        };
        let all = || Part::under(node, "items").map_or(Items::Any, Items::All);
        let prefix = if node.draft() >= Draft::Draft2020 { list("prefixItems") } else { None };
        // In 2020-12, `items` takes the role of `additionalItems`.
        let additional_keyword = if prefix.is_some() { "items" } else { "additionalItems" };
        let is_additional_known = prefix.is_some() || node.draft() < Draft::Draft2020;
        let has_unevaluated = node.draft() >= Draft::Draft2019
            && node.get("items").is_none_or(|json| json.as_array().is_some())
            && (node.get(additional_keyword).is_none() || !is_additional_known);
        Self {
            items: prefix.or_else(|| list("items")).unwrap_or_else(all),
            additional: if is_additional_known { Rest::load(node, additional_keyword) } else { Rest::Allowed },
            unevaluated: if has_unevaluated { Rest::load(node, "unevaluatedItems") } else { Rest::Allowed },
            contains: Part::under(node, "contains").filter(|_| node.draft() >= Draft::Draft6),
        }
    }

    pub(crate) fn tuple(&self) -> &[Part<'a>] {
        match &self.items {
            Items::Tuple(parts) => parts,
            _ => &[],
        }
    }

    pub(crate) fn all(&self) -> Option<Part<'a>> {
        match self.items {
            Items::All(part) => Some(part),
            _ => None,
        }
    }

    /// The constraint on the items after a tuple's positions, from `additionalItems` or else `unevaluatedItems`.
    pub(crate) fn rest(&self) -> Rest<'a> {
        if matches!(self.additional, Rest::Allowed) { self.unevaluated } else { self.additional }
    }
}
