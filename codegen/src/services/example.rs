//! The example on the front page of a service's crate, which uses the service inside an application.
//!
//! It compiles for every manifest, so it takes its keys and values as parameters.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use topology::internal::ir::{Consumer, Processor, Producer, Service, ServiceKind};

use super::flow::mentions;
use super::names::Names;
use super::parameter::Parameter;
use super::preamble::{output_type, service_type};

/// The items of the example. `library` is the name of the crate.
pub(super) fn of(names: &Names<'_>, service: &Service, library: &Ident) -> TokenStream {
    let items = match &service.kind {
        ServiceKind::Producer(node) => producer(names, service, node, library),
        ServiceKind::Consumer(node) => consumer(names, service, node, library),
        ServiceKind::Processor(node) => processor(service, node, library),
    };
    // In the example of another service, these would be the names of event types.
    let of_handlers =
        matches!(service.kind, ServiceKind::Consumer(_)).then_some(["Context", "HandlerError", "Message"]);
    let imports = of_handlers.into_iter().flatten().chain(["events"]).filter(|name| mentions(&items, name));
    let imports = imports.map(super::names::ident);
    quote! {
        use #library::{#(#imports,)* embed::Config};

        #items
    }
}

fn producer(names: &Names<'_>, service: &Service, producer: &Producer, library: &Ident) -> TokenStream {
    let client = service_type(&service.name);
    let topic = producer.topics.first().map(|topic| topic.value);
    let parameters = topic.map(|id| (id, &names.topology[id])).map(|(id, topic)| {
        let declared = [Parameter::key(names, topic).declared, Parameter::value(names, topic).declared];
        let passed = declared.iter().zip([quote!(key), quote!(value)]).filter(|(declared, _)| !declared.is_empty());
        let passed = passed.map(|(_, name)| name);
        let send = if producer.outbox.is_some() {
            let insert = names.method("insert", id);
            quote! {
                let mut transaction = client.database().begin().await?;
                client.#insert(&mut transaction, #(#passed),*).await?;
                transaction.commit().await?;
            }
        } else {
            let send = names.method("send", id);
            quote!(client.#send(#(#passed),*).header("source", "web").await?;)
        };
        (quote!(#(#declared)*), send)
    });
    let (parameters, send) = parameters.unwrap_or_default();
    let (url_parameter, url) = producer.outbox.map(|_| (quote!(database: &str,), quote!(database,))).unzip();
    quote! {
        async fn publish(#url_parameter #parameters) -> Result<(), Box<dyn std::error::Error>> {
            let client = #library::#client::connect_now(#url Config::from_env()).await?;
            #send
            Ok(client.service().shutdown().await?)
        }
    }
}

fn consumer(names: &Names<'_>, service: &Service, consumer: &Consumer, library: &Ident) -> TokenStream {
    let handler = service_type(&service.name);
    let output = (!consumer.produces.is_empty()).then(|| output_type(&service.name));
    let output = output.map(|output| quote!(output: #library::#output<'_>,));
    let methods = consumer.topics.iter().map(|topic| {
        let (method, message) = (names.handler(topic.value), super::consumer::parameter(names, topic.value, consumer));
        quote! {
            async fn #method(&self, #message, context: &Context, #output) -> Result<(), HandlerError> {
                Ok(())
            }
        }
    });
    let serve = serve(library, &TokenStream::new(), &quote!(consumer(Handlers)));
    quote! {
        struct Handlers;

        impl #library::#handler for Handlers {
            #(#methods)*
        }

        #serve
    }
}

fn processor(service: &Service, processor: &Processor, library: &Ident) -> TokenStream {
    if processor.enrichers().next().is_none() {
        return serve(library, &TokenStream::new(), &quote!(processor()));
    }
    let handler = service_type(&service.name);
    serve(library, &quote!(handler: impl #library::#handler), &quote!(processor(handler)))
}

fn serve(library: &Ident, parameter: &TokenStream, service: &TokenStream) -> TokenStream {
    quote! {
        async fn serve(#parameter) -> Result<(), #library::embed::Error> {
            let service = #library::#service.spawn(Config::from_env())?;
            service.stopped().await
        }
    }
}
