//! Generates the class of each service, with only its own topics and settings, and its stub.

use std::time::Duration;

use topology::ir::{Setting, SettingKind, Start, Then};

use super::names::{self, Packages};
use super::source::{Source, comment, doc_or, literal, parenthesized};
use super::topics::{Topic, Topics};
use crate::file::File;
use crate::languages::description::{Codec, Consuming, Description, Service};

const NESTED: [&str; 6] = ["Connected", "Handler", "Output", "Producer", "Settings", "Source"];

pub(super) struct Services<'d> {
    all: Vec<Generator<'d>>,
}

struct Generator<'d> {
    topology: &'d str,
    service: &'d Service<'d>,
    class: String,
    topics: &'d [Topic<'d>],
}

impl<'d> Services<'d> {
    pub(super) fn new(description: &'d Description<'d>, packages: &mut Packages, topics: &'d Topics<'d>) -> Self {
        let root = packages.root.clone();
        let all = description.services.iter().map(|service| {
            let name = names::capitalized(service.name);
            let class = packages.claim(&root, &format!("{}Service", name.strip_suffix("Service").unwrap_or(&name)));
            Generator { topology: description.name, service, class, topics: &topics.all }
        });
        Self { all: all.collect() }
    }

    pub(super) fn files(&self, packages: &Packages) -> Vec<File> {
        self.all.iter().flat_map(|generator| [generator.class(packages), generator.stub(packages)]).collect()
    }
}

/// The package of a service's own code.
pub(super) fn stub_package(service: &Service<'_>, packages: &Packages) -> String {
    packages.below([service.name])
}

