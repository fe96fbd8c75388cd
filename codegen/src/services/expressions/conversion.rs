//! Converts the result of an expression to its field, and the wrapper of an inferred type to its value.

use proc_macro2::{Literal, TokenStream};
use quote::quote;
use schema::avro::Logical;
use syn::{Expr, parse_quote};
use topology::expression::Used;
use topology::internal::ir::Payload;
use topology::internal::rust::RustType;
use topology::internal::typing::{Type, Typed};

use super::site::{ReturnKind, Site};
use crate::internal::services::fields::{self, Bound};
use crate::internal::services::names::{Names, ident};

/// The result `value` of an expression in the type that its function returns. `is_path` is whether it is a copy.
pub(super) fn converted(names: &Names<'_>, site: &Site<'_>, (typed, is_path): (&Typed, bool), value: Expr) -> Expr {
    let (target, written) = match &site.kind {
        ReturnKind::Field(field) if !field.is_converted => (field.value_type.clone(), field.rust_type.clone()),
        ReturnKind::Value(Payload::Int) => (Some(RustType::I32), quote!(i32)),
        ReturnKind::Value(Payload::Long) => (Some(RustType::I64), quote!(i64)),
        ReturnKind::Argument(_) | ReturnKind::NullableArgument(_) => {
            let Some(result) = site.accumulated.as_ref().filter(|it| typed.fills(&Type::from(*it), is_path)) else {
                return value;
            };
            if matches!(site.kind, ReturnKind::Argument(_)) {
                return into_field(&value, &names.rust_type(result));
            }
            let converted = into_field(&parse_quote!(value), &names.rust_type(result));
            return parse_quote!(#value.map(|value| #converted));
        }
        _ => return value,
    };
    let is_exact = target.as_ref().is_some_and(|target| typed.is_exactly(&Type::from(target), &value, is_path));
    let value = if is_exact { value } else { into_field(&value, &written) };
    match target.as_ref().and_then(digits).filter(|[most, _]| !(is_exact && is_path && typed.has_at_most(*most))) {
        Some(digits) => {
            let [precision, scale] = digits.map(Literal::u32_unsuffixed);
            parse_quote!(::topology_runtime::expression::with_precision::<#scale, _>(#precision, #value))
        }
        None => value,
    }
}

fn into_field(value: &Expr, field: &TokenStream) -> Expr {
    parse_quote!(::topology_runtime::expression::Computed::<_, #field>::new(#value).into_field())
}

/// The precision and the scale of a decimal field, if a value can exceed that precision.
fn digits(field: &RustType) -> Option<[u32; 2]> {
    match field {
        RustType::Option(inner, _) => digits(inner),
        RustType::Logical(Logical::Decimal { precision: precision @ ..=38, scale }) => Some([*precision, *scale]),
        _ => None,
    }
}

/// How expressions see the value of a wrapper; `None` if they see the payload itself.
pub(super) fn unwrapped(names: &Names<'_>, payload: Payload) -> Option<Bound> {
    names.topology.is_unwrapped(payload).then(|| Some(fields::in_scope(names, payload).first()?.bound)).flatten()
}

/// Binds `key`, `event` and `other` to the values of their wrappers.
pub(super) fn unwrapped_variables(names: &Names<'_>, site: &Site<'_>, used: &Used) -> TokenStream {
    let event = site.replacing_parameters.is_none().then_some((site.event, site.is_optional));
    let variables = [("key", Some((site.key, false))), ("event", event), ("other", site.other)];
    let is_field = |name: &str| site.in_scope(names).iter().any(|field| field.ident == name);
    let variables = variables.into_iter().filter(|(name, _)| used.contains(name) && !is_field(name));
    let bindings = variables.filter_map(|(name, variable)| {
        let (name, (payload, is_optional)) = (ident(name), variable?);
        let value = if unwrapped(names, payload)? == Bound::Copy { quote!(#name.value) } else { quote!(&#name.value) };
        Some(if is_optional { quote!(let #name = #name.map(|#name| #value);) } else { quote!(let #name = #value;) })
    });
    bindings.collect()
}
