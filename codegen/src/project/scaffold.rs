//! The workspace, and the binaries that the user completes.
//!
//! The binaries compile and run unmodified: a producer sends one sample record per second, and a consumer logs the
//! records that it receives. A processor needs user code only for its `enrich` stages. Once written, the files belong
//! to the user.

use proc_macro2::{Ident, TokenStream};
use quote::{format_ident, quote};
use syn::ext::IdentExt as _;
use syn::parse_quote;
use topology::internal::ir::{
    Consumer, Database, Payload, Processor, Producer, Service, ServiceKind, SettingKind, TopicId, Topology,
};

use super::example::Examples;
use crate::file::File;
use crate::internal::crates::{ServiceCrates, library_crates, rust_name, service_crates};
use crate::internal::languages::layout::non_rust_folders;
use crate::internal::services::flow::Method;
use crate::internal::services::names::{Names, ident};
use crate::internal::services::preamble::{output_type, service_type};
use crate::internal::services::settings;
use crate::package::{Dependency, Package, is_vendored};
use crate::render;

/// The workspace lists its members by glob, so that a new service needs no change here.
const WORKSPACE: &str = r#"[workspace]
resolver = "3"
members = ["generated/*", "services/*"]
# By default, `cargo build` and `cargo test` select only your services.
default-members = ["services/*"]

[profile.dev]
# Line tables are enough for backtraces; full debug information makes linking slow.
debug = "line-tables-only"

[profile.dev.package."*"]
# Dependencies build faster without debug information, and backtraces still name their functions.
debug = false
"#;

/// The vendored crates are members of the workspace, so `"*"` does not match them.
const VENDORED_PROFILE: &str = r"
[profile.dev.package]
# The same for the runtime. You do not edit it, so incremental compilation would only slow its build.
topology-client-auth = { debug = false, incremental = false }
topology-codec = { debug = false, incremental = false }
topology-runtime = { debug = false, incremental = false }
";

/// A pattern with a final `/` would not match a symbolic link to another disk.
pub(super) const GITIGNORE: &str = "/target\n/.topology\n/dist\n/.venv\n__pycache__/\n.DS_Store\n";

/// The scaffold files, which are written only once.
pub fn files(topology: &Topology) -> Vec<File> {
    let names = Names::new(topology);
    let crates = service_crates(topology);
    let libraries = library_crates(topology);
    let mut files = vec![File::scaffold(".gitignore", GITIGNORE)];
    let profile = if is_vendored(topology) { VENDORED_PROFILE } else { "" };
    // Cargo rejects a workspace with a member pattern that matches no package.
    let workspace = super::workspace::with_exclusions(WORKSPACE, &non_rust_folders(topology), &[]) + profile;
    let workspace = super::workspace::with_overflow_checks(&workspace, topology);
    files.extend((!crates.is_empty()).then(|| File::scaffold("Cargo.toml", workspace)));
    for (service, crates) in topology.generated_services().zip(&crates) {
        let (mut dependencies, main) = match &service.kind {
            ServiceKind::Producer(node) => {
                (vec![Dependency::version("tokio", "1", &["macros", "time"])], producer(&names, crates, node))
            }
            ServiceKind::Processor(node) => (Vec::new(), processor(&names, crates, node)),
            ServiceKind::Consumer(node) => {
                (vec![Dependency::version("tracing", "0.1", &[])], consumer(&names, crates, service, node))
            }
        };
        let guests = topology.guests(service).filter_map(|guest| libraries.iter().find(|it| it.service == guest.name));
        dependencies.extend(guests.map(library));
        files.extend(binary(crates, service.doc.as_deref(), dependencies, main));
    }
    files
}

fn library(crates: &ServiceCrates) -> Dependency {
    Dependency::path(&crates.library, format!("../../{}", crates.library_folder))
}

