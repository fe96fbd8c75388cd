//! Generates the class of each service, with only its own topics and settings, and its stub.

use std::collections::BTreeSet;
use std::time::Duration;

use topology::internal::ir::{Setting, SettingKind, Start, Then, TypeSource};

use super::names;
use super::packages::{Claim, Packages};
use super::source::{Source, reference};
use super::syntax::{comment, javadoc, lines, list, literal, paragraphs, parameter_tag};
use super::topics::{Topic, Topics};
use crate::file::File;
use crate::internal::languages::description::{Codec, Consuming, Description, Service};

const NESTED: [&str; 7] = ["AsyncProducer", "Connected", "Handler", "Output", "Producer", "Settings", "Source"];
const CONSUMER_STUB: &str = "
    @Override
    public {{method}} {
        {{print}};
    }";
const PRODUCER_STUB: &str = "
    @Override
    public void produce({{class}}.Producer producer, Context context) {
        while (context.sleep(Duration.ofSeconds(1))) {
            // producer.queue{{method}}(...);
        }
    }";

pub(super) struct Services<'d> {
    all: Vec<Generator<'d>>,
}

struct Generator<'d> {
    topology: &'d str,
    service: &'d Service<'d>,
    /// All Java services, any of which may share a process with this one.
    services: &'d [Service<'d>],
    class: String,
    topics: &'d [Topic<'d>],
}

impl<'d> Services<'d> {
    /// Names the class of each service.
    pub(super) fn claim(description: &Description<'_>, packages: &mut Packages) -> Vec<String> {
        let root = packages.root.clone();
        let classes = description.services.iter().map(|service| {
            let name = names::capitalized(service.name);
            let wanted = format!("{}Service", name.strip_suffix("Service").unwrap_or(&name));
            packages.claim(&root, Claim::of_manifest("service", service.name, wanted))
        });
        classes.collect()
    }

    pub(super) fn new(description: &'d Description<'d>, classes: Vec<String>, topics: &'d Topics<'d>) -> Self {
        let generator = |(service, class): (&'d Service<'d>, String)| Generator {
            topology: description.name,
            service,
            services: &description.services,
            class,
            topics: &topics.all,
        };
        Self { all: description.services.iter().zip(classes).map(generator).collect() }
    }

    /// The classes of all services, and the stubs of some.
    pub(super) fn files(&self, packages: &Packages, stubs: &[&Service<'_>]) -> Vec<File> {
        let with_stub = self.all.iter().filter(|it| stubs.iter().any(|stub| stub.name == it.service.name));
        self.all.iter().map(|it| it.class(packages)).chain(with_stub.map(|it| it.stub(packages))).collect()
    }
}

impl Generator<'_> {
    fn class(&self, packages: &Packages) -> File {
        let Self { service, class, .. } = self;
        let text = service.consumer.as_ref().map_or_else(|| self.producer(), |consumer| self.consumer(consumer));
        Source { package: &packages.root, name: class, nested: NESTED.map(str::to_owned).into(), text }
            .generated(packages)
    }

