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

pub(super) fn modules(names: &Names<'_>, service: &Service, producer: &Producer) -> Vec<Module> {
    let library = match producer.outbox {
        Some(database) => outbox::library(names, service, producer, database),
        None => library(names, service, producer),
    };
    vec![("src/lib.rs", library)]
}

fn library(names: &Names<'_>, service: &Service, producer: &Producer) -> syn::File {
    let handle = service_type(&service.name);
    let head = names.library_head(
        &service.name,
        service.doc.as_deref(),
        &format!("Pass an async function to [`run`]; it receives a [`{handle}`], whose methods send records."),
    );
    let events = names.events_export();
    let constant = names.service_constant(&service.name);
    let settings = settings::of(names.topology, service);
    let topics: Vec<TopicId> = producer.topics.iter().map(|topic| topic.value).collect();
    let topic = topics.iter().any(|topic| names.topology[*topic].tombstones).then(|| quote!(Topic,));
    let methods = topics.iter().map(|topic| methods(names, *topic));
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
            /// Connects from an application that has its own `main` and Tokio runtime.
            ///
            /// # Errors
            ///
            /// Fails if the configuration is not valid, if a schema is not registered, or at the connect timeout.
            pub async fn connect(config: embed::Config) -> Result<embed::Connected<Self>, embed::Error> {
                Ok(producer().connect(config).await?.map(|producer| Self { producer }))
            }

            #(#methods)*
            #(#command_methods)*

            /// Waits until the brokers have acknowledged the records that were queued before the call.
            ///
            /// # Errors
            ///
            /// Fails if a record that this task has queued was not written, or another that no flush has reported.
            pub async fn flush(&self) -> Result<(), SendError> {
                self.producer.flush().await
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

        /// Runs `service` in a test, without a cluster, and returns the records that it produced.
        ///
        /// Shutdown is signalled after `limit`, with a timeout of 10 seconds.
        ///
        /// # Errors
        ///
        /// Returns the error of `service`.
        pub fn run_in_memory<F, Fut>(limit: std::time::Duration, service: F) -> Result<testing::Written, HandlerError>
        where
            F: FnOnce(#handle, Context) -> Fut + Send,
            Fut: Future<Output = Result<(), HandlerError>> + Send,
        {
            producer().run_in_memory(limit, |producer, context| service(#handle { producer }, context))
        }

        fn producer() -> ProducerService {
            ProducerService::new(SERVICE)
                #(.topic(topics::#registered))*
                #(#owners)*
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
    let command = Parameter::new("command", names, node.value.value);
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

/// The methods of a topic: queueing and sending a value, and deleting a key if the topic allows tombstones.
fn methods(names: &Names<'_>, topic: TopicId) -> TokenStream {
    let node = &names.topology[topic];
    let key = Parameter::key(names, node);
    let value = Parameter::value(names, node);
    let about = about(node.doc.as_deref());
    let constant = names.constant(topic);
    if !node.tombstones {
        let to = quote!(topics::#constant);
        return pair(names, topic, &Verb::SEND, about.as_ref(), &to, [&key, &value]);
    }
    let (key_format, value_format) = (&key.format, &value.format);
    let values = quote!(Topic::<#key_format, #value_format>::new(topics::#constant.name()));
    let tombstones = quote!(Topic::<#key_format, format::Nothing>::new(topics::#constant.name()));
    let sends = pair(names, topic, &Verb::SEND, about.as_ref(), &values, [&key, &value]);
    let deletes = pair(names, topic, &Verb::DELETE, None, &tombstones, [&key, &Parameter::nothing()]);
    quote!(#sends #deletes)
}

/// The wording of an operation in the names and doc comments of its two methods.
struct Verb {
    queue: &'static str,
    send: &'static str,
    what: &'static str,
    means: &'static str,
}

impl Verb {
    const SEND: Self = Self { queue: "queue", send: "send", what: "a record", means: "" };
    const DELETE: Self = Self {
        queue: "tombstone",
        send: "delete",
        what: "a tombstone",
        means: ", which deletes the key from tables that read the topic",
    };
}

/// The two methods of an operation: one queues the record, for throughput, and the other waits for the acknowledgement.
fn pair(
    names: &Names<'_>,
    topic: TopicId,
    verb: &Verb,
    about: Option<&TokenStream>,
    to: &TokenStream,
    [key, value]: [&Parameter; 2],
) -> TokenStream {
    let Verb { what, means, .. } = verb;
    let name = &names.topology[topic].name;
    let queue_title = format!(" Queues {what} for `{name}`{means}. `.await` resolves once it is queued.");
    let send_title = format!(" Sends {what} to `{name}`{means}. Resolves when the brokers acknowledge it.");
    let [queue, send] = [verb.queue, verb.send].map(|verb| names.method(verb, topic));
    let [key_parameter, value_parameter] = [&key.declared, &value.declared];
    let (key_format, value_format) = (&key.format, &value.format);
    let (queued_key, queued_value) = (&key.queued, &value.queued);
    let (sent_key, sent_value) = (&key.sent, &value.sent);
    let (generic, own, lifetime) = if key.is_borrowed || value.is_borrowed {
        (quote!(<'a>), quote!(&'a self), quote!('a))
    } else {
        (TokenStream::new(), quote!(&self), quote!('_))
    };
    let all = (verb.queue == Verb::SEND.queue).then(|| all(names, topic, to, [key, value]));
    let [borrowed_key, borrowed_value] = [&key.borrowed, &value.borrowed];
    quote! {
        #[doc = #queue_title]
        #about
        #[doc = ""]
        #[doc = " Use this method for high throughput. A delivery failure is reported by the next call, by `flush` or"]
        #[doc = " by the exit code."]
        pub fn #queue #generic(#own, #borrowed_key #borrowed_value) -> topology_runtime::Queueing<#lifetime, #key_format, #value_format> {
            self.producer.queue(&#to, #queued_key, #queued_value)
        }

        #all

        #[doc = #send_title]
        #about
        #[doc = ""]
        #[doc = " Each sequential call costs one round trip to the broker."]
        pub async fn #send(&self, #key_parameter #value_parameter) -> Result<Delivery, SendError> {
            self.producer.send(&#to, #sent_key, #sent_value).await
        }
    }
}

/// The methods that queue all items of an iterator or a stream.
fn all(names: &Names<'_>, topic: TopicId, to: &TokenStream, [key, value]: [&Parameter; 2]) -> TokenStream {
    let name = &names.topology[topic].name;
    let [all, stream] = ["queue_all", "queue_stream"].map(|verb| names.method(verb, topic));
    let all_title = format!(" Queues every key-value pair of an iterator for `{name}`.");
    let stream_title = format!(" Queues every key-value pair of a stream for `{name}` as it arrives.");
    let (key, value) = (&key.owned, &value.owned);
    quote! {
        #[doc = #all_title]
        pub async fn #all(&self, records: impl IntoIterator<Item = (#key, #value)>) -> Result<(), SendError> {
            self.producer.queue_all(&#to, records).await
        }

        #[doc = #stream_title]
        pub async fn #stream(
            &self,
            records: impl topology_runtime::Stream<Item = (#key, #value)>,
        ) -> Result<(), SendError> {
            self.producer.queue_stream(&#to, records).await
        }
    }
}
