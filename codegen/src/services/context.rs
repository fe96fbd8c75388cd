//! Passes the event time and the window of a record to the expressions that use them.

use proc_macro2::TokenStream;
use quote::quote;
use topology::expression::Used;
use topology::internal::ir::{Processor, RecordContext, Stage};

use super::fields;
use super::flow::mentions;
use super::names::Names;

/// For each stage, the variables that its expressions use. A field or a function of the same name takes precedence.
pub(super) fn used(names: &Names<'_>, processor: &Processor) -> Vec<RecordContext> {
    let uses = |stage: &Stage, name: &str| {
        let is_function = processor.functions.as_ref().is_some_and(|functions| functions.names.contains(name));
        let is_field = |input: &Stage| fields::in_scope(names, input.value).iter().any(|field| field.ident == name);
        let records = if stage.is_cogroup() { stage.inputs.len() } else { 1 };
        let expressions = stage.expressions().into_iter().filter(|(expression, _)| expression.text.contains(name));
        expressions.filter_map(|(expression, _)| expression.parse().ok()).any(|syntax| Used::of(&syntax).contains(name))
            && !is_function
            && !processor.inputs(stage).take(records).all(is_field)
    };
    let contexts = processor.flow.iter().zip(processor.record_contexts()).map(|(stage, available)| RecordContext {
        has_time: available.has_time && uses(stage, RecordContext::TIME),
        has_window: available.has_window && uses(stage, RecordContext::WINDOW),
    });
    contexts.collect()
}

/// The parameters that follow the event in the function of an expression.
pub(super) fn parameters(context: RecordContext) -> TokenStream {
    let time = context.has_time.then(|| quote!(, event_time: ::topology_runtime::codec::TimestampMillis));
    let window = context.has_window.then(|| quote!(, window: ::topology_runtime::stream::Window));
    quote!(#time #window)
}

pub(super) fn arguments(context: RecordContext) -> TokenStream {
    let time = context.has_time.then(|| quote!(, record_time));
    let window = context.has_window.then(|| quote!(, record_window));
    quote!(#time #window)
}

/// Prepends the definitions of the context arguments that `body` uses.
pub(super) fn define(body: &TokenStream) -> TokenStream {
    let time = mentions(body, "record_time")
        .then(|| quote!(let record_time = topology_runtime::codec::TimestampMillis(output.time());));
    let window = mentions(body, "record_window").then(|| quote!(let record_window = output.window_bounds();));
    quote!(#time #window #body)
}