fn binary(crates: &ServiceCrates, doc: Option<&str>, others: Vec<Dependency>, main: syn::File) -> [File; 2] {
    let package = Package {
        name: crates.binary.clone(),
        description: doc.unwrap_or("A service of the topology."),
        dependencies: [library(crates)].into_iter().chain(others).collect(),
    };
    let folder = &crates.binary_folder;
    [
        File::scaffold(format!("{folder}/Cargo.toml"), package.scaffold()),
        File::scaffold(format!("{folder}/src/main.rs"), render::plain(main)),
    ]
}

fn processor(names: &Names<'_>, crates: &ServiceCrates, processor: &Processor) -> syn::File {
    let methods = Method::all(names, processor);
    if !methods.is_empty() {
        return enricher(crates, &methods);
    }
    let library = ident(&rust_name(&crates.library));
    let rules = processor.functions.as_ref().filter(|_| processor.aggregate().is_some());
    let logic = rules.map_or_else(|| "the manifest".to_owned(), |rules| format!("`{}`", rules.path));
    let title = format!(" The service `{}`. Its logic is defined in {logic}.", crates.service);
    parse_quote! {
        #![doc = #title]

        use std::process::ExitCode;

        fn main() -> ExitCode {
            #library::run()
        }
    }
}

/// A processor with `enrich` stages. Its methods reject every record until the user implements them.
fn enricher(crates: &ServiceCrates, methods: &[Method]) -> syn::File {
    let (library, handler) = (ident(&rust_name(&crates.library)), service_type(&crates.service));
    let title = format!(" The service `{}`: the external calls of its `enrich` stages.", crates.service);
    let methods = methods.iter().map(|Method { name, key, event, return_type, .. }| {
        let unwritten = format!("`{name}` in {}/src/main.rs is not implemented yet", crates.binary_folder);
        quote! {
            async fn #name(&self, _key: #key, _event: #event) -> Result<#return_type, HandlerError> {
                Err(HandlerError::reject(#unwritten))
            }
        }
    });
    let methods: TokenStream = methods.collect();
    let events = methods.to_string().contains("events ::").then(|| quote!(events,));
    parse_quote! {
        #![doc = #title]

        use std::process::ExitCode;

        use #library::{#handler, HandlerError, #events};

        fn main() -> ExitCode {
            #library::run(Clients)
        }

        /// Add the resources that the calls need here, such as an HTTP client or a connection pool.
        struct Clients;

        impl #handler for Clients {
            #methods
        }
    }
}

