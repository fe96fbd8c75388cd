//! Generates the crate of a processor: its flow, and `run`. The user implements only the calls to external systems.

use std::collections::BTreeMap;

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use schema::internal::CollectMap as _;
use syn::parse_quote;
use topology::internal::compatibility::{TableLookup, table_lookups};
use topology::internal::ir::{Guarantee, Processor, Service, ServiceKind, TopicId};
use topology::internal::typing::Types;

use super::flow::Flow;
use super::names::{Names, StageNames, ident};
use super::{Module, decider, expressions, flow, preamble, settings};

pub(super) fn modules(
    (names, types): (&Names<'_>, &Types<'_>),
    service: &Service,
    processor: &Processor,
    example: &TokenStream,
) -> Vec<Module> {
    let (stages, processor) = (StageNames::new(processor), &processor.without_unused_keys());
    let flow = Flow::new(names, service, processor, &stages);
    // No expression uses a key that may be null.
    let seen_by_expressions = processor.without_keys(&flow.optional_keys);
    let expressions = expressions::module((names, types), service, &seen_by_expressions, &stages)
        .map(|file| (expressions::PATH, file));
    let state = flow::state::module(&flow, service).map(|file| ("src/state.rs", file));
    let aggregate = decider::module(names, service).map(|file| (decider::PATH, file));
    let others: Vec<Module> = expressions.into_iter().chain(state).chain(aggregate).collect();
    let sites = expressions::sites(names, processor, &stages);
    let has_headers = sites.iter().any(|site| expressions::uses_header(names, site, processor));
    let headers = has_headers.then(|| quote!(.with_headers()));
    let library = library(names, service, (&flow, headers.as_ref()), &others, example);
    let modules = [("src/flow.rs", flow::module(&flow, service)), ("src/lib.rs", library)];
    modules.into_iter().chain(others).collect()
}

