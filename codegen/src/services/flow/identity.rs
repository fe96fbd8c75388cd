//! Declares what the content of each state store depends on, so that the service can reject the state of an
//! incompatible flow.

use codec::state_identity::StateIdentity;
use proc_macro2::TokenStream;
use quote::quote;
use topology::internal::compatibility::StateIdentities;
use topology::internal::ir::{FlowRole, FlowTopic, Part, SettingKind};

use super::Flow;
use crate::internal::services::names::ident;
use crate::internal::services::settings;

impl Flow<'_> {
    /// The function `identities` of a sub-topology's state, unless it is that of an event-sourced aggregate.
    pub(super) fn store_identities(
        &self,
        part: &Part,
        topics: &[FlowTopic],
        all: &StateIdentities,
    ) -> Option<TokenStream> {
        let stores = part.stages.iter().filter_map(|id| {
            let changelog = topics.iter().find(|topic| topic.role == FlowRole::Changelog(*id))?;
            let identity = self.store_identity(changelog.name.as_str(), all.get(id)?);
            let inputs: Vec<FlowRole> = self.partial_inputs(id.0).map(FlowRole::Repartition).collect();
            if inputs.is_empty() {
                return Some(identity);
            }
            let names = topics.iter().filter(|topic| inputs.contains(&topic.role)).map(|topic| topic.name.as_str());
            let partials = self.state.partial(id.0);
            Some(quote!(#identity.with_partials::<#partials>(&[#(#names),*])))
        });
        let stores: Vec<TokenStream> = stores.collect();
        (!stores.is_empty())
            .then(|| quote! { fn identities() -> Vec<stream::StoreIdentity> { Vec::from([#(#stores),*]) } })
    }

    fn store_identity(&self, changelog: &str, identity: &StateIdentity) -> TokenStream {
        let json = serde_json::to_string(identity).expect("an identity has only strings, numbers and lists");
        let json: TokenStream = if json.contains("\"#") {
            quote!(#json)
        } else {
            format!("r#\"{json}\"#").parse().expect("it is a literal")
        };
        // The service reads the source that it was compiled from, which can be newer than this code.
        let has_names = identity.dependencies.values().any(|dependency| dependency.names.is_some());
        let files = self.processor.functions.iter().filter(|_| has_names).flat_map(|functions| &functions.files);
        let files = files.map(|(path, _)| {
            let relative = format!("../../../{path}");
            quote!(.with_file(#path, include_str!(#relative)))
        });
        let crates = self.processor.dependencies.as_file().filter(|_| has_names);
        let crates = crates.map(|(path, text)| quote!(.with_file(#path, #text)));
        let owner = settings::type_name(self.service);
        let settings = identity.settings.iter().zip(&self.service.settings).map(|(declared, setting)| {
            let (name, field) = (&declared.name, ident(&setting.field()));
            let text = match setting.kind {
                SettingKind::String => quote!(clone()),
                SettingKind::Secret => quote!(reveal().to_owned()),
                SettingKind::Duration => quote!(as_nanos().to_string()),
                SettingKind::Int | SettingKind::Float | SettingKind::Bool => quote!(to_string()),
            };
            quote!(.with_setting(#name, || crate::#owner::current().#field.#text))
        });
        quote!(stream::StoreIdentity::new(#changelog, #json) #(#files)* #crates #(#settings)*)
    }
}
