//! Generates the module of a service: its typed handler, output or producer, and the functions that run it.

use std::time::Duration;

use topology::internal::ir::{Start, Then, Topology, TypeSource};

use super::names::Names;
use super::source::{self, list, string};
use super::{settings, topics};
use crate::internal::languages::description::{Codec, Consuming, Service};
use crate::internal::languages::template::fill;

pub(super) fn module(topology: &Topology, names: &Names<'_>, service: &Service<'_>) -> String {
    let constant = constant(topology, names, service);
    let settings = settings::class(service).unwrap_or_default();
    let body = if let Some(consumer) = &service.consumer {
        let has_output = !service.writes.is_empty();
        let output = if has_output { output(names, service, consumer) } else { String::new() };
        let callbacks = consumer.reads.iter().map(|topic| format!("handler.on_{}", names.topic(*topic).1));
        let mut arguments = vec!["handler".to_owned(), list("[", &callbacks.collect::<Vec<_>>(), "]", 2)];
        arguments.extend(has_output.then(|| "Output".to_owned()));
        fill!(
            include_str!("templates/consumer.py.txt"),
            constant,
            settings,
            output,
            name = service.name,
            methods = handler_methods(names, service, consumer),
            handlers = list("_processor.Handlers(", &arguments, ")", 1),
        )
    } else {
        let methods = producer_methods(names, service, Calling::Blocking);
        let async_methods = producer_methods(names, service, Calling::Awaited);
        fill!(include_str!("templates/producer.py.txt"), constant, settings, methods, async_methods)
    };
    let standard = [
        ("_abc", "import abc as _abc"),
        ("_builtins", "import builtins as _builtins"),
        ("_collections", "import collections.abc as _collections"),
        ("_dataclasses", "import dataclasses as _dataclasses"),
        ("_datetime", "import datetime as _datetime"),
        ("_functools", "import functools as _functools"),
        ("_typing", "import typing as _typing"),
    ];
    let has_events = all_topics(service).any(|topic| topics::has_schema(names.topic(topic).0));
    let own = [
        ("", if has_events { "from .. import events, runtime, topics" } else { "from .. import runtime, topics" }),
        ("_async_producer", "from ..runtime import async_producer as _async_producer"),
        ("_consumer", "from ..runtime import consumer as _consumer"),
        ("_handler_context", "from ..runtime import handler_context as _handler_context"),
        ("_output", "from ..runtime import output as _output"),
        ("_processor", "from ..runtime import processor as _processor"),
        ("_producer", "from ..runtime import producer as _producer"),
        ("_service", "from ..runtime import service as _service"),
        ("_testing", "from ..runtime import testing as _testing"),
        ("_values", "from ..runtime import values as _values"),
        ("_variables", "from ..runtime import variables as _variables"),
    ];
    source::module(&doc(service), &[&standard, &own], &body)
}

pub(super) fn doc(service: &Service<'_>) -> String {
    let kind = if service.consumer.is_some() { "consumer" } else { "producer" };
    let doc = service.doc.filter(|doc| !doc.trim().is_empty());
    doc.map_or_else(|| format!("The {kind} `{}`.", service.name), str::to_owned)
}

fn all_topics(service: &Service<'_>) -> impl Iterator<Item = usize> {
    service.consumer.iter().flat_map(|consumer| &consumer.reads).chain(&service.writes).copied()
}

