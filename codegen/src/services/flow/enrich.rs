//! Enrichment from external systems: the trait that the user implements, its registration with the runtime, and the
//! stage that receives the result.

use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use topology::internal::ir::{Enrich, FlowRole, Operation, Payload, Processor, StageId};

use super::Flow;
use crate::internal::services::consumer::record_limit;
use crate::internal::services::names::{Names, StageNames};
use crate::internal::services::preamble;

pub(crate) struct Method {
    pub(crate) name: Ident,
    pub(crate) key: TokenStream,
    pub(crate) event: TokenStream,
    pub(crate) return_type: TokenStream,
    doc: String,
}

impl Method {
    /// The methods of all `enrich` stages of a processor.
    pub(crate) fn all(names: &Names<'_>, processor: &Processor) -> Vec<Self> {
        let stages = StageNames::new(processor);
        let method = |(id, enrich): (StageId, &Enrich)| {
            let stage = processor.stage(id);
            let from = processor.written_input(stage)?;
            let doc = format!(
                " Stage `{}`: enriches a record from `{}`. Up to {} calls are in flight at a time.",
                stage.name, from.name, enrich.concurrency
            );
            let (key, event, return_type) =
                (names.borrowed(from.key), names.borrowed(from.value), names.owned(enrich.into.value));
            Some(Self { name: stages.method(id.0), key, event, return_type, doc })
        };
        processor.enrichers().filter_map(method).collect()
    }
}

impl Flow<'_> {
    /// The name and definition of the service's trait; `None` without an `enrich` stage.
    pub(in crate::internal::services) fn enricher(&self) -> Option<(Ident, TokenStream)> {
        self.processor.enrichers().next()?;
        let name = preamble::service_type(&self.service.name);
        let methods = Method::all(self.names, self.processor).into_iter().map(|Method { name, key, event, return_type, doc }| {
            quote! {
                #[doc = #doc]
                fn #name(&self, key: #key, event: #event) -> impl Future<Output = Result<#return_type, HandlerError>> + Send;
            }
        });
        let forwards = Method::all(self.names, self.processor).into_iter().map(|Method { name, key, event, return_type, .. }| {
            quote! {
                fn #name(&self, key: #key, event: #event) -> impl Future<Output = Result<#return_type, HandlerError>> + Send {
                    H::#name(self, key, event)
                }
            }
        });
        let doc = format!(" The external calls of `{}`, with one method per `enrich` stage.", self.service.name);
        let item = quote! {
            #[doc = #doc]
            #[doc = ""]
            #[doc = " Calls run ahead of processing and in any order. After an error or a crash, some are repeated."]
            pub trait #name: Send + Sync + 'static {
                #(#methods)*
            }

            impl<H: crate::#name> crate::#name for std::sync::Arc<H> {
                #(#forwards)*
            }
        };
        Some((name, item))
    }

    /// The builder calls that register the variable `handler` with the runtime.
    pub(in crate::internal::services) fn enrichments(&self) -> Vec<TokenStream> {
        self.processor.enrichers().filter_map(|(id, enrich)| self.enrichment(id, enrich)).collect()
    }

    fn enrichment(&self, id: StageId, enrich: &Enrich) -> Option<TokenStream> {
        let (stage, method) = (self.processor.stage(id), self.stages.method(id.0));
        let (from, origin) = self.processor.upstream(stage).find(|(_, stage)| !stage.operation.chooses())?;
        let topic = if let Some(topic) = origin.operation.source() {
            let constant = self.names.constant(topic.value);
            quote!(topics::#constant)
        } else {
            let constant = self.constant(FlowRole::Repartition(from));
            quote!(state::#constant)
        };
        let (name, format) = (stage.name.as_str(), self.names.format(stage.value));
        let concurrency = record_limit(enrich.concurrency);
        let deadline = enrich.deadline.map(preamble::duration).map_or(quote!(None), |deadline| quote!(Some(#deadline)));
        let value = self.properties[from.0].tombstones.then(|| quote!(let event = event?;));
        // The call is fully qualified because `Arc` has methods of its own, such as `clone`.
        let service = preamble::service_type(&self.service.name);
        let (call, response) =
            (self.stages.call(id.0), quote!(async move { #service::#method(&*handler, &key, &event).await }));
        let response = match self.conditions(id.0) {
            Some(_) if self.is_reached(id.0) => quote!(flow::#call(&key, &event).then_some(#response)),
            _ => quote!(Some(#response)),
        };
        Some(quote! {
            .enrich(#topic, topology_runtime::Bounds { concurrency: #concurrency, deadline: #deadline }, {
                let handler = Clone::clone(&handler);
                move |key, event| {
                    #value
                    let handler = Clone::clone(&handler);
                    #response
                }
            })
            .enrich_stage::<topology_runtime::#format>(#name)
        })
    }

    /// A body that returns whether a record passes the filters directly upstream of a stage, if there are any.
    fn conditions(&self, index: usize) -> Option<TokenStream> {
        let (mut filters, mut is_left_out) = (Vec::new(), false);
        for (id, stage) in
            self.processor.upstream(&self.processor.flow[index]).take_while(|(_, stage)| stage.operation.chooses())
        {
            if let (Operation::Filter { .. }, Some(from)) = (&stage.operation, stage.inputs.first()) {
                let call = self.call_expression(id.0, from.value);
                filters.push(if is_left_out { [quote!(!#call), call] } else { [call.clone(), quote!(!#call)] });
            }
            is_left_out = matches!(stage.operation, Operation::Else);
        }
        // A long chain of `&&` would nest too deeply to be parsed.
        let ([passes, _], earlier) = filters.split_first()?;
        let fails = earlier.iter().rev().map(|[_, fails]| fails);
        Some(quote!(#(if #fails { return false; })* #passes))
    }

    /// The function that forwards the result of the call, and the predicate that selects the records to enrich.
    pub(super) fn enrich(&self, index: usize, from: StageId) -> TokenStream {
        let stage = &self.processor.flow[index];
        let number = self.processor.enrichers().take_while(|(id, _)| id.0 < index).count();
        let (number, return_type) = (Literal::usize_unsuffixed(number), self.names.owned(stage.value));
        let response = quote!(output.enriched::<#return_type>(#number));
        let (response, passed) = match (self.properties[index].tombstones, stage.value) {
            (false, _) => (response, quote!(&answer)),
            (true, Payload::String | Payload::Bytes) => {
                (quote!(event.map(|_| #response).transpose()), quote!(answer.as_deref()))
            }
            (true, _) => (quote!(event.map(|_| #response).transpose()), quote!(answer.as_ref())),
        };
        let forward = self.forward(index, &quote!(key), &passed);
        let doc = format!(" Stage `{}`: emits the result of the external call for each record.", stage.name);
        let function = self.stage_function(index, &doc, &quote!(let answer = #response?; #forward));
        let chosen = self.conditions(index).map(|conditions| {
            let (name, from) = (self.stages.call(index), self.processor.stage(from));
            let (key, event) = (self.names.borrowed(from.key), self.names.borrowed(from.value));
            let doc = format!(" Stage `{}`: returns whether a record will reach this stage.", stage.name);
            quote!(#[doc = #doc] pub(crate) fn #name(key: #key, event: #event) -> bool { #conditions })
        });
        quote!(#function #chosen)
    }
}