    fn writes(&self) -> impl Iterator<Item = &Topic<'_>> {
        self.service.writes.iter().map(|topic| &self.topics[*topic])
    }

    /// The names of the settings of the other services, as arguments.
    fn other_settings(&self) -> String {
        let others = self.services.iter().filter(|other| other.name != self.service.name);
        let names: BTreeSet<&str> = others.flat_map(|other| other.settings).map(|it| it.name.as_str()).collect();
        list(names.into_iter().map(literal))
    }

    /// The declaration of the method that handles a topic. `output` is the class of its output.
    fn handler_method(&self, consumer: &Consuming<'_>, topic: &Topic<'_>, output: &str) -> String {
        let input =
            if consumer.batch.is_some() { "List<Message<{{types}}>> messages" } else { "Message<{{types}}> message" };
        let input = code!(input, types = topic.type_arguments());
        let output = if self.service.writes.is_empty() { String::new() } else { format!(", {output} output") };
        format!("void on{}({input}{output})", topic.method)
    }

    fn consumer(&self, consumer: &Consuming<'_>) -> String {
        let methods = consumer.reads.iter().map(|topic| &self.topics[*topic]).map(|topic| {
            let doc = consumer.batch.map(|size| format!("Handles up to {size} records of one partition."));
            let method = code!("{{method}} throws Exception;", method = self.handler_method(consumer, topic, "Output"));
            lines([comment(&doc.unwrap_or_default()), method])
        });
        let on_error = consumer.on_error;
        let then = match on_error.then {
            Then::Stop => "STOP",
            Then::Skip => "SKIP",
            Then::DeadLetter => "DEAD_LETTER",
        };
        code!(
            template!("Consumer.java"),
            doc = comment(&javadoc(self.service.doc)),
            class = self.class,
            methods = paragraphs(methods),
            output = self.output(),
            retries = i32::try_from(on_error.retries).unwrap_or(i32::MAX),
            backoff_min = duration(on_error.backoff_min),
            backoff_max = duration(on_error.backoff_max),
            then,
            names = list([self.topology, self.service.name, consumer.group].map(literal)),
            calls = lines(self.calls(consumer).iter().map(|call| format!(".{call}"))),
            settings = settings(self.service.settings, &self.other_settings()),
        )
    }

    /// The calls that configure the `ConsumerService`.
    fn calls(&self, consumer: &Consuming<'_>) -> Vec<String> {
        let output = if self.service.writes.is_empty() { "" } else { ", new Output(output)" };
        let handle = |topic: &usize| {
            let Topic { constant, method, .. } = &self.topics[*topic];
            let call = format!("(input, output) -> handler.on{method}(input{output})");
            match consumer.batch {
                Some(size) => format!("handleBatches({constant}, {size}, {call})"),
                None => format!("handle({constant}, {call})"),
            }
        };
        let mut calls: Vec<String> = consumer.reads.iter().map(handle).collect();
        calls.extend(self.writes().map(|topic| format!("produces({})", topic.constant)));
        let retry_topics = consumer.retry_topics.iter();
        calls.extend(retry_topics.map(|(name, delay)| format!("retryTopic({}, {})", literal(name), duration(*delay))));
        let declared = consumer.declared_dead_letters.map(|topic| self.topics[topic].constant.clone());
        let dead_letters = declared.or_else(|| consumer.dead_letters.as_deref().map(literal));
        calls.extend(dead_letters.map(|topic| format!("deadLetters({topic})")));
        calls.extend(consumer.batch_wait.map(|time| format!("batchWait({})", duration(time))));
        calls.extend(consumer.deadline.map(|time| format!("deadline({})", duration(time))));
        calls.extend(consumer.concurrency.map(|records| format!("concurrency({records})")));
        calls.extend(consumer.assignor.map(|assignor| format!("assignor({})", literal(assignor.as_str()))));
        let inherited = consumer.inherited_headers.map(|names| list(names.iter().map(|name| literal(name))));
        calls.extend(inherited.map(|names| format!("inheritHeaders({names})")));
        calls.extend(consumer.type_filters.iter().map(|(topic, source)| match source {
            TypeSource::SchemaId => format!("ignoreUnknownSchemas({})", self.topics[*topic].constant),
            TypeSource::Header(name) => {
                format!("ignoreUnknownHeader({}, {})", self.topics[*topic].constant, literal(name))
            }
        }));
        calls.extend(consumer.is_broadcast.then(|| "broadcast()".to_owned()));
        calls.extend((consumer.start == Start::Latest).then(|| "startAtLatest()".to_owned()));
        calls
    }

    fn output(&self) -> String {
        if self.service.writes.is_empty() {
            return String::new();
        }
        let methods = self.writes().map(|topic| {
            let (parameters, arguments) = parameters(topic);
            let template = "
                public Outgoing send{{method}}({{parameters}}) {
                    return buffer.send({{arguments}});
                }";
            code!(template, method = topic.method, parameters = list(parameters), arguments)
        });
        code!(template!("Output.java"), methods = paragraphs(methods))
    }

    fn producer(&self) -> String {
        code!(
            template!("Producer.java"),
            doc = comment(&javadoc(self.service.doc)),
            class = self.class,
            methods = paragraphs(self.writes().map(|topic| producer_methods(template!("ProducerMethods.java"), topic))),
            async_methods =
                paragraphs(self.writes().map(|topic| producer_methods(template!("AsyncMethods.java"), topic))),
            names = list([self.topology, self.service.name].map(literal)),
            topics = list(self.writes().map(|topic| topic.constant.clone())),
            settings = settings(self.service.settings, &self.other_settings()),
        )
    }

    fn stub(&self, packages: &Packages) -> File {
        let service = self.service;
        let class = reference(&packages.root, &self.class);
        let (interface, methods) = if let Some(consumer) = &service.consumer {
            let print = if consumer.batch.is_some() {
                "messages.forEach(System.out::println)"
            } else {
                "System.out.println(message)"
            };
            let methods = consumer.reads.iter().map(|topic| {
                let method = self.handler_method(consumer, &self.topics[*topic], &format!("{class}.Output"));
                code!(CONSUMER_STUB, method, print)
            });
            ("Handler", paragraphs(methods))
        } else {
            let method = self.writes().next().map_or("", |topic| topic.method.as_str());
            ("Source", code!(PRODUCER_STUB, class, method))
        };
        let settings = "private final {{class}}.Settings settings = {{class}}.settings();";
        let settings = if service.settings.is_empty() { String::new() } else { code!(settings, class) };
        let text = code!(template!("Main.java"), name = service.name, class, interface, settings, methods);
        let package = &names::stub_package(self.topology, service.name);
        let source = Source { package, name: "Main", nested: Vec::new(), text };
        File::scaffold(source.path(&format!("{}/src/main/java", service.folder)), source.render(packages))
    }
}

