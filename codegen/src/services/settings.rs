//! The type of a service's own settings.

use proc_macro2::TokenStream;
use quote::quote;
use topology::ir::{Service, SettingKind};
use topology::rust::ident::snake_case;

use super::head::service_type;
use super::names::ident;
use crate::events::doc;

/// `Settings`, with a field for each; nothing if the service has none.
pub(super) fn of(service: &Service) -> Option<TokenStream> {
    if service.settings.is_empty() {
        return None;
    }
    let name = ident(if service_type(&service.name) == "Settings" { "OwnSettings" } else { "Settings" });
    let title = format!(" The settings of `{}`, read from environment variables.", service.name);
    let fields = service.settings.iter().map(|setting| {
        let field = ident(&snake_case(setting.name.as_str()));
        let doc = doc::of(setting.doc.as_deref(), &format!("The setting `{}`.", setting.name));
        let rust_type = rust_type(setting.kind);
        quote!(#doc pub #field: #rust_type,)
    });
    let reads = service.settings.iter().map(|setting| {
        let field = ident(&snake_case(setting.name.as_str()));
        let name = setting.name.as_str();
        let default = setting.default.as_ref().map_or_else(|| quote!(None), |default| quote!(Some(#default)));
        quote!(#field: own.take(#name, #default))
    });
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
                topology_runtime::own_settings::read(Self::read, run)
            }

            /// Reads the settings of a service inside an application.
            ///
            /// # Errors
            ///
            /// Fails if any setting is missing or cannot be parsed.
            pub fn from_config(config: &embed::Config) -> Result<Self, embed::Error> {
                topology_runtime::own_settings::from_config(config, Self::read)
            }

            fn read(own: &mut topology_runtime::own_settings::OwnSettings) -> Self {
                Self { #(#reads),* }
            }
        }
    })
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
