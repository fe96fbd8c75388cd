//! Joins and merges of updates whose inputs can change together.
//!
//! Such a stage is not called by its inputs. It subscribes to each table or aggregate upstream, and computes its rows before
//! and after a change there. Its result is therefore one consistent change, whatever the number of paths in between.

use std::collections::BTreeSet;

use proc_macro2::{Ident, TokenStream};
use quote::{format_ident, quote};
use topology::internal::ir::{Operation, StageId};

use super::Flow;

/// The stages between a subscriber and one of the stages that it subscribes to.
#[derive(Default)]
struct Diamond {
    /// The stages whose rows are computed from the change, excluding the subscriber.
    computed: BTreeSet<StageId>,
    /// The inputs of joins that the change does not affect.
    looked_up: BTreeSet<StageId>,
    /// The inputs of a merge that the change does not affect, and that may still have a row for a deleted key.
    fallbacks: Vec<StageId>,
}

impl Flow<'_> {
    /// Whether a stage reads the changes of its subscriptions instead of those of its inputs.
    pub(super) fn subscribes(&self, index: usize) -> bool {
        self.consumes_retractions(index) && !self.schedule.subscriptions(StageId(index)).is_empty()
    }

    /// A module with one function for each subscription of a stage.
    pub(super) fn subscriber(&self, index: usize) -> Option<TokenStream> {
        self.has_downstream(index).then_some(())?;
        let stores = self.schedule.subscriptions(StageId(index));
        let functions = stores.iter().map(|store| self.subscription(index, *store));
        let doc = format!(" Stage `{}`: one function for each stage whose changes affect it.", self.name(index));
        let module = self.stages.pair(index);
        Some(quote! {
            #[doc = #doc]
            mod #module {
                use super::*;

                #(#functions)*
            }
        })
    }

    /// The stages whose rows the functions of a subscriber look up.
    pub(super) fn looked_up_by_subscriber(&self, index: usize) -> Vec<StageId> {
        let diamonds = self.schedule.subscriptions(StageId(index)).iter().map(|store| self.diamond(index, *store));
        diamonds.flat_map(|diamond| diamond.looked_up.into_iter().chain(diamond.fallbacks)).collect()
    }

    fn subscription(&self, index: usize, store: StageId) -> TokenStream {
        let Diamond { computed, looked_up, fallbacks } = self.diamond(index, store);
        let lookups = looked_up.iter().map(|stage| {
            let (name, row) = (variable(*stage), self.look_up_row(*stage, &quote!(i64::MAX)));
            quote! {
                let #name = #row;
                let time = #name.as_ref().map_or(time, |(_, changed)| time.max(*changed));
                let #name = Vec::from_iter(#name.map(|(row, _)| row));
            }
        });
        let steps = computed.iter().map(|stage| {
            let (name, rows) = (variable(*stage), self.rows_of(*stage, store));
            quote!(let #name = #rows;)
        });
        let mut fallbacks = fallbacks.iter().map(|stage| self.look_up_row(*stage, &quote!(i64::MAX)));
        let fallback = fallbacks.next().map(|first| {
            quote!(let (old, new) = stream::change::or_remaining(old, new, || #first #(.or_else(|| #fallbacks))*);)
        });
        let (changed, rows) = (variable(store), self.rows_of(StageId(index), store));
        let (row, forward) =
            (self.store_value_type(self.processor.stage(store).value), self.forward_change(index, &quote!(key)));
        let body = quote! {
            let mut changes = {
                let time = output.time();
                #(#lookups)*
                let rows = |#changed: Vec<#row>| { #(#steps)* #rows };
                let (old, new) = (rows(Vec::from_iter(change.old.clone())), rows(Vec::from_iter(change.new.clone())));
                #fallback
                stream::Change::between(old, new, time)
            };
            changes.try_for_each(|change| output.at(change.time, |output| { #forward }))
        };
        let (name, change) = (self.stages.stage(store.0), self.change_type(store.0));
        let doc =
            format!(" Stage `{}`: recomputes its rows after a change in `{}`.", self.name(index), self.name(store.0));
        let key = self.names.borrowed(self.processor.stage(store).key);
        let body = self.with_count(index, &body);
        self.signature(&quote!(pub(super) fn #name), &doc, &key, ("change", &quote!(&#change)), index, &body)
    }

    /// An expression for the rows that a stage has for the key, from the variables of its inputs.
    fn rows_of(&self, stage: StageId, store: StageId) -> TokenStream {
        let inputs = self.row_inputs(stage.0);
        match (&self.processor.stage(stage).operation, &inputs[..]) {
            (Operation::Join(_), [left, right]) => {
                let (both, left, right) = (self.stages.pair(stage.0), variable(*left), variable(*right));
                quote!(Vec::from_iter(#both(key, #left.first(), #right.first())))
            }
            (Operation::Merge, _) | (_, []) => {
                let inputs =
                    inputs.iter().filter(|input| self.changes_with(**input, store)).map(|input| variable(*input));
                quote!([#(#inputs.as_slice()),*].concat())
            }
            (_, [from, ..]) => {
                let rows = variable(*from);
                let derived = |row| quote!(stream::change::derive(&#rows, |event| #row));
                self.apply_to_row(stage.0, *from).map_or_else(|| quote!(#rows.clone()), derived)
            }
        }
    }

    fn diamond(&self, index: usize, store: StageId) -> Diamond {
        let mut diamond = Diamond::default();
        // Each entry has a flag that is true if only merges lie between the stage and the subscriber.
        let mut open = vec![(StageId(index), true)];
        while let Some((stage, is_direct)) = open.pop() {
            let is_merge = self.processor.stage(stage).operation.is_merge();
            for input in self.row_inputs(stage.0).into_iter().filter(|input| *input != store) {
                if self.changes_with(input, store) {
                    open.extend(diamond.computed.insert(input).then_some((input, is_direct && is_merge)));
                } else if !is_merge {
                    diamond.looked_up.insert(input);
                } else if is_direct {
                    diamond.fallbacks.extend(self.queryable_inputs(input));
                }
            }
        }
        diamond
    }

    /// The stage itself if its rows can be looked up. For a merge, the queryable stages among its inputs.
    fn queryable_inputs(&self, stage: StageId) -> Vec<StageId> {
        let (mut found, mut open, mut seen) = (Vec::new(), vec![stage], BTreeSet::new());
        while let Some(stage) = open.pop() {
            if self.retractions.modes[stage.0].is_queryable() {
                found.push(stage);
            } else if self.processor.stage(stage).operation.is_merge() && seen.insert(stage) {
                open.extend(self.row_inputs(stage.0));
            }
        }
        found
    }

    fn changes_with(&self, stage: StageId, store: StageId) -> bool {
        self.processor.stores_of(stage).contains(&store)
    }
}

fn variable(stage: StageId) -> Ident {
    format_ident!("rows_{}", stage.0)
}