impl Generator<'_> {
    fn class(&self, packages: &Packages) -> File {
        let Self { service, class, .. } = self;
        let (noun, members) = match &service.consumer {
            Some(consumer) => ("consumer", self.consumer(consumer)),
            None => ("producer", self.producer()),
        };
        let doc = comment(&doc_or(service.doc, &format!("The {noun} <code>{}</code>.", service.name)));
        let settings = settings(service.settings);
        let text =
            format!("{doc}\npublic final class {class} {{\nprivate {class}() {{}}\n\n{members}\n\n{settings}\n}}");
        Source { package: &packages.root, name: class, nested: NESTED.map(str::to_owned).into(), text }
            .generated(packages)
    }

    fn writes(&self) -> impl Iterator<Item = &Topic<'_>> {
        self.service.writes.iter().map(|topic| &self.topics[*topic])
    }

    /// The declaration of the method that handles a topic. `output` is the class of its output.
    fn handler_method(&self, consumer: &Consuming<'_>, topic: &Topic<'_>, output: &str) -> String {
        let message = format!("‹Message›{}", topic.type_arguments());
        let input =
            if consumer.batch.is_some() { format!("‹List›<{message}> messages") } else { message + " message" };
        let output = if self.service.writes.is_empty() { String::new() } else { format!(", {output} output") };
        format!("void on{}({input}{output})", topic.method)
    }

    fn consumer(&self, consumer: &Consuming<'_>) -> String {
        let methods = consumer.reads.iter().map(|topic| &self.topics[*topic]).map(|topic| {
            let doc = match consumer.batch {
                Some(size) => format!("Handles up to {size} records of one partition of"),
                None => "Handles a record of".to_owned(),
            };
            let method = self.handler_method(consumer, topic, "Output");
            format!("/** {doc} <code>{}</code>. */\n{method} throws ‹Exception›;\n\n", topic.binding.name)
        });
        let (methods, output, declaration) = (methods.collect::<String>(), self.output(), self.declaration(consumer));
        format!(
            "/**
             * The business logic. Several threads call it at once, so it must be thread-safe.
             *
             * <p>After an exception, <code>on_error</code> applies. A {{@link ‹RejectException›}} is not retried.
             */
            public interface Handler {{\n{methods}}}

            {output}

            /** Runs the service as this process, and exits when it stops. */
            public static void run(Handler handler) {{
                declare(handler).run();
            }}

            /** Starts the service inside an application. */
            public static ‹RunningService› start(‹Connection› connection, Handler handler) {{
                return declare(handler).start(connection);
            }}

            /** Runs the service without a cluster, for a test. */
            public static ‹Harness› harness(Handler handler) {{
                return declare(handler).harness();
            }}

            private static ‹ConsumerService› declare(Handler handler) {{\n{declaration}\n}}"
        )
    }

    fn declaration(&self, consumer: &Consuming<'_>) -> String {
        let on_error = consumer.on_error;
        let then = match on_error.then {
            Then::Stop => "STOP",
            Then::Skip => "SKIP",
            Then::DeadLetter => "DEAD_LETTER",
        };
        let retries = i32::try_from(on_error.retries).unwrap_or(i32::MAX).to_string();
        let policy =
            [retries, duration(on_error.backoff_min), duration(on_error.backoff_max), format!("‹OnError›.Then.{then}")];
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
        calls.extend(consumer.dead_letters.as_ref().map(|name| format!("deadLetters({})", literal(name))));
        calls.extend(consumer.deadline.map(|time| format!("deadline({})", duration(time))));
        calls.extend(consumer.concurrency.map(|records| format!("concurrency({records})")));
        calls.extend((consumer.start == Start::Latest).then(|| "startAtLatest()".to_owned()));
        let names = [self.topology, self.service.name, consumer.group].map(literal).join(", ");
        format!(
            "‹OnError› onError = new ‹OnError›{};\nreturn new ‹ConsumerService›({names}, onError)\n.{};",
            parenthesized(policy),
            calls.join("\n.")
        )
    }

    fn output(&self) -> String {
        if self.service.writes.is_empty() {
            return String::new();
        }
        let methods = self.writes().map(|topic| {
            let (parameters, arguments) = parameters(topic);
            format!(
                "/** Adds a record for <code>{}</code>. */
                public ‹Outgoing› send{}({}) {{\nreturn buffer.send({arguments});\n}}\n\n",
                topic.binding.name,
                topic.method,
                parameters.join(", ")
            )
        });
        format!(
            "/** The output of one call of a handler. It is written only if the handler returns normally. */
            public static final class Output {{
                private final ‹OutputBuffer› buffer;

                private Output(‹OutputBuffer› buffer) {{
                    this.buffer = buffer;
                }}

                {}
            }}",
            methods.collect::<String>()
        )
    }

    fn producer(&self) -> String {
        let methods: String = self.writes().map(producer_methods).collect();
        let names = [self.topology, self.service.name].map(literal).join(", ");
        let topics = parenthesized(self.writes().map(|topic| topic.constant.clone()));
        format!(
            "/** The business logic. */
            @‹FunctionalInterface›
            public interface Source {{
                /** Produces until it is done, or until the context is stopping. An exception stops the service. */
                void produce(Producer producer, ‹Context› context) throws ‹Exception›;
            }}

            /** Writes the topics of the service. It is thread-safe, and its methods throw {{@link ‹SendException›}}. */
            public static class Producer {{
                private final ‹Sender› sender;

                private Producer(‹Sender› sender) {{
                    this.sender = sender;
                }}

                {methods}
                /** Waits until all queued records are acknowledged. */
                public void flush() {{
                    sender.flush();
                }}
            }}

            /** A producer inside an application. */
            public static final class Connected extends Producer implements ‹AutoCloseable› {{
                private final ‹RunningService› service;

                private Connected(‹ProducerService›.Connected connected) {{
                    super(connected.sender());
                    service = connected.service();
                }}

                /** Its readiness and its metrics. */
                public ‹RunningService› service() {{
                    return service;
                }}

                /** Waits for the queued records, and disconnects. */
                @‹Override›
                public void close() {{
                    service.close();
                }}
            }}

            /** Runs the service as this process, and exits when the source returns or the service is stopped. */
            public static void run(Source source) {{
                declare().run((sender, context) -> source.produce(new Producer(sender), context));
            }}

            /** Connects inside an application, and waits up to 30 seconds for the topics and their schemas. */
            public static Connected connect(‹Connection› connection) {{
                return new Connected(declare().connect(connection));
            }}

            /** Runs the source without a cluster, for a test, and asks it to stop after some time. */
            public static ‹Written› runInMemory(‹Duration› time, Source source) {{
                return declare().runInMemory(time, (sender, context) -> source.produce(new Producer(sender), context));
            }}

            private static ‹ProducerService› declare() {{
                return new ‹ProducerService›({names}, ‹List›.of{topics});
            }}"
        )
    }

    fn stub(&self, packages: &Packages) -> File {
        let (service, class) = (self.service, format!("‹{}.{}›", packages.root, self.class));
        let (interface, methods) = if let Some(consumer) = &service.consumer {
            let print = if consumer.batch.is_some() {
                "messages.forEach(System.out::println)"
            } else {
                "System.out.println(message)"
            };
            let methods = consumer.reads.iter().map(|topic| {
                let method = self.handler_method(consumer, &self.topics[*topic], &format!("{class}.Output"));
                format!("@‹Override›\npublic {method} {{\n{print};\n}}\n\n")
            });
            ("Handler", methods.collect())
        } else {
            let example = self.writes().next().map_or("", |topic| topic.method.as_str());
            let method = format!(
                "@‹Override›
                public void produce({class}.Producer producer, ‹Context› context) {{
                    while (context.sleep(‹Duration›.ofSeconds(1))) {{
                        // producer.queue{example}(...);
                    }}
                }}\n\n"
            );
            ("Source", method)
        };
        let has_settings = !service.settings.is_empty();
        let settings = if has_settings {
            format!("private final {class}.Settings settings = {class}.settings();")
        } else {
            String::new()
        };
        let text = format!(
            "/** The service <code>{}</code>. */
            public final class Main implements {class}.{interface} {{
                {settings}

                {methods}
                public static void main(‹String›[] args) {{
                    {class}.run(new Main());
                }}
            }}",
            service.name
        );
        let source = Source { package: &stub_package(service, packages), name: "Main", nested: Vec::new(), text };
        File::scaffold(source.path(&format!("{}/src/main/java", service.folder)), source.render(packages))
    }
}

