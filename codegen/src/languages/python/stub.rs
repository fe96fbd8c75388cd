//! Generates the `main.py` of a service, which its user then owns.

use super::names::{Names, class};
use super::service::{doc, signature};
use super::source::{self, list};
use crate::languages::description::Service;

pub(super) fn main(names: &Names<'_>, service: &Service<'_>, module: &str) -> String {
    let has_settings = !service.settings.is_empty();
    let (definition, argument, runtime) = if let Some(consumer) = &service.consumer {
        let mut name = class(service.name);
        if matches!(name.as_str(), "Context" | "Message") {
            name += "Handler";
        }
        let statement = if consumer.batch.is_some() { "print(messages)" } else { "print(message.key, message.value)" };
        let prefix = format!("{module}.");
        let method =
            |topic: &usize| format!("{}        {statement}\n", signature(names, service, *topic, ("", &prefix)));
        let constructor = has_settings.then(|| {
            format!("    def __init__(self, settings: {module}.Settings) -> None:\n        self.settings = settings\n")
        });
        let methods: Vec<String> = constructor.into_iter().chain(consumer.reads.iter().map(method)).collect();
        let settings = if has_settings { format!("{module}.Settings.from_env()") } else { String::new() };
        let definition = format!("class {name}({module}.Handler):\n{}", methods.join("\n"));
        (definition, format!("{name}({settings})"), "Context, Message")
    } else {
        let parameters = [format!("producer: {module}.Producer"), "context: Context".to_owned()];
        let example = service.writes.first().map_or("", |topic| names.topic(*topic).1);
        let (read, shown) = if has_settings {
            (format!("    settings = {module}.Settings.from_env()\n"), ", settings")
        } else {
            Default::default()
        };
        let definition = format!(
            "{}\n{read}    while not context.wait(1):\n        print(\"call producer.queue_{example}(...) here\"{shown})\n",
            list("def produce(", &parameters, ") -> None:", 0)
        );
        (definition, "produce".to_owned(), "Context")
    };
    let package = &names.package;
    let [events, runtime, own] = [
        format!("from {package} import events"),
        format!("from {package}.runtime import {runtime}"),
        format!("from {package}.services import {module}"),
    ];
    let imports = [("events", events.as_str()), ("", &runtime), ("", &own)];
    let body = format!("{definition}\n\nif __name__ == \"__main__\":\n    {module}.run({argument})\n");
    source::script(&doc(service), &[&imports], &body)
}
