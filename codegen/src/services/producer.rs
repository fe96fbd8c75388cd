//! Generates the crate of a producer: a handle with methods for each of its topics, and `run`.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use syn::parse_quote;
use topology::internal::ir::{Producer, Service, TopicId};
use topology::name::GroupId;

use super::consumer::about;
use super::names::{Names, ident};
use super::parameter::Parameter;
use super::preamble::service_type;
use super::{Module, outbox, settings};

pub(super) fn modules(names: &Names<'_>, service: &Service, producer: &Producer, example: &TokenStream) -> Vec<Module> {
    let library = match producer.outbox {
        Some(database) => outbox::library(names, service, producer, database, example),
        None => library(names, service, producer, example),
    };
    vec![("src/lib.rs", library)]
}

fn library(names: &Names<'_>, service: &Service, producer: &Producer, example: &TokenStream) -> syn::File {
    let handle = service_type(&service.name);
    let usage =
        format!("A [`{handle}`] sends records. Connect one inside an application, or receive one from [`run`].");
    let head = names.library_head(service, &usage, example);
    let events = names.crate_exports();
    let constant = names.service_constant(&service.name);
    let settings = settings::of(names.topology, service);
    let topics: Vec<TopicId> = producer.topics.iter().map(|topic| topic.value).collect();
    let topic = topics.iter().any(|topic| names.topology[*topic].tombstones).then(|| quote!(Topic,));
    let (methods, former): (TokenStream, TokenStream) = topics.iter().map(|topic| methods(names, *topic)).unzip();
    let registered = topics.iter().map(|topic| names.constant(*topic));
    let command_topics = command_topics(names, producer);
    let command_methods = command_topics.iter().map(|(topic, aggregate)| ask(names, *topic, aggregate));
    let owners = command_topics.iter().map(|(topic, aggregate)| {
        let (constant, group) = (names.constant(*topic), aggregate.group().map(GroupId::as_str));
        quote!(.asks(topics::#constant, #group))
    });
    let command_exports = (!command_topics.is_empty()).then(|| {
        let request = (!is_name_used(names, &handle, "CommandRequest")).then(|| quote!(CommandRequest,));
        quote! {
            pub use topology_runtime::{CommandError, #request};
            #[doc(hidden)]
            pub use topology_runtime::Asking;
        }
    });
    let constructors = constructors();
    let handle_doc = format!(" Sends the records of `{}`; cheap to clone, usable from any task.", service.name);
    let run_doc =
        format!(" Runs `{}` until `service` returns or the process receives a shutdown signal.", service.name);
    parse_quote! {
        #head

        pub mod topics;

        use std::process::ExitCode;

        use topology_runtime::{Producer, ProducerService, ServiceInfo, format, #topic};

        #events
        pub use topology_runtime::{Context, Delivery, HandlerError, SendError, embed, testing};
        #command_exports

        #constant

        #settings

        #[doc = #handle_doc]
        #[derive(Clone, Debug)]
        pub struct #handle {
            producer: Producer,
        }

        impl #handle {
            #constructors
            #methods
            #(#command_methods)*

            /// Waits until the brokers have acknowledged the records that were queued before the call.
            ///
            /// # Errors
            ///
            /// Fails if a record that this task has queued was not written, or another that no flush has reported.
            pub async fn flush(&self) -> Result<(), SendError> {
                self.producer.flush().await
            }

            /// The handle for health, metrics and shutdown.
            pub fn service(&self) -> &embed::ServiceHandle {
                self.producer.service()
            }

            /// Takes the records that a client [in memory](Self::in_memory) has written to a topic since the last call.
            ///
            /// # Panics
            ///
            /// If the client writes to a cluster.
            #[track_caller]
            pub fn written<K: runtime::Format, V: runtime::Format>(
                &self,
                topic: &runtime::Topic<K, V>,
            ) -> Vec<runtime::Message<K::Value, V::Value>> {
                self.producer.written(topic)
            }
        }

        #[doc = #run_doc]
        #[doc = ""]
        #[doc = " `service` is called once the topics exist and their schemas are registered. It should return soon after"]
        #[doc = " its context signals shutdown. Queued records are flushed before the process exits."]
        pub fn run<F, Fut>(service: F) -> ExitCode
        where
            F: FnOnce(#handle, Context) -> Fut + Send,
            Fut: Future<Output = Result<(), HandlerError>> + Send,
        {
            producer().run(|producer, context| service(#handle { producer }, context))
        }

        fn producer() -> ProducerService {
            ProducerService::new(SERVICE)
                #(.topic(topics::#registered))*
                #(#owners)*
        }

        /// The forms of earlier releases.
        #[doc(hidden)]
        impl #handle {
            pub async fn connect(config: embed::Config) -> Result<embed::Connected<Self>, embed::Error> {
                Ok(producer().connect(config).await?.map(|producer| Self { producer }))
            }

            #former
        }

        #[doc(hidden)]
        pub fn run_in_memory<F, Fut>(limit: std::time::Duration, service: F) -> Result<testing::Written, HandlerError>
        where
            F: FnOnce(#handle, Context) -> Fut + Send,
            Fut: Future<Output = Result<(), HandlerError>> + Send,
        {
            producer().run_in_memory(limit, |producer, context| service(#handle { producer }, context))
        }
    }
}

fn constructors() -> TokenStream {
    quote! {
        /// Connects inside an application, and waits until the topics exist and their schemas are registered.
        ///
        /// # Errors
        ///
        /// Fails if the configuration is not valid, if a schema is not registered, or at the connect timeout.
        pub async fn connect_now(config: embed::Config) -> Result<Self, embed::Error> {
            Ok(Self { producer: producer().connect_now(config).await? })
        }

        /// Returns at once, and connects in the background. Until then, each record waits for up to the connect timeout.
        ///
        /// # Errors
        ///
        /// Fails if the configuration is not valid, or outside a Tokio runtime.
        pub fn connect_lazy(config: embed::Config) -> Result<Self, embed::Error> {
            Ok(Self { producer: producer().connect_lazy(config)? })
        }

        /// A client for a test, which needs no cluster. [`written`](Self::written) returns its records.
        pub fn in_memory() -> Self {
            Self { producer: producer().in_memory() }
        }
    }
}

/// The topics of a producer that are the command topics of aggregates, each with its aggregate.
pub(super) fn command_topics<'t>(names: &Names<'t>, producer: &'t Producer) -> Vec<(TopicId, &'t Service)> {
    names.topology.asked(producer).map(|(topic, aggregate)| (topic.value, aggregate)).collect()
}

/// Whether the service's type or an Avro type has this name. A re-export would conflict with it, at least in glob imports.
fn is_name_used(names: &Names<'_>, handle: &Ident, name: &str) -> bool {
    handle == name || names.topology.avro.iter().any(|(id, _)| names.types.path(id).ident == name)
}

/// The method that sends a command and waits for its result.
fn ask(names: &Names<'_>, topic: TopicId, aggregate: &Service) -> TokenStream {
    let node = &names.topology[topic];
    let id = Parameter::new("id", names, node.key.value);
    let command = Parameter::named_value("command", names, node);
    let ([id, command], [sent_id, sent_command]) = ([&id.declared, &command.declared], [&id.sent, &command.sent]);
    let name = ident(&format!("ask_{}", aggregate.name.as_str().replace('-', "_")));
    let constant = names.constant(topic);
    let title = format!(
        " Sends a command to an aggregate of `{}`. `.await` returns the aggregate's version once",
        aggregate.name
    );
    quote! {
        #[doc = #title]
        #[doc = " the resulting events are committed, or the reason why the command failed."]
        pub fn #name(&self, #id #command) -> topology_runtime::CommandRequest<'_> {
            self.producer.ask(&topics::#constant, #sent_id, #sent_command)
        }
    }
}

/// The methods of a topic, which send a value, and a tombstone if the topic allows that. The second part has those of
/// earlier releases.
fn methods(names: &Names<'_>, topic: TopicId) -> (TokenStream, TokenStream) {
    let node = &names.topology[topic];
    let key = Parameter::key(names, node);
    let value = Parameter::value(names, node);
    let constant = names.constant(topic);
    let to = |value: &Parameter| {
        let (key, value) = (&key.format, &value.format);
        if node.tombstones {
            quote!(Topic::<#key, #value>::new(topics::#constant.name()))
        } else {
            quote!(topics::#constant)
        }
    };
    // `call` is the method of the runtime, and `future` the type that it returns.
    let method = |verb: &str, value: &Parameter, [call, future]: &[TokenStream; 2]| {
        let (name, to) = (names.method(verb, topic), to(value));
        let (generic, own, lifetime) = if key.is_borrowed || value.is_borrowed {
            (quote!(<'a>), quote!(&'a self), quote!('a))
        } else {
            (TokenStream::new(), quote!(&self), quote!('_))
        };
        let Parameter { borrowed: key_parameter, queued: key, format: key_format, .. } = &key;
        let Parameter { borrowed: value_parameter, queued: value, format: value_format, .. } = value;
        quote! {
            pub fn #name #generic(#own, #key_parameter #value_parameter) -> topology_runtime::#future<#lifetime, #key_format, #value_format> {
                self.producer.#call(&#to, #key, #value)
            }
        }
    };
    let (sending, queueing) = ([quote!(record), quote!(Sending)], [quote!(queue), quote!(Queueing)]);
    let title = format!(" Sends a record to `{}`.", node.name);
    let (about, send) = (about(node.doc.as_deref()), method("send", &value, &sending));
    let mut current = quote! {
        #[doc = #title]
        #about
        #[doc = ""]
        #[doc = " The result takes headers, a timestamp and a partition. `.await` waits for the acknowledgement, and"]
        #[doc = " `.queue().await` only until the record is queued."]
        #send
    };
    let mut former = method("queue", &value, &queueing);
    former.extend(queue_all(names, topic, &to(&value), [&key, &value]));
    if node.tombstones {
        let title =
            format!(" Sends a tombstone to `{}`, which deletes the key from tables that read the topic.", node.name);
        let delete = method("delete", &Parameter::nothing(), &sending);
        current.extend(quote!(#[doc = #title] #delete));
        former.extend(method("tombstone", &Parameter::nothing(), &queueing));
    }
    (current, former)
}

/// The methods that queue all items of an iterator or a stream.
fn queue_all(names: &Names<'_>, topic: TopicId, to: &TokenStream, [key, value]: [&Parameter; 2]) -> TokenStream {
    let [all, stream] = ["queue_all", "queue_stream"].map(|verb| names.method(verb, topic));
    let (key, value) = (&key.owned, &value.owned);
    quote! {
        pub async fn #all(&self, records: impl IntoIterator<Item = (#key, #value)>) -> Result<(), SendError> {
            self.producer.queue_all(&#to, records).await
        }

        pub async fn #stream(
            &self,
            records: impl topology_runtime::Stream<Item = (#key, #value)>,
        ) -> Result<(), SendError> {
            self.producer.queue_stream(&#to, records).await
        }
    }
}
