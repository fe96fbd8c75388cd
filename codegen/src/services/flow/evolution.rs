//! Declares the schemas of stored rows, with which a store reads the values of other versions.

use proc_macro2::{Literal, TokenStream};
use quote::quote;
use schema::avro::Type;
use sha2::{Digest as _, Sha256};
use topology::ir::{FlowRole, FlowTopic, Part, Payload, StageId};

use super::Flow;
use crate::services::names::ident;

impl Flow<'_> {
    /// The function `schemas` of a sub-topology's state, if any of its stores holds rows with a schema.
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
        Some(quote!(stream::StoreSchema::new(#changelog, #id, #fingerprint, stream::Layout::#layout) #(#rows)* #fixed))
    }

    /// Identifies one version of the schemas of a store. Unlike its fingerprint, it changes with every detail of them.
    pub(in crate::services) fn schema_id(&self, stage: StageId) -> Option<u64> {
        let stored = self.names.topology.stored_rows(self.processor, stage)?;
        let texts: Vec<String> = stored.rows.iter().flat_map(|payload| self.schema_texts(*payload)).collect();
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