/// The parameters for a record of a topic, and the arguments that pass them on after the topic.
fn parameters(topic: &Topic<'_>) -> (Vec<String>, String) {
    let (mut parameters, mut arguments) = (Vec::new(), topic.constant.clone());
    for (name, codec, side) in [("key", &topic.binding.key, &topic.key), ("value", &topic.binding.value, &topic.value)]
    {
        let is_present = *codec != Codec::Nothing;
        parameters.extend(is_present.then(|| format!("{} {name}", side.java)));
        arguments += &format!(", {}", if is_present { name } else { "null" });
    }
    (parameters, arguments)
}

fn producer_methods(topic: &Topic<'_>) -> String {
    let ((parameters, arguments), name, method) = (parameters(topic), topic.binding.name, &topic.method);
    let with_options = [parameters.as_slice(), &["‹Consumer›<‹Outgoing›> options".to_owned()]].concat().join(", ");
    let parameters = parameters.join(", ");
    format!(
        "/** Queues a record for <code>{name}</code>. If it is not written, a later call fails. */
        public void queue{method}({parameters}) {{\nsender.queue({arguments}, null);\n}}

        /** Queues a record for <code>{name}</code> with headers, a timestamp or a partition. */
        public void queue{method}({with_options}) {{\nsender.queue({arguments}, options);\n}}

        /** Writes a record to <code>{name}</code>, and waits for its acknowledgement. */
        public ‹RecordMetadata› send{method}({parameters}) {{\nreturn sender.send({arguments}, null);\n}}

        /** Writes a record to <code>{name}</code> with headers, a timestamp or a partition, and waits. */
        public ‹RecordMetadata› send{method}({with_options}) {{\nreturn sender.send({arguments}, options);\n}}\n\n"
    )
}

fn settings(settings: &[Setting]) -> String {
    if settings.is_empty() {
        return String::new();
    }
    let fields = names::distinct(settings.iter().map(|setting| setting.name.as_str()), names::member);
    let (mut tags, mut components, mut reads) = (String::new(), Vec::new(), Vec::new());
    for (setting, field) in settings.iter().zip(fields) {
        let (java, method) = match setting.kind {
            SettingKind::String => ("‹String›", "String"),
            SettingKind::Int => ("long", "Long"),
            SettingKind::Float => ("double", "Double"),
            SettingKind::Bool => ("boolean", "Boolean"),
            SettingKind::Duration => ("‹Duration›", "Duration"),
            SettingKind::Secret => ("‹Secret›", "Secret"),
        };
        let (name, default) =
            (setting.name.as_str(), setting.default.as_deref().map_or_else(|| "null".to_owned(), literal));
        tags += &format!(
            "\n@param {field} {}",
            doc_or(setting.doc.as_deref(), &format!("The setting <code>{name}</code>."))
        );
        components.push(format!("{java} {field}"));
        reads.push(format!("in.read{method}({}, {default})", literal(name)));
    }
    let (doc, components, reads) =
        (comment(&format!("The settings of the service.\n{tags}")), parenthesized(components), parenthesized(reads));
    format!(
        "{doc}
        public record Settings{components} {{
            /** Reads <code>TOPOLOGY_SETTING_*</code> from a map, and fails with {{@link ‹ServiceException›}}. */
            public static Settings from(‹Map›<‹String›, ‹String›> variables) {{
                return ‹SettingsReader›.read(variables, Settings::read);
            }}

            private static Settings read(‹SettingsReader› in) {{
                return new Settings{reads};
            }}
        }}

        /** Reads the settings of this process, or prints the problems of its variables and exits with code 1. */
        public static Settings settings() {{
            return ‹SettingsReader›.readOrExit(Settings::read);
        }}"
    )
}

fn duration(time: Duration) -> String {
    format!("‹Duration›.ofMillis({}L)", i64::try_from(time.as_millis()).unwrap_or(i64::MAX))
}