fn constant(topology: &Topology, names: &Names<'_>, service: &Service<'_>) -> String {
    let topics = |key: &str, topics: &[usize]| {
        let constants: Vec<String> = topics.iter().map(|topic| topic_constant(names, *topic)).collect();
        (!topics.is_empty()).then(|| list(&format!("{key}=["), &constants, "]", 1))
    };
    let mut arguments = vec![format!("topology={}", string(names.description.name))];
    arguments.push(format!("name={}", string(service.name)));
    arguments.extend(service.consumer.as_ref().and_then(|consumer| topics("reads", &consumer.reads)));
    arguments.extend(topics("writes", &service.writes));
    arguments.extend(settings::declarations(service));
    arguments.extend(settings::of_other_services(topology, service));
    arguments.extend(service.consumer.iter().flat_map(policy));
    let dead_letters = service.consumer.as_ref().and_then(|consumer| consumer.declared_dead_letters);
    arguments.extend(dead_letters.map(|topic| format!("declared_dead_letters={}", topic_constant(names, topic))));
    let batch_wait = service.consumer.as_ref().and_then(|consumer| consumer.batch_wait);
    arguments.extend(batch_wait.map(|wait| format!("batch_wait={:?}", wait.as_secs_f64())));
    let filters = service.consumer.iter().flat_map(|consumer| &consumer.type_filters).map(|(topic, source)| {
        let header = if let TypeSource::Header(name) = source { string(name) } else { "None".to_owned() };
        format!("({}, {header})", topic_constant(names, *topic))
    });
    let filters: Vec<String> = filters.collect();
    arguments.extend((!filters.is_empty()).then(|| list("type_filters=[", &filters, "]", 1)));
    let class = if service.consumer.is_some() { "ConsumerService" } else { "Service" };
    list(&format!("_SERVICE = _service.{class}("), &arguments, ")", 0)
}

fn policy(consumer: &Consuming<'_>) -> Vec<String> {
    let seconds = |time: Duration| format!("{:?}", time.as_secs_f64());
    let start = match consumer.start {
        Start::Earliest => "earliest",
        Start::Latest => "latest",
    };
    let then = match consumer.on_error.then {
        Then::Stop => "stop",
        Then::Skip => "skip",
        Then::DeadLetter => "dead_letter",
    };
    let mut arguments = vec![
        format!("group={}", string(consumer.group)),
        format!("start=\"{start}\""),
        format!("retries={}", consumer.on_error.retries),
        format!("backoff=({}, {})", seconds(consumer.on_error.backoff_min), seconds(consumer.on_error.backoff_max)),
        format!("then=\"{then}\""),
    ];
    let retry = consumer.retry_topics.iter().map(|(name, delay)| format!("({}, {})", string(name), seconds(*delay)));
    let retry: Vec<String> = retry.collect();
    arguments.extend((!retry.is_empty()).then(|| list("retry_topics=[", &retry, "]", 1)));
    arguments.extend(consumer.dead_letters.iter().map(|name| format!("dead_letters={}", string(name))));
    arguments.extend(consumer.is_broadcast.then(|| "is_broadcast=True".to_owned()));
    arguments.extend(consumer.batch.map(|records| format!("batch={records}")));
    arguments.extend(consumer.deadline.map(|deadline| format!("deadline={}", seconds(deadline))));
    arguments.extend(consumer.concurrency.map(|records| format!("concurrency={records}")));
    arguments.extend(consumer.assignor.map(|assignor| format!("assignor={}", string(assignor.as_str()))));
    arguments.extend(
        consumer.inherited_headers.map(|names| {
            list("inherited_headers=[", &names.iter().map(|name| string(name)).collect::<Vec<_>>(), "]", 1)
        }),
    );
    arguments
}

fn topic_constant(names: &Names<'_>, topic: usize) -> String {
    format!("topics.{}", names.topic(topic).1.to_uppercase())
}

fn handler_methods(names: &Names<'_>, service: &Service<'_>, consumer: &Consuming<'_>) -> String {
    let template = r#"
        @_abc.abstractmethod
        {{signature}}
            """Handles {{input}} of `{{topic}}`."""
    "#;
    let input = if consumer.batch.is_some() { "consecutive records of one partition" } else { "a record" };
    let methods = consumer.reads.iter().map(|topic| {
        let signature = signature(names, service, *topic, ("runtime.", ""));
        fill!(template, signature, input, topic = names.topic(*topic).0.name)
    });
    methods.collect::<Vec<_>>().join("\n")
}

/// The first line of a handler's method. The prefixes are those of the run-time types and of the service's module.
pub(super) fn signature(names: &Names<'_>, service: &Service<'_>, topic: usize, prefixes: (&str, &str)) -> String {
    let ((topic, name), (runtime, module)) = (names.topic(topic), prefixes);
    let (key, value) = topics::types(names, topic);
    let (message, consumer) = (format!("{runtime}Message[{key}, {value}]"), service.consumer.as_ref());
    let is_batch = consumer.is_some_and(|consumer| consumer.batch.is_some());
    let input = if is_batch { format!("messages: list[{message}]") } else { format!("message: {message}") };
    let mut parameters = vec!["self".to_owned(), input, format!("context: {runtime}Context")];
    parameters.extend((!service.writes.is_empty()).then(|| format!("output: {module}Output")));
    // The generated class has positional parameters, so that an implementation may name them differently.
    parameters.extend(module.is_empty().then(|| "/".to_owned()));
    let keyword = if consumer.is_some_and(|consumer| consumer.concurrency.is_some()) { "async def" } else { "def" };
    list(&format!("{keyword} on_{name}("), &parameters, ") -> None:", 1)
}