/// The parameters for a record of a topic, and the arguments that pass them on after the topic.
fn parameters(topic: &Topic<'_>) -> (Vec<String>, String) {
    let mut parameters = Vec::new();
    let mut arguments = topic.constant.clone();
    for (name, codec, side) in [("key", &topic.binding.key, &topic.key), ("value", &topic.binding.value, &topic.value)]
    {
        let is_present = *codec != Codec::Nothing;
        parameters.extend(is_present.then(|| format!("{} {name}", side.java)));
        arguments += &format!(", {}", if is_present { name } else { "null" });
    }
    (parameters, arguments)
}

fn producer_methods(template: &str, topic: &Topic<'_>) -> String {
    let (parameters, arguments) = parameters(topic);
    code!(
        template,
        name = topic.binding.name,
        method = topic.method,
        with_options = list(parameters.iter().cloned().chain([code!("Consumer<Outgoing> options")])),
        parameters = parameters.join(", "),
        arguments,
    )
}

fn settings(settings: &[Setting], others: &str) -> String {
    if settings.is_empty() {
        return String::new();
    }
    let fields = names::distinct(settings.iter().map(|setting| setting.name.as_str()), names::member);
    let mut tags = Vec::new();
    let mut components = Vec::new();
    let mut reads = Vec::new();
    for (setting, field) in settings.iter().zip(fields) {
        let (java, method) = match setting.kind {
            SettingKind::String => ("String", "String"),
            SettingKind::Int => ("long", "Long"),
            SettingKind::Float => ("double", "Double"),
            SettingKind::Bool => ("boolean", "Boolean"),
            SettingKind::Duration => ("Duration", "Duration"),
            SettingKind::Secret => ("Secret", "Secret"),
        };
        let default = setting.default.as_deref().map_or_else(|| "null".to_owned(), literal);
        tags.push(parameter_tag(&field, &javadoc(setting.doc.as_deref())));
        components.push(format!("{} {field}", code!(java)));
        reads.push(format!("in.read{method}({}, {default})", literal(setting.name.as_str())));
    }
    code!(
        template!("Settings.java"),
        doc = comment(&lines(tags)),
        components = list(components),
        reads = list(reads),
        others
    )
}

/// A duration in the largest unit that divides it.
fn duration(time: Duration) -> String {
    let millis = i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
    let mut units = [("Hours", 3_600_000_i64), ("Minutes", 60_000), ("Seconds", 1_000)].into_iter();
    let (unit, size) = units.find(|(_, size)| millis > 0 && millis % size == 0).unwrap_or(("Millis", 1));
    let count = millis / size;
    let suffix = if i32::try_from(count).is_ok() { "" } else { "L" };
    code!("Duration.of{{unit}}({{count}}{{suffix}})", unit, count, suffix)
}
