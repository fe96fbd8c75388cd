//! The builder calls that tell the runtime which function reads which topic.

use std::collections::BTreeMap;

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use topology::internal::ir::{FlowRole, Input, Operation, Part, StageId, TopicId};

use super::Flow;

impl Flow<'_> {
    /// The builder calls that register a function for each input topic.
    pub(in crate::internal::services) fn inputs(&self) -> Vec<TokenStream> {
        let mut flows: BTreeMap<TopicId, TokenStream> = BTreeMap::new();
        let mut parts = Vec::new();
        for (part, state) in self.parts.iter().zip(&self.state.parts) {
            let Some(state) = state else {
                for input in &part.inputs {
                    if let Input::Topic(topic, stages) = input {
                        let (constant, read) = (self.source_topic(*topic, stages), self.reader(stages, None));
                        flows.insert(*topic, quote!(.flow(#constant, #read)));
                    }
                }
                continue;
            };
            let inputs = part.inputs.iter().map(|input| match input {
                Input::Topic(topic, stages) => {
                    let (constant, read) = (self.source_topic(*topic, stages), self.reader(stages, Some(state)));
                    quote!(.input(#constant, #read))
                }
                Input::Own(role) => {
                    let read = self.stages.reader(*role);
                    let topic = if let FlowRole::Repartition(stage) = role {
                        self.repartition_input(stage.0)
                    } else {
                        let constant = self.stages.constant(*role);
                        quote!(state::#constant)
                    };
                    quote!(.input(#topic, flow::#read))
                }
            });
            let event_history = part.stages.iter().filter_map(|stage| self.event_history(*stage));
            let watermarks = self.watermarks(part);
            parts.push(
                quote!(.part(topology_runtime::stream::SubTopology::<state::#state>::new() #(#inputs)* #(#event_history)* #watermarks)),
            );
        }
        parts.extend(self.derivations().into_iter().map(|[_, call]| call));
        flows.into_values().chain(parts).chain(self.event_time()).collect()
    }

    /// A topic as its source stages read it: without decoding the keys if they are unused, with null keys if they are
    /// only forwarded, and with a check of plain JSON keys that must meet those of another topic.
    pub(super) fn source_topic(&self, topic: TopicId, sources: &[StageId]) -> TokenStream {
        let (constant, key) = (self.names.constant(topic), self.names.topology[topic].key.value);
        let is_unused = sources.iter().any(|source| self.processor.stage(*source).key != key);
        let is_joined = |part: &Part| {
            part.inputs.len() > 1 && part.has_state(self.processor) && sources.iter().any(|it| part.stages.contains(it))
        };
        let keys = if is_unused {
            quote!(.without_keys())
        } else if sources.iter().any(|source| self.optional_keys[source.0]) {
            quote!(.with_optional_keys())
        } else if self.names.topology.is_plain_key(key) && self.parts.iter().any(is_joined) {
            quote!(.with_exact_keys())
        } else {
            TokenStream::new()
        };
        let mut routed =
            self.processor.flow.iter().flat_map(|stage| self.names.topology.routed_sources(self.processor, stage));
        let values = routed.any(|source| sources.contains(&source)).then(|| quote!(.with_original_values()));
        let values = values.or_else(|| self.without_unused_strings(topic));
        quote!(topics::#constant #keys #values)
    }

    /// Registers the event topic of an event-sourced aggregate, and the function that applies its events.
    fn event_history(&self, stage: StageId) -> Option<TokenStream> {
        matches!(self.processor.stage(stage).operation, Operation::Decide { .. }).then_some(())?;
        let events = self.service.writes().next()?;
        let (constant, read_back) = (self.names.constant(events.value), self.stages.read_back(stage.0));
        Some(match crate::internal::services::decider::event(self.service) {
            None => quote!(.past(topics::#constant, flow::#read_back)),
            Some(current_event) => {
                quote!(.past_as(topics::#constant, flow::#read_back, |event| crate::#current_event::from(event).into()))
            }
        })
    }

    /// A single function that passes a topic's records to all of its source stages.
    fn reader(&self, stages: &[StageId], state: Option<&Ident>) -> TokenStream {
        let functions: Vec<_> = stages.iter().map(|stage| self.stages.stage(stage.0)).collect();
        let state = state.map(|_| quote!(state,));
        match functions.as_slice() {
            [function] => quote!(flow::#function),
            functions => quote! {
                |key, event, #state output| {
                    #(flow::#functions(key, event, #state output)?;)*
                    Ok(())
                }
            },
        }
    }
}
