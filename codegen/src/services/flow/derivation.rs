//! The functions with which a migration passes the stored rows of a stage through a branch that is derived from them.

use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use topology::internal::compatibility::{DerivableBranch, derivable_branches};
use topology::internal::ir::{FlowRole, Operation, StageId};

use super::{Flow, Reader};

impl Flow<'_> {
    /// For each derivable branch that has an effect, its function and the builder call that registers it.
    pub(super) fn derivations(&self) -> Vec<[TokenStream; 2]> {
        let branches = derivable_branches(self.names.topology, self.service);
        branches.iter().filter_map(|branch| self.derivation(branch)).collect()
    }

    fn derivation(&self, DerivableBranch { base, first, stages }: &DerivableBranch) -> Option<[TokenStream; 2]> {
        let reader = self.properties[base.0].readers.iter().find(|reader| reader.stage == first.0)?;
        let name = format_ident!("derive_{}", self.stages.stage(first.0));
        let doc = format!(
            " Passes a stored row of stage `{}` to stage `{}`, in a migration.",
            self.name(base.0),
            self.name(first.0)
        );
        let body = self.forward_stored_row(*base, *reader);
        let state = self.properties[base.0].state.as_ref()?;
        let function = quote! {
            #[doc = #doc]
            pub(crate) fn #name(key: &[u8], state: &mut state::#state, output: &mut Output) -> Result<(), HandlerError> {
                #body
            }
        };
        let topic_of = |id: StageId| match self.processor.stage(id).operation.sinks().first() {
            Some(topic) => Some(self.names.topology[topic.value].name.as_str()),
            None => Some(self.topics.iter().find(|topic| topic.role == FlowRole::Changelog(id))?.name.as_str()),
        };
        let changelog = topic_of(*base)?;
        let results = stages.iter().filter_map(|id| Some((self.name(id.0), topic_of(*id)?)));
        let results = results.map(|(stage, topic)| quote!((#stage, #topic)));
        Some([function, quote!(.derivable(#changelog, &[#(#results),*], flow::#name))])
    }

    fn forward_stored_row(&self, base: StageId, reader: Reader) -> TokenStream {
        let row = if let Operation::Aggregate(aggregate) = &self.processor.stage(base).operation {
            let build_result = self.stages.result(base.0);
            self.stored(aggregate.into.value, &quote!(#build_result(key, kept)))
        } else {
            quote!(kept.clone())
        };
        let row = self.has_result(base.0).map_or_else(|| quote!(Some(#row)), |exists| quote!((#exists).then(|| #row)));
        let store = self.stages.stage(base.0);
        let key = self.borrow_key(base, &quote!(key));
        let forward = self.change_calls(base.0, &[reader], &quote!(key), &quote!(&change));
        quote! {
            let row = stream::stored_row(&state.#store, key, |key, kept| #row)?;
            let Some((key, change)) = row else { return Ok(()) };
            let key = #key;
            output.at(change.time, |output| { #forward })
        }
    }
}
