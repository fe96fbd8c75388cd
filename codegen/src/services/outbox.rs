//! The crate of a producer with an outbox: a handle that inserts within the user's transactions, and `run`.

use proc_macro2::TokenStream;
use quote::quote;
use syn::parse_quote;
use topology::internal::ir::{Database, Producer, Service, TopicId};

use super::consumer::about;
use super::names::Names;
use super::parameter::Parameter;
use super::preamble::service_type;
use super::settings;

pub(super) fn feature(database: Database) -> &'static str {
    match database {
        Database::Postgres => "outbox-postgres",
        Database::Sqlite => "outbox-sqlite",
    }
}

/// The `sqlx` types of the database, of a connection and of a pool.
fn types(database: Database) -> [TokenStream; 3] {
    match database {
        Database::Postgres => [quote!(sqlx::Postgres), quote!(sqlx::PgConnection), quote!(sqlx::PgPool)],
        Database::Sqlite => [quote!(sqlx::Sqlite), quote!(sqlx::SqliteConnection), quote!(sqlx::SqlitePool)],
    }
}

/// `lib.rs` of a producer whose records are inserted into `database`.
pub(super) fn library(
    names: &Names<'_>,
    service: &Service,
    producer: &Producer,
    database: Database,
    example: &TokenStream,
) -> syn::File {
    let handle = service_type(&service.name);
    let usage = format!(
        "A [`{handle}`] inserts records into the outbox. Connect one inside an application, or receive one from [`run`]."
    );
    let head = names.library_head(service, &usage, example);
    let events = names.crate_exports();
    let constant = names.service_constant(&service.name);
    let settings = settings::of(names.topology, service);
    let [kind, connection, pool] = types(database);
    let topics: Vec<TopicId> = producer.topics.iter().map(|topic| topic.value).collect();
    let topic = topics.iter().any(|topic| names.topology[*topic].tombstones).then(|| quote!(Topic, format));
    let methods = topics.iter().map(|topic| methods(names, *topic, &kind, &connection));
    let registered = topics.iter().map(|topic| names.constant(*topic));
    let name = names.topology.outbox_name(service);
    let handle_doc = format!(" The outbox of `{}`; cheap to clone, usable from any task.", service.name);
    let tables_doc =
        format!(" The SQL that creates the outbox tables, for migrations. See also [`{handle}::create_tables`].");
    let run_doc =
        format!(" Runs `{}` until `service` returns or the process receives a shutdown signal.", service.name);
    parse_quote! {
        #head

        pub mod topics;

        use std::process::ExitCode;

        use topology_runtime::producer::outbox::{self, Storage as _};
        use topology_runtime::{ServiceInfo, #topic};

        #events
        pub use topology_runtime::{Context, HandlerError, SendError, embed, sqlx, testing};

        #constant

        #[doc = #tables_doc]
        pub const OUTBOX_TABLES: &str = #kind::TABLES;

        #settings

        #[doc = #handle_doc]
        #[derive(Clone, Debug)]
        pub struct #handle {
            outbox: outbox::Outbox<#kind>,
        }

        impl #handle {
            /// Connects to the database at this URL and starts the relay, in an application that has its own `main`.
            ///
            /// # Errors
            ///
            /// Fails if the configuration is not valid, at the connect timeout, or on a current-thread Tokio runtime.
            pub async fn connect_now(database: &str, config: embed::Config) -> Result<Self, embed::Error> {
                Ok(Self { outbox: producer().connect_now(database, config).await? })
            }

            #[doc(hidden)]
            pub async fn connect(database: &str, config: embed::Config) -> Result<embed::Connected<Self>, embed::Error> {
                Ok(producer().connect(database, config).await?.map(|outbox| Self { outbox }))
            }

            #(#methods)*

            /// The handle for health, metrics and shutdown.
            pub fn service(&self) -> &embed::ServiceHandle {
                self.outbox.service()
            }

            /// The connection pool. Transactions from any other pool for the same database also work.
            pub fn database(&self) -> &#pool {
                self.outbox.database()
            }

            /// Creates the outbox tables if they do not exist.
            pub async fn create_tables(&self) -> sqlx::Result<()> {
                self.outbox.create_tables().await
            }
        }

        #[doc = #run_doc]
        #[doc = ""]
        #[doc = " `service` is called once the database at the URL `database` is reachable. It should return soon after"]
        #[doc = " its context signals shutdown. Committed records are relayed to Kafka while it runs; any that"]
        #[doc = " are still in the outbox at exit are relayed later."]
        pub fn run<F, Fut>(database: &str, service: F) -> ExitCode
        where
            F: FnOnce(#handle, Context) -> Fut + Send,
            Fut: Future<Output = Result<(), HandlerError>> + Send,
        {
            producer().run(database, |outbox, context| service(#handle { outbox }, context))
        }

        /// Runs `service` in a test, without Kafka, and returns the records that it inserted and committed.
        ///
        /// Shutdown is signalled after `limit`, with a timeout of 10 seconds. Missing tables are created.
        ///
        /// # Errors
        ///
        /// Returns the error of `service` or of the database.
        pub fn run_in_memory<F, Fut>(
            database: &str,
            limit: std::time::Duration,
            service: F,
        ) -> Result<testing::Written, HandlerError>
        where
            F: FnOnce(#handle, Context) -> Fut + Send,
            Fut: Future<Output = Result<(), HandlerError>> + Send,
        {
            producer().run_in_memory(database, limit, |outbox, context| service(#handle { outbox }, context))
        }

        fn producer() -> outbox::OutboxService<#kind> {
            outbox::OutboxService::new(SERVICE, #name)
                #(.topic(topics::#registered))*
        }
    }
}

/// The methods that insert a record for a topic and, if the topic allows them, a tombstone.
fn methods(names: &Names<'_>, topic: TopicId, kind: &TokenStream, connection: &TokenStream) -> TokenStream {
    let node = &names.topology[topic];
    let text = &node.name;
    let constant = names.constant(topic);
    let key = Parameter::key(names, node);
    let value = Parameter::value(names, node);
    let about = about(node.doc.as_deref());
    let method = |verb: &str, what: &str, to: &TokenStream, value: &Parameter| {
        let name = names.method(verb, topic);
        let title = format!(" Inserts {what} for `{text}` as part of `transaction`. `.await` executes the insert.");
        let [key_parameter, value_parameter] = [&key.declared, &value.declared];
        let [key, value] = [&key.sent, &value.sent];
        quote! {
            #[doc = #title]
            #about
            pub fn #name<'a>(
                &'a self,
                transaction: &'a mut #connection,
                #key_parameter
                #value_parameter
            ) -> outbox::Inserting<'a, #kind> {
                self.outbox.insert(transaction, &#to, #key, #value)
            }
        }
    };
    if !node.tombstones {
        return method("insert", "a record", &quote!(topics::#constant), &value);
    }
    let to = |value: &Parameter| {
        let [key, value] = [&key.format, &value.format];
        quote!(Topic::<#key, #value>::new(topics::#constant.name()))
    };
    let nothing = Parameter::nothing();
    let inserts = method("insert", "a record", &to(&value), &value);
    let deletes = method("delete", "a tombstone", &to(&nothing), &nothing);
    quote!(#inserts #deletes)
}
