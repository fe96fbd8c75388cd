//! The keys and values of a topic as parameters of the methods that produce to it.

use proc_macro2::TokenStream;
use quote::quote;
use syn::parse_quote;
use topology::internal::ir::{Payload, Topic};

use super::names::{Names, ident};

/// A key or value as a parameter and as an argument. A payload that is always null has no parameter.
pub(super) struct Parameter {
    /// The parameter of an `async` method, and of a method whose return value borrows the parameter.
    pub(super) declared: TokenStream,
    pub(super) borrowed: TokenStream,
    pub(super) is_borrowed: bool,
    /// The argument of `send`, which borrows it, and of `queue`, which may take ownership.
    pub(super) sent: TokenStream,
    pub(super) queued: TokenStream,
    pub(super) format: TokenStream,
    pub(super) owned: TokenStream,
}

impl Parameter {
    pub(super) fn new(name: &str, names: &Names<'_>, payload: Payload) -> Self {
        let name = ident(name);
        let passed = names.passed(payload);
        let format = names.format(payload);
        match payload {
            Payload::Nothing => Self::nothing(),
            Payload::Int | Payload::Long => Self {
                declared: quote!(#name: #passed,),
                borrowed: quote!(#name: #passed,),
                is_borrowed: false,
                sent: quote!(&#name),
                queued: quote!(topology_runtime::producer::Payload::Given(#name)),
                format,
                owned: names.owned(payload),
            },
            Payload::Bytes | Payload::String | Payload::Schema(_) => {
                let borrowed: syn::TypeReference = parse_quote!(#passed);
                let borrowed = borrowed.elem;
                Self {
                    declared: quote!(#name: #passed,),
                    borrowed: quote!(#name: &'a #borrowed,),
                    is_borrowed: true,
                    sent: quote!(#name),
                    queued: quote!(topology_runtime::producer::Payload::Lent(#name)),
                    format,
                    owned: names.owned(payload),
                }
            }
            Payload::OneOf(_) => {
                let owned = names.owned(payload);
                Self {
                    declared: quote!(#name: impl Into<#owned>,),
                    borrowed: quote!(#name: impl Into<#owned>,),
                    is_borrowed: false,
                    sent: quote!(&#name.into()),
                    queued: quote!(topology_runtime::producer::Payload::Given(#name.into())),
                    format,
                    owned: names.owned(payload),
                }
            }
        }
    }

    /// The parameter for the keys of a topic.
    pub(super) fn key(names: &Names<'_>, topic: &Topic) -> Self {
        let (payload, format) = (topic.key.value, names.key_format(topic.key.value));
        if !topic.has_null_keys() {
            return Self { format, ..Self::new("key", names, payload) };
        }
        let (passed, owned) = (names.passed(payload), names.owned(payload));
        let given = match payload {
            Payload::Int | Payload::Long => quote!(key),
            Payload::Bytes | Payload::String => quote!(key.map(ToOwned::to_owned)),
            _ => quote!(key.cloned()),
        };
        Self {
            declared: quote!(key: Option<#passed>,),
            borrowed: quote!(key: Option<#passed>,),
            is_borrowed: false,
            sent: quote!(&#given),
            queued: quote!(topology_runtime::producer::Payload::Given(#given)),
            format: quote!(format::Nullable<#format>),
            owned: quote!(Option<#owned>),
        }
    }

    /// The parameter for the values of a topic.
    pub(super) fn value(names: &Names<'_>, topic: &Topic) -> Self {
        Self::named_value("value", names, topic)
    }

    pub(super) fn named_value(name: &str, names: &Names<'_>, topic: &Topic) -> Self {
        let parameter = Self { format: names.value_format(topic), ..Self::new(name, names, topic.value.value) };
        let Some(owned) = names.application_type(topic.value.value) else { return parameter };
        let name = ident(name);
        Self { declared: quote!(#name: &#owned,), borrowed: quote!(#name: &'a #owned,), owned, ..parameter }
    }

    pub(super) fn nothing() -> Self {
        Self {
            declared: TokenStream::new(),
            borrowed: TokenStream::new(),
            is_borrowed: false,
            sent: quote!(&()),
            queued: quote!(topology_runtime::producer::Payload::Lent(&())),
            format: quote!(format::Nothing),
            owned: quote!(()),
        }
    }
}
