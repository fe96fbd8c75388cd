//! An OTLP/HTTP receiver that decodes requests with the official Protobuf definitions.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use axum::body::Bytes;
use axum::{Router, routing};
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::trace::v1::Span;
use prost::Message as _;
use tokio::runtime::Runtime;

use super::jaeger::Jaeger;

/// A receiver, which listens until it is dropped.
pub(crate) struct Receiver {
    pub(super) url: String,
    spans: Arc<Mutex<Vec<Span>>>,
    _jaeger: Option<Jaeger>,
    _runtime: Runtime,
}

impl Receiver {
    pub(crate) fn start() -> Self {
        let (runtime, spans) = (Runtime::new().expect("a runtime can be created"), Arc::<Mutex<Vec<Span>>>::default());
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).expect("a port is free");
        let (url, received) =
            (format!("http://{}", listener.local_addr().expect("the listener is bound")), Arc::clone(&spans));
        let receive = move |body: Bytes| async move {
            for batch in ExportTraceServiceRequest::decode(body).expect("the request is OTLP").resource_spans {
                let resource = batch.resource.expect("the batch has a resource");
                for mut span in batch.scope_spans.into_iter().flat_map(|scope| scope.spans) {
                    span.attributes.extend(resource.attributes.iter().cloned());
                    received.lock().expect("the lock is not poisoned").push(span);
                }
            }
        };
        runtime.spawn(axum::serve(listener, Router::new().route("/v1/traces", routing::post(receive))).into_future());
        Self { url, spans, _jaeger: None, _runtime: runtime }
    }

    /// A receiver behind Jaeger. Its URL is that of Jaeger, which forwards the spans that it accepts.
    pub(super) fn behind_jaeger() -> Self {
        let program = std::env::var_os("TOPOLOGY_TEST_JAEGER");
        let program = program.expect("TOPOLOGY_TEST_JAEGER names a Jaeger binary; `cargo xtask test soak` sets it");
        let receiver = Self::start();
        let jaeger = Jaeger::start(&program, &receiver.url);
        Self { url: format!("http://{}", jaeger.address), _jaeger: Some(jaeger), ..receiver }
    }

    /// The received spans, each with the attributes of its resource.
    pub(super) fn spans(&self) -> Vec<Span> {
        self.spans.lock().expect("the lock is not poisoned").clone()
    }

    /// Each distinct tree of spans as indented text, with the number of its occurrences.
    pub(super) fn trees(&self) -> BTreeMap<String, usize> {
        let (spans, mut trees) = (self.spans(), BTreeMap::new());
        for root in spans.iter().filter(|span| !spans.iter().any(|parent| is_child(span, parent))) {
            *trees.entry(tree(root, &spans, 0)).or_default() += 1;
        }
        trees
    }
}

fn tree(span: &Span, all: &[Span], depth: usize) -> String {
    let mut line = format!("\n{}{}: {}", " ".repeat(depth), attribute(span, "service.name"), span.name);
    if span.status.as_ref().is_some_and(|status| !status.message.is_empty()) {
        line += &format!(" ({}, {} events)", attribute(span, "error.type"), span.events.len());
    }
    let children = all.iter().filter(|child| is_child(child, span));
    let mut children: Vec<String> = children.map(|child| tree(child, all, depth + 1)).collect();
    children.sort();
    line + &children.concat()
}

pub(super) fn is_child(span: &Span, parent: &Span) -> bool {
    (&span.trace_id, &span.parent_span_id) == (&parent.trace_id, &parent.span_id)
}

/// The value of an attribute as text, which is empty if it is missing.
pub(super) fn attribute(span: &Span, key: &str) -> String {
    match span.attributes.iter().find(|pair| pair.key == key).and_then(|pair| pair.value.clone()?.value) {
        Some(Value::StringValue(text)) => text,
        Some(Value::IntValue(number)) => number.to_string(),
        _ => String::new(),
    }
}
