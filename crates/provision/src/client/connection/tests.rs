//! Tests that credentials are substituted and never printed.

use std::borrow::Cow;
use std::cell::RefCell;
use std::sync::Arc;

use topology::internal::ir::{ExternalCluster, Registry, Sasl, SaslMechanism, SecurityProtocol};
use topology::source::{Location, Sources, Spanned};
use topology::template::Template;

use super::Connection;

fn location() -> Location {
    let file = Sources::default().add("topology.yaml", "");
    Location { file, span: schema::Span { start: 0, end: 0 } }
}

fn cluster() -> ExternalCluster {
    let template = |text: &str| Template::new(text, location());
    ExternalCluster {
        bootstrap_servers: Spanned::new(vec!["b1:9093".into()], location()),
        security: topology::internal::ir::Security {
            protocol: SecurityProtocol::SaslSsl,
            sasl: Some(Sasl {
                mechanism: SaslMechanism::ScramSha512,
                username: template("shop"),
                password: template("${KAFKA_PASSWORD}"),
            }),
            ca_file: Some("ca.pem".into()),
        },
        brokers: None,
    }
}

fn registry() -> Registry {
    let template = |text: &str| Template::new(text, location());
    let credentials = Some((template("key"), template("${REGISTRY_PASSWORD}")));
    Registry::External { url: Spanned::new("https://registry/".into(), location()), credentials }
}

#[test]
fn fills_in_credentials_and_does_not_print_them() {
    let secret = |name: &str| Some(format!("secret-of-{name}"));
    let connection = Connection::external(&cluster(), &registry(), secret).unwrap();
    assert_eq!(connection.security.sasl.as_ref().unwrap().password, "secret-of-KAFKA_PASSWORD");
    assert_eq!(connection.registry.as_ref().unwrap().url, "https://registry");
    assert!(connection.security.tls.is_some());
    assert!(!format!("{connection:?}").contains("secret"));
}

#[test]
fn names_the_setting_and_the_variable_that_is_missing() {
    let error = Connection::external(&cluster(), &registry(), |_| None).unwrap_err();
    assert_eq!(error.to_string(), "the credentials of `cluster.security.password` are incomplete");
    assert_eq!(error.help(), "set the environment variable `KAFKA_PASSWORD` and try again");
}

#[test]
fn a_registry_address_is_a_url_or_anything_that_coerces_to_a_string_slice() {
    const ADDRESS: &str = "http://registry.test";
    macro_rules! accepts {
        ($($url:expr),*) => {$(
            let connection = Connection::local(Vec::new(), None).with_registry_at($url, |_| None).unwrap();
            assert_eq!(connection.registry.unwrap().url, ADDRESS);
        )*};
    }
    let mut owned = ADDRESS.to_owned();
    let cell = RefCell::new(owned.clone());
    accepts!(auth::Url::from(ADDRESS), ADDRESS, &ADDRESS, &owned, &&owned, &mut owned, owned.as_mut_str());
    accepts!(&Cow::from(ADDRESS), &Box::<str>::from(ADDRESS), &Arc::<str>::from(ADDRESS));
    // These do not implement `AsRef<str>`.
    accepts!(&Arc::new(owned), &cell.borrow());
}
