//! Generates the type for a service's custom settings.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use topology::internal::ir::{Service, SettingKind, Topology};

use super::names::ident;
use super::preamble::service_type;
use crate::internal::events::doc;

/// The struct `Settings`, with one field per setting; `None` if the service has no settings.
pub(super) fn of(topology: &Topology, service: &Service) -> Option<TokenStream> {
    if service.settings.is_empty() {
        return None;
    }
    let name = type_name(service);
    let current = service.flow_reads_settings().then(current);
    let title = format!(" The settings of `{}`, read from environment variables.", service.name);
    let fields = service.settings.iter().map(|setting| {
        let field = ident(&setting.field());
        let doc = doc::of(setting.doc.as_deref(), &format!("The setting `{}`.", setting.name));
        let rust_type = rust_type(setting.kind);
        quote!(#doc pub #field: #rust_type,)
    });
    let reads = service.settings.iter().map(|setting| {
        let field = ident(&setting.field());
        let name = setting.name.as_str();
        let default = setting.default.as_ref().map_or_else(|| quote!(None), |default| quote!(Some(#default)));
        quote!(#field: own.take(#name, #default))
    });
    let reader = process_reader(topology, service);
    Some(quote! {
        #[doc = #title]
        #[derive(Clone, Debug)]
        pub struct #name {
            #(#fields)*
        }

        impl #name {
            /// Reads the settings and passes them to `run`. If any setting is missing or cannot be parsed, reports all
            /// problems at once and returns exit code 1.
            pub fn with(run: impl FnOnce(Self) -> ExitCode) -> ExitCode {
                topology_runtime::own_settings::read(#reader, run)
            }

            /// Reads the settings of a service inside an application.
            ///
            /// # Errors
            ///
            /// Fails if any setting is missing or cannot be parsed.
            pub fn from_config(config: &embed::Config) -> Result<Self, embed::Error> {
                topology_runtime::own_settings::from_config(config, Self::read)
            }

            #current

            fn read(own: &mut topology_runtime::own_settings::OwnSettings) -> Self {
                Self { #(#reads),* }
            }
        }
    })
}

/// The function that reads the settings of a whole process. It takes those of the guests too, which would otherwise be
/// refused as unknown.
fn process_reader(topology: &Topology, service: &Service) -> TokenStream {
    let settings = topology.guests(service).flat_map(|guest| &guest.settings);
    let names: Vec<&str> = settings.map(|setting| setting.name.as_str()).collect();
    if names.is_empty() {
        return quote!(Self::read);
    }
    quote!(|own| {
        let settings = Self::read(own);
        #(own.take::<String>(#names, Some(""));)*
        settings
    })
}

pub(crate) fn type_name(service: &Service) -> Ident {
    ident(if service_type(&service.name) == "Settings" { "OwnSettings" } else { "Settings" })
}

/// The builder call that makes a processor read its settings at startup, if its flow uses them.
pub(super) fn registration(service: &Service) -> Option<TokenStream> {
    let name = type_name(service);
    service.flow_reads_settings().then(|| quote!(.reads_settings(#name::read)))
}

fn current() -> TokenStream {
    quote! {
        /// The settings of the running service, for its expressions and functions.
        ///
        /// # Panics
        ///
        /// If it is called anywhere else, except inside [`testing::with_settings`].
        #[track_caller]
        pub fn current() -> &'static Self {
            topology_runtime::current_settings()
        }
    }
}

fn rust_type(kind: SettingKind) -> TokenStream {
    match kind {
        SettingKind::String => quote!(String),
        SettingKind::Int => quote!(i64),
        SettingKind::Float => quote!(f64),
        SettingKind::Bool => quote!(bool),
        SettingKind::Duration => quote!(std::time::Duration),
        SettingKind::Secret => quote!(topology_runtime::Secret),
    }
}
