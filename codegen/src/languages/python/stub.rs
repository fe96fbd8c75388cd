//! Generates the initial code of a service, which its user then owns.

use super::names::{Names, class};
use super::service::{doc, signature};
use super::source::{self, list};
use super::workspace;
use crate::file::File;
use crate::internal::languages::description::{Consuming, Service};
use crate::internal::languages::template::fill;

const CONSUMER: &str = "
    class {{name}}({{module}}.Handler):
        {{constructor}}

        {{methods}}


    def main() -> None:
        {{module}}.run({{name}}({{settings}}))";
const CONSTRUCTOR: &str = "
    def __init__(self, settings: {{module}}.Settings) -> None:
        self.settings = settings";
const METHOD: &str = "
    {{signature}}
        print({{printed}})";
const PRODUCER: &str = r#"
    {{signature}}
        {{settings}}
        while not context.wait(1):
            print("call producer.queue_{{topic}}(...) here"{{printed}})


    def main() -> None:
        {{module}}.run(produce)"#;

pub(super) fn files(names: &Names<'_>, service: &Service<'_>, generated_module: &str) -> [File; 2] {
    // The stub's function `main` would hide a module of that name.
    let (module, alias) = if generated_module == "main" { ("main_", " as main_") } else { (generated_module, "") };
    let (body, runtime) = match &service.consumer {
        Some(consuming) => (consumer(names, service, consuming, module), "Context, Message"),
        None => (producer(names, service, module), "Context"),
    };
    let package = &names.package;
    let events = format!("from {package} import events");
    let runtime = format!("from {package}.runtime import {runtime}");
    let own = format!("from {package}.services import {generated_module}{alias}");
    let imports = [("events", events.as_str()), ("", &runtime), ("", &own)];
    let code = workspace::code_module(generated_module, package);
    workspace::service(&service.folder, &code, source::script(&doc(service), &[&imports], &body))
}

fn consumer(names: &Names<'_>, service: &Service<'_>, consuming: &Consuming<'_>, module: &str) -> String {
    let mut name = class(service.name);
    if matches!(name.as_str(), "Context" | "Message") {
        name += "Handler";
    }
    let printed = if consuming.batch.is_some() { "messages" } else { "message.key, message.value" };
    let prefix = format!("{module}.");
    let method = |topic: &usize| fill!(METHOD, printed, signature = signature(names, service, *topic, ("", &prefix)));
    let methods: Vec<String> = consuming.reads.iter().map(method).collect();
    let (constructor, settings) = if service.settings.is_empty() {
        (String::new(), String::new())
    } else {
        (fill!(CONSTRUCTOR, module), format!("{module}.Settings.from_env()"))
    };
    fill!(CONSUMER, name, module, constructor, settings, methods = methods.join("\n\n"))
}

fn producer(names: &Names<'_>, service: &Service<'_>, module: &str) -> String {
    let parameters = [format!("producer: {module}.Producer"), "context: Context".to_owned()];
    let topic = service.writes.first().map_or("", |topic| names.topic(*topic).1);
    let (settings, printed) = if service.settings.is_empty() {
        (String::new(), "")
    } else {
        (format!("settings = {module}.Settings.from_env()"), ", settings")
    };
    fill!(PRODUCER, module, topic, settings, printed, signature = list("def produce(", &parameters, ") -> None:", 0))
}