fn consumer(names: &Names<'_>, crates: &ServiceCrates, service: &Service, consumer: &Consumer) -> syn::File {
    let library = ident(&rust_name(&crates.library));
    let title = format!(" The service `{}`.", crates.service);
    let handler = service_type(&crates.service);
    let topics: Vec<TopicId> = consumer.topics.iter().map(|topic| topic.value).collect();
    let output = (!consumer.produces.is_empty()).then(|| output_type(&crates.service));
    let written = output.as_ref().map(|output| quote!(_: #output<'_>,));
    let imported = output.as_ref().map(|output| quote!(#output,));
    let methods = topics.iter().map(|topic| {
        let method = names.handler(*topic);
        let key = names.topic_key(*topic);
        let value = names.topic_value(*topic);
        let schemas = names.topology.schemas_of(names.topology[*topic].value.value);
        // A type of the application may not implement `Debug`.
        let log = if names.topology.rust_types().is_some_and(|own| schemas.iter().any(|id| own.contains_key(id))) {
            quote!(tracing::info!(offset = message.offset, "received a record");)
        } else {
            quote!(tracing::info!(offset = message.offset, "{:?}", message.value);)
        };
        let (parameter, log) = match consumer.batch {
            None => (quote!(message: Message<#key, #value>), log),
            Some(_) => (quote!(messages: Vec<Message<#key, #value>>), quote!(for message in messages { #log })),
        };
        quote! {
            async fn #method(&self, #parameter, _: &Context, #written) -> Result<(), HandlerError> {
                #log
                Ok(())
            }
        }
    });
    let has_records = topics.iter().any(|topic| names.has_records(*topic));
    let events = has_records.then(|| quote!(events,));
    let test = topics.iter().find_map(|topic| consumer_test(names, &library, service, *topic));
    let (run, fields) = if service.settings.is_empty() {
        (quote!(#library::run(Handlers)), quote!(;))
    } else {
        let settings = settings::type_name(service);
        let field =
            quote!(#[allow(dead_code, reason = "the handlers do not use it yet")] settings: #library::#settings);
        (quote!(#library::#settings::with(|settings| #library::run(Handlers { settings }))), quote!({ #field }))
    };
    parse_quote! {
        #![doc = #title]

        use std::process::ExitCode;

        use #library::{#handler, Context, HandlerError, Message, #imported #events};

        fn main() -> ExitCode {
            #run
        }

        /// Logs every record. Replace this with your own logic.
        struct Handlers #fields

        impl #handler for Handlers {
            #(#methods)*
        }

        #test
    }
}

/// A test that passes a sample record to the handler of a topic; `None` if that needs more than a line of code.
fn consumer_test(names: &Names<'_>, library: &Ident, service: &Service, topic: TopicId) -> Option<TokenStream> {
    let node = &names.topology[topic];
    if node.tombstones || node.has_null_keys() {
        return None;
    }
    let examples = Examples::new(names);
    let argument = |payload, role| match payload {
        Payload::OneOf(_) => None,
        Payload::Int | Payload::Long => examples.argument(payload, role).map(|number| quote!(&#number)),
        _ => examples.argument(payload, role),
    };
    let (key, value) = (argument(node.key.value, "key")?, argument(node.value.value, "value")?);
    let mentions = |word: &str| key.to_string().contains(word) || value.to_string().contains(word);
    let number = mentions("number").then(|| quote!(let number: u32 = 1;));
    let events = mentions("events ::").then(|| quote!(events,));
    let (constant, name) = (names.constant(topic), format_ident!("handles_{}", names.handler(topic).unraw()));
    let settings = example_settings(library, service);
    let fields = settings.as_ref().map(|_| quote!({ settings }));
    Some(quote! {
        #[cfg(test)]
        mod tests {
            use #library::testing::{Harness, Outcome};
            use #library::{#events topics};

            use super::Handlers;

            #[test]
            fn #name() {
                #number
                #settings
                let mut harness = Harness::from(#library::consumer(Handlers #fields));
                let outcome = harness.send(&topics::#constant, #key, #value);
                assert_eq!(outcome, Outcome::Done);
            }
        }
    })
}

/// Statements that define `settings` from defaults and samples for required settings; `None` without settings.
fn example_settings(library: &Ident, service: &Service) -> Option<TokenStream> {
    let required = service.settings.iter().filter(|setting| setting.default.is_none()).map(|setting| {
        let variable = format!("TOPOLOGY_SETTING_{}", setting.name.as_str().to_uppercase());
        let example = match setting.kind {
            SettingKind::String | SettingKind::Secret => "example",
            SettingKind::Int | SettingKind::Float => "1",
            SettingKind::Bool => "true",
            SettingKind::Duration => "1s",
        };
        quote!(.set(#variable, #example))
    });
    let settings = settings::type_name(service);
    let statements = quote! {
        let config = #library::embed::Config::new("localhost:9092") #(#required)*;
        let settings = #library::#settings::from_config(&config).unwrap();
    };
    (!service.settings.is_empty()).then_some(statements)
}

fn producer(names: &Names<'_>, crates: &ServiceCrates, producer: &Producer) -> syn::File {
    let library = ident(&rust_name(&crates.library));
    let title = format!(" The service `{}`.", crates.service);
    let handle = service_type(&crates.service);
    let sends: Vec<TokenStream> =
        producer.topics.iter().filter_map(|topic| send(names, topic.value, producer.outbox)).collect();
    let sent = producer.topics.iter().find(|topic| send(names, topic.value, producer.outbox).is_some());
    // A test of an outbox needs a database.
    let test =
        sent.filter(|_| producer.outbox.is_none()).map(|topic| producer_test(names, &library, &handle, topic.value));
    let outbox = producer.outbox.filter(|_| sent.is_some()).map(begin);
    let tables = outbox.as_ref().map(|_| quote!(service.create_tables().await?;));
    let commit = outbox.as_ref().map(|_| quote!(transaction.commit().await?;));
    let run = producer.outbox.map(|database| run_with(database, &library, &crates.library));
    let run = run.unwrap_or_else(|| quote!(#library::run(produce)));
    let events = sends.iter().any(|send| send.to_string().contains("events ::")).then(|| quote!(events,));
    let mentions_number = sends.iter().any(|send| send.to_string().contains("number"));
    let number = mentions_number.then(|| quote!(let mut number: u32 = 0;));
    let count = mentions_number.then(|| quote!(number += 1;));
    parse_quote! {
        #![doc = #title]

        use std::process::ExitCode;
        use std::time::Duration;

        use #library::{#handle, Context, HandlerError, #events};

        fn main() -> ExitCode {
            #run
        }

        /// Sends a sample record every second until shutdown. Replace this with your own source of records.
        async fn produce(service: #handle, context: Context) -> Result<(), HandlerError> {
            #tables
            #number
            while !context.is_stopping() {
                #count
                #outbox
                #(#sends)*
                #commit
                // Sleeps for a second, or until shutdown begins.
                let _ = tokio::time::timeout(Duration::from_secs(1), context.stopping()).await;
            }
            Ok(())
        }

        #test
    }
}

/// Runs a producer with the database in `DATABASE_URL`.
fn run_with(database: Database, library: &Ident, name: &str) -> TokenStream {
    let default = match database {
        Database::Postgres => format!("postgres://localhost/{name}"),
        Database::Sqlite => format!("sqlite://{name}.db"),
    };
    quote! {
        let database = std::env::var("DATABASE_URL").unwrap_or_else(|_| #default.to_owned());
        #library::run(&database, produce)
    }
}

/// Begins a write transaction.
fn begin(database: Database) -> TokenStream {
    let begin = match database {
        Database::Postgres => quote!(begin()),
        Database::Sqlite => quote!(begin_with("BEGIN IMMEDIATE")),
    };
    quote!(let mut transaction = service.database().#begin.await?;)
}

/// A test that checks that the producer sends its first sample record to a topic.
fn producer_test(names: &Names<'_>, library: &Ident, handle: &Ident, topic: TopicId) -> TokenStream {
    let (constant, name) = (names.constant(topic), format_ident!("sends_{}", names.handler(topic).unraw()));
    quote! {
        #[cfg(test)]
        mod tests {
            use std::time::Duration;

            use #library::{SERVICE, testing, topics};

            use super::{#handle, produce};

            #[tokio::test]
            async fn #name() {
                let service = #handle::in_memory();
                let producing = produce(service.clone(), testing::context(SERVICE));
                let outcome = tokio::time::timeout(Duration::from_millis(10), producing).await;
                assert!(outcome.is_err(), "it runs until the shutdown: {outcome:?}");
                assert_eq!(service.written(&topics::#constant).len(), 1);
            }
        }
    }
}

/// Sends a sample record to a topic, or inserts it into the outbox; `None` if the schema has no finite value.
fn send(names: &Names<'_>, topic: TopicId, outbox: Option<Database>) -> Option<TokenStream> {
    let node = &names.topology[topic];
    let method = names.method(if outbox.is_some() { "insert" } else { "send" }, topic);
    let transaction = outbox.map(|_| quote!(&mut transaction,));
    let examples = Examples::new(names);
    let key = match node.key.value {
        Payload::Nothing => TokenStream::new(),
        _ if node.has_null_keys() => quote!(None,),
        payload => {
            let key = examples.argument(payload, "key")?;
            quote!(#key,)
        }
    };
    let value = match node.value.value {
        Payload::Nothing => TokenStream::new(),
        payload => examples.argument(payload, "value")?,
    };
    Some(quote!(service.#method(#transaction #key #value).await?;))
}