fn library(
    names: &Names<'_>,
    service: &Service,
    (flow, headers): (&Flow<'_>, Option<&TokenStream>),
    others: &[Module],
    example: &TokenStream,
) -> syn::File {
    let Some(reading) = service.reading() else { return parse_quote!() };
    let aggregate = service.processor().and_then(Processor::aggregate);
    let rules = aggregate.map(|_| {
        let (name, event) = (decider::aggregate(service), decider::event(service));
        let event = event.map(|event| quote!(, #event));
        quote!(
            pub use aggregate::{#name, Aggregate #event};
            pub use topology_runtime::stream::Rejection;
        )
    });
    let (commands, sources) = (commands(names, service), flow.inputs());
    let enricher = flow.enricher();
    let usage = match (&enricher, aggregate) {
        (Some((name, _)), _) => format!("Implement [`{name}`] and pass it to [`run`]."),
        (None, Some(_)) => "Its logic is your implementation of [`Aggregate`]. Call [`run`] to start it.".to_owned(),
        (None, None) => "Its logic is the flow in the manifest. Call [`run`] to start it.".to_owned(),
    };
    let head = names.library_head(service, &usage, example);
    let [enricher, parameter, argument, shared] = enricher.map_or_default(with_handler);
    let enrichments = flow.enrichments();
    let events = names.crate_exports();
    let constant = names.service_constant(&service.name);
    let settings = settings::of(names.topology, service);
    let reads_settings = settings::registration(service);
    let group = reading.group.as_str();
    let start = preamble::start(reading.start);
    let on_error = preamble::on_error(&reading.on_error);
    let guarantee = preamble::guarantee(reading);
    let [failures, failure_topics] = preamble::failure_topics(names.topology, service).unwrap_or_default();
    let guarantee_doc = format!(" {}", guarantee_text(service, reading.guarantee));
    let error_doc = format!(" {}", preamble::on_error_text(&reading.on_error));
    let globals = service.processor().map_or_default(Processor::globals);
    let globals = globals.into_iter().map(|topic| names.constant(topic));
    let sinks: BTreeMap<TopicId, _> =
        service.writes().map(|topic| (topic.value, names.constant(topic.value))).collect_map();
    let sinks = sinks.into_values();
    let standby = service.processor().and_then(|processor| processor.standby).map(|_| quote!(.standby()));
    let globals_on_disk =
        service.processor().is_some_and(Processor::has_globals_on_disk).then(|| quote!(.globals_on_disk()));
    let (replay_scope, holds_back) = (replay_scope(names, service), holds_back(names, service));
    let [flow_record, declares_flow] = flow_record(names, service).unwrap_or_default();
    let stages = flow.counted();
    let others = others.iter().filter_map(|(path, _)| Some(ident(path.strip_prefix("src/")?.strip_suffix(".rs")?)));
    let others = others.map(|name| quote!(mod #name;));
    let functions = service.processor().and_then(|processor| processor.functions.as_ref()).map(|functions| {
        // The path is relative to the directory of the generated `lib.rs`.
        let path = format!("../../../{}", functions.path);
        let files = names.topology.processors().filter_map(|(_, processor)| processor.functions.as_ref());
        let is_shared = files.filter(|file| file.path == functions.path).count() > 1;
        let unused = is_shared.then(|| quote!(#[allow(dead_code, reason = "other processors use this file too")]));
        quote!(#[path = #path] #unused mod functions;)
    });
    let repartitions = flow.topics.iter().filter_map(|topic| match topic.role {
        role if role.is_changelog() => None,
        role => Some(flow.constant(role)),
    });
    parse_quote! {
        #head

        pub mod topics;
        mod flow;
        #functions
        #(#others)*

        use std::process::ExitCode;
        use std::time::Duration;

        use topology_runtime::{OnError, Processor, ServiceInfo, Start, Then};

        #events
        pub use topology_runtime::{embed, testing};
        #rules

        #constant

        #settings

        #failures

        #flow_record

        #enricher

        /// Runs the service until the process receives a shutdown signal or a failed record stops it.
        ///
        #[doc = #guarantee_doc]
        ///
        #[doc = #error_doc]
        pub fn run(#parameter) -> ExitCode {
            processor(#argument).run()
        }

        /// Builds the service, to [`spawn`](Processor::spawn) it in an application or to test it in a [`Harness`](testing::Harness).
        pub fn processor(#parameter) -> Processor {
            #shared
            Processor::new(SERVICE, #group)
                .start(#start)
                .on_error(#on_error)
                #guarantee
                #failure_topics
                #(#sources)*
                #(#enrichments)*
                #headers
                #reads_settings
                #commands
                #standby
                #globals_on_disk
                #replay_scope
                #holds_back
                #declares_flow
                .stages(&[#(#stages),*])
                #(.global(topics::#globals))*
                #(.sink(topics::#sinks))*
                #(.repartition(state::#repartitions))*
        }
    }
}

/// The builder calls with the facts that a replay needs from the manifest.
fn replay_scope(names: &Names<'_>, service: &Service) -> Option<TokenStream> {
    service.processor().filter(|processor| processor.has_state() && !service.is_aggregate())?;
    let (tables, warnings) = (names.topology.rebuilt_tables(service), names.topology.rebuild_warnings(service));
    let mut lookups = table_lookups(names.topology, service);
    let is_sink = |name: &str| service.writes().any(|topic| names.topology[topic.value].name.as_str() == name);
    lookups.retain(|lookup| tables.contains(&lookup.dependent.as_str()) || !is_sink(&lookup.dependent));
    let entries = lookups.iter().map(|TableLookup { table, store, dependent }| {
        let store = store.as_ref().map_or_else(|| quote!(None), |store| quote!(Some(#store)));
        quote!((#table, #store, #dependent))
    });
    let table_lookups = (!lookups.is_empty()).then(|| quote!(.table_lookups(&[#(#entries),*])));
    Some(quote!(.replay_scope(&[#(#tables),*], &[#(#warnings),*]) #table_lookups))
}

/// The builder calls with the stages that hold back results, and with the earlier names of sinks.
fn holds_back(names: &Names<'_>, service: &Service) -> Option<TokenStream> {
    let pending = names.topology.pending_results(service, service.processor()?);
    let pairs = pending.holders.iter().map(|(topic, holder)| quote!((#topic, #holder)));
    let holders = pending.has_state.then(|| quote!(.holds_back(&[#(#pairs),*])));
    let former: Vec<&str> =
        service.writes().filter_map(|topic| Some(names.topology[topic.value].was.as_ref()?.value.as_str())).collect();
    let former = (!former.is_empty()).then(|| quote!(.former_sinks(&[#(#former),*])));
    Some(quote!(#holders #former))
}

/// The constant with the flow record, and the builder call that declares it. An aggregate has none.
fn flow_record(names: &Names<'_>, service: &Service) -> Option<[TokenStream; 2]> {
    let lines = names.flow_record(&service.name).filter(|_| !service.is_aggregate())?.to_lines();
    let constant = quote! {
        /// What the processor compares with its earlier flows when it starts.
        const FLOW_RECORD: &[&str] = &[#(#lines),*];
    };
    Some([constant, quote!(.flow_record(FLOW_RECORD))])
}

/// The builder call that declares the command topic of an aggregate.
fn commands(names: &Names<'_>, service: &Service) -> Option<TokenStream> {
    let constant = names.constant(service.reads().next().filter(|_| service.is_aggregate())?.value);
    Some(quote!(.commands(topics::#constant)))
}

/// The code for a service that takes a handler: the trait, the parameter, the argument, and the `Arc` that shares it.
fn with_handler((name, item): (Ident, TokenStream)) -> [TokenStream; 4] {
    let item = quote!(pub use topology_runtime::HandlerError; #item);
    [item, quote!(handler: impl #name), quote!(handler), quote!(let handler = std::sync::Arc::new(handler);)]
}

/// Describes the processing guarantee. A stateful flow is exactly-once regardless of the manifest.
fn guarantee_text(service: &Service, guarantee: Guarantee) -> &'static str {
    let is_stateful = matches!(&service.kind, ServiceKind::Processor(processor) if processor.has_state());
    if is_stateful || guarantee == Guarantee::ExactlyOnce {
        "Exactly-once: a record's offset is committed in the same transaction as its output and state changes."
    } else {
        "At-least-once: a record is committed after its output is acknowledged, and may be reprocessed after a crash."
    }
}