/// One kind of method that writes a record.
struct Writing<'a> {
    verb: &'a str,
    result: &'a str,
    /// The template of the documentation.
    doc: &'a str,
    /// The options that concern the input record, with their annotations.
    options: &'a [(&'a str, &'a str)],
    calling: Calling,
}

#[derive(Clone, Copy)]
enum Calling {
    Blocking,
    Awaited,
}

fn output(names: &Names<'_>, service: &Service<'_>, consumer: &Consuming<'_>) -> String {
    const REPLACE_HEADERS: (&str, &str) = ("replace_headers", "runtime.Headers");
    let (doc, options): (_, &[_]) = if consumer.batch.is_some() {
        let doc = "Writes a record to `{{topic}}`, with the timestamp and the inherited headers of `follows`.";
        (doc, &[("follows", "runtime.Message[_typing.Any, _typing.Any]"), REPLACE_HEADERS])
    } else {
        let doc = "Writes a record to `{{topic}}`, with the timestamp and the inherited headers of the input record.";
        (doc, &[REPLACE_HEADERS])
    };
    let writing = Writing { verb: "send", result: "None", doc, options, calling: Calling::Blocking };
    let methods: Vec<String> = service.writes.iter().map(|topic| method(names, *topic, &writing)).collect();
    fill!(include_str!("templates/output.py.txt"), methods = methods.join("\n"))
}

fn producer_methods(names: &Names<'_>, service: &Service<'_>, calling: Calling) -> String {
    let kinds = [
        ("queue", "None", "Queues a record for `{{topic}}`. If it is not written, `flush` raises `SendError`."),
        ("send", "runtime.Delivery", "Writes a record to `{{topic}}`, and waits for its acknowledgement."),
    ];
    let mut methods = Vec::new();
    for topic in &service.writes {
        for (verb, result, doc) in kinds {
            methods.push(method(names, *topic, &Writing { verb, result, doc, options: &[], calling }));
        }
    }
    methods.join("\n")
}

fn method(names: &Names<'_>, index: usize, writing: &Writing<'_>) -> String {
    let (topic, name) = names.topic(index);
    let (key, value) = topics::types(names, topic);
    let (mut parameters, mut arguments) = (vec!["self".to_owned()], vec![topic_constant(names, index)]);
    for (side, codec, annotation) in [("key", &topic.key, key), ("value", &topic.value, value)] {
        parameters.extend((*codec != Codec::Nothing).then(|| format!("{side}: {annotation}")));
        arguments.push(if *codec == Codec::Nothing { "None" } else { side }.to_owned());
    }
    parameters.push("*".to_owned());
    let options = [("headers", "runtime.Headers"), ("timestamp", "int"), ("partition", "int")];
    for (option, annotation) in options.iter().chain(writing.options) {
        parameters.push(format!("{option}: {annotation} | None = None"));
    }
    arguments.extend(options.map(|(option, _)| option.to_owned()));
    arguments.extend(writing.options.iter().map(|(option, _)| format!("{option}={option}")));
    let Writing { verb, result, doc, calling, .. } = *writing;
    let (def, wait) = match calling {
        Calling::Blocking => ("def", ""),
        Calling::Awaited => ("async def", "await "),
    };
    let template = r#"
        {{signature}}
            """{{doc}}"""
            {{call}}
    "#;
    let signature = list(&format!("{def} {verb}_{name}("), &parameters, &format!(") -> {result}:"), 1);
    let doc = fill!(doc, topic = topic.name);
    let keyword = if result == "None" { "" } else { "return " };
    let call = list(&format!("{keyword}{wait}self._{verb}("), &arguments, ")", 2);
    fill!(template, signature, doc, call)
}
