//! Declares the schemas of stored rows, with which a store reads the values of other versions.

use codec::state_schema::Definition;
use proc_macro2::{Literal, TokenStream};
use quote::quote;
use schema::avro::Type;
use sha2::{Digest as _, Sha256};
use topology::internal::ir::{
    FlowRole, FlowTopic, Function, Operation, Outcome, Part, Payload, StageId, StoredAccumulator,
};

use super::Flow;
use crate::internal::services::names::ident;

impl Flow<'_> {
    /// The function `schemas` of a sub-topology's state, if any of its stores depends on a schema.
    pub(super) fn store_schemas(&self, part: &Part, topics: &[FlowTopic]) -> Option<TokenStream> {
        let changelog = |id: &StageId| topics.iter().find(|topic| topic.role == FlowRole::Changelog(*id));
        let schemas: Vec<_> = part.stages.iter().filter_map(|id| self.store_schema(*id, changelog(id)?)).collect();
        (!schemas.is_empty())
            .then(|| quote! { fn schemas() -> Vec<stream::StoreSchema> { Vec::from([#(#schemas),*]) } })
    }

    fn store_schema(&self, stage: StageId, changelog: &FlowTopic) -> Option<TokenStream> {
        let stored = self.names.topology.stored_rows(self.processor, stage)?;
        let (id, fingerprint) =
            (Literal::u64_unsuffixed(self.schema_id(stage)?), Literal::u32_unsuffixed(self.fingerprint(stage)?));
        let (changelog, layout) = (changelog.name.as_str(), ident(&format!("{:?}", stored.layout)));
        let rows = stored.rows.iter().map(|payload| match (payload.primitive_name(), self.names.owned(*payload)) {
            (Some(name), _) => quote!(.primitive(#name)),
            (None, row) if self.is_whole(*payload) => quote!(.whole::<#row>()),
            (None, row) => quote!(.avro::<#row>()),
        });
        let fixed = (!stored.can_evolve).then(|| quote!(.without_evolution()));
        let retracted = stored.is_retracted.then(|| quote!(.retracted()));
        let functions = stored.accumulator.and_then(|accumulator| self.stored_functions(stage, &accumulator));
        Some(
            quote!(stream::StoreSchema::new(#changelog, #id, #fingerprint, stream::Layout::#layout) #(#rows)* #functions #fixed #retracted),
        )
    }

    /// The builder calls that declare the functions of an aggregation.
    fn stored_functions(&self, stage: StageId, stored: &StoredAccumulator) -> Option<TokenStream> {
        let Operation::Aggregate(aggregate) = &self.processor.stage(stage).operation else { return None };
        let results = self.results(stage.0, aggregate);
        let record = results.iter().find_map(|result| result.whole_record(self.names)).map(Literal::u64_unsuffixed);
        let results = results.iter().filter_map(|result| match result.outcome {
            Outcome::Function { function, .. } => Some((result, *function)),
            Outcome::Shared(_) => None,
        });
        let (declared, mut collections) = (stored.accumulator.functions.iter().zip(&stored.values), 0..);
        let functions = results.zip(declared).map(|((result, function), (declared, values))| {
            let (name, accumulator) = (&declared.name, result.accumulator_type());
            let new = match (&declared.fixed_type, function) {
                (Some(fixed), _) => quote!(fixed::<#accumulator>(#name, #fixed)),
                (None, Function::First | Function::Last) => quote!(timed(#name)),
                (None, Function::Collect) => quote!(list(#name)),
                (None, Function::MinBy | Function::MaxBy) => quote!(ranked(#name)),
                (None, _) => quote!(optional(#name)),
            };
            let values = values.iter().map(|Definition { name, text, .. }| quote!(.of(#name, #text)));
            let inputs = declared.inputs.iter().map(|(path, input_type)| quote!(.comparing(#path, #input_type)));
            let position = result.is_collection().then(|| collections.next()).flatten();
            let chunks = position.filter(|_| function == Function::Collect).map(Literal::i32_unsuffixed).into_iter();
            let is_collection = result.is_collection();
            let movable = (stored.values.len() > 1).then(|| quote!(.with_accumulator::<#accumulator>(#is_collection)));
            quote!(stream::StoredFunction::#new #(#values)* #(#inputs)* #(.with_chunks(#chunks))* #movable)
        });
        let (definition, unversioned) = (
            &stored.accumulator.definition,
            self.unversioned_fingerprint(stage).map(Literal::u32_unsuffixed).into_iter(),
        );
        Some(quote!(.aggregation(#definition, [#(#functions),*]) #(.with_unversioned(#unversioned, #record))*))
    }

    /// Identifies one version of the schemas of a store. Unlike the fingerprint, the id changes with every detail of
    /// the schemas.
    pub(in crate::internal::services) fn schema_id(&self, stage: StageId) -> Option<u64> {
        let stored = self.names.topology.stored_rows(self.processor, stage)?;
        let mut texts: Vec<String> = stored.rows.iter().flat_map(|payload| self.schema_texts(*payload)).collect();
        texts.extend(stored.accumulator.map(|accumulator| format!("{accumulator:?}")));
        let version = format!("{} {} {}", self.fingerprint(stage)?, stored.can_evolve, texts.join("\n"));
        Some(u64::from_be_bytes(*Sha256::digest(version).first_chunk()?))
    }

    fn schema_texts(&self, payload: Payload) -> Vec<String> {
        let topology = self.names.topology;
        let texts = topology.schemas_of(payload).into_iter().map(|id| {
            if let Some(root) = topology[id].avro_root() {
                return topology.avro.self_contained(&Type::Named(root));
            }
            let document = &topology[id].document;
            let references = document.source().references.iter().flat_map(|reference| reference.text.lines());
            document.normalized() + &references.collect::<String>()
        });
        texts.collect()
    }
}
