//! Tests that secrets are concealed wherever a manifest has them.

use super::name::Certainty;
use crate::internal::ir::{ConfigText, Registry};
use crate::testing::load_section;

const CLUSTER: &str = "cluster: { provider: external, bootstrap_servers: 'b:1' }";

#[test]
fn secrets_are_concealed_despite_other_errors() {
    for rest in [
        "registry: { url: 'https://ada:MARKER@r' }",
        "registry: { url: 'https://ada:a/MARKER@r', token: MARKER }",
        "registry: { url: 'ftp://ada:MARKER@r' }",
        "registry: { url: 'https://r', pasword: MARKER, username: ada }",
        "registry: { url: 'https://r', username: ada, password: 'it''s MARKER', password: \"a\\\"MARKER\" }",
        "registry: { url: 'https://r', username: ada, password: 'MARKER${REST}' }",
        "registry: { url: 'https://r', headers: { X-Auth-User: MARKER, Authorization: Basic MARKER } }",
        "registry: { url: 'https://r', token: { endpoint: 'https://a:MARKER@i', client_id: a, client_secret: MARKER } }",
        "registry: { url: 'https://r/?api_key=MARKER' }",
        "registry: { url: 'https://r', token: { endpoint: '${IDP}/t?client_secret=MARKER', client_id: a, client_secret: b } }",
        "registry: { url: 'https://r', token: { command: [curl, 'https://a:MARKER@i'] } }",
        "registry: { url: 'https://r', username: ada, password: *MARKER }",
        "registry: { url: 'https://r', username: ada, password: a,MARKER }",
        "registry: { url: 'https://r', username: ada, password: a}MARKER }",
        "registry: { url: 'https://r', headers: { X-Api-Key: a,MARKER } }",
        "registry:\n      password: !MARKER",
        "registry:\n      password: |MARKER",
        "registry:\n      password: [MARKER",
        "registry:\n      password: #MARKER",
        "registry: ]\n    password: a,MARKER # rest",
        "services: { log: { settings: { salt: MARKER, slat: MARKER, database: 'postgres://a:MARKER@d' } } }",
        "services: { log: { settings: { database: 'jdbc:postgresql://d/shop?user=a&password=MARKER&ssl=true' } } }",
        "settings: { log: { salt: [MARKER] } }",
        "services: { lgo: { settings: { salt: MARKER } } }",
        "registry: ]\n    settings:\n      log:\n\n        rate: 5\n        salt: MARKER",
    ] {
        let loaded = load_section(&format!(
            "topics: {{ a: {{ value: string }} }}\n\
             consumers: {{ log: {{ topics: [a], settings: {{ salt: {{ type: secret, default: MARKER }}, database: d }} }} }}\n\
             environments:\n  prod:\n    {CLUSTER}\n    {rest}\n"
        ));
        let text = &loaded.sources.iter().next().unwrap().1.text;
        assert!(!format!("{text}{:?}", crate::check::check(&loaded)).contains("MARKER"), "{text}");
        assert!(text.contains(CLUSTER), "{text}");
    }
}

#[test]
fn a_parameter_of_a_url_can_be_its_password() {
    for (url, has_password) in [
        ("postgres://d/shop?user=a&password=b", true),
        ("jdbc:sqlserver://d;Password=b;user=a", true),
        ("https://hooks.test/a?Api-Key=b", true),
        ("postgres://d/shop?password=${PASSWORD}&user=a", false),
        ("https://a.test/token?sort_key=id", false),
        ("password=b", false),
    ] {
        assert_eq!(super::has_password(url), has_password, "{url}");
    }
}

#[test]
fn every_url_of_a_string_is_masked() {
    for (text, masked) in [
        ("https://i/t?p=1&client_secret=a,b&q=2", "https://i/t?p=1&client_secret=<secret>&q=2"),
        ("A=https://a/b,B=https://ada:c@b", "A=https://a/b,B=https://<secret>@b"),
        ("psql postgres://d:5432 -U a@b", "psql postgres://d:5432 -U a@b"),
    ] {
        assert_eq!(super::mask_passwords(text), masked);
    }
}

#[test]
fn a_shell_variable_in_an_argument_is_no_password() {
    let arguments = ["psql postgres://ada:abc@d", "psql postgres://ada:$PASSWORD@d", "curl https://i?token=$(cat t)"];
    assert_eq!(arguments.map(super::is_secret_argument), [true, false, false]);
}

#[test]
fn a_written_login_moves_from_the_url_to_the_credentials() {
    for (written, kept, password) in [
        ("https://ada:p%40w@r:1/a", "https://r:1/a", Some("p@w")),
        ("https://ada:${PASSWORD}@r", "https://ada:${PASSWORD}@r", None),
        ("https://r/a/?api_key=b", "https://r/a", None),
        ("https://r:${PORT}/a@b", "https://r:${PORT}/a@b", None),
    ] {
        let loaded =
            load_section(&format!("environments: {{ prod: {{ {CLUSTER}, registry: {{ url: '{written}' }} }} }}\n"));
        let topology = loaded.topology.unwrap();
        let Registry::External { url, credentials } = &topology.environments[0].registry else { panic!("{written}") };
        assert_eq!((&*url.value, credentials.as_ref().map(|(_, password)| password.written())), (kept, password));
    }
}

#[test]
fn a_header_with_any_written_secret_is_reported_and_not_exported() {
    for (header, is_written) in [
        ("X-Api-Key: 'abc${REST}'", true),
        ("X-Api-Key: abc, X-Team: '${TEAM}'", true),
        ("X-Upstream: 'https://ada:abc@u'", true),
        ("X-Auth: 'Bearer ${TOKEN}'", false),
        ("X-Upstream: 'https://u/${TEAM}'", false),
    ] {
        let registry = format!("registry: {{ url: 'https://r', headers: {{ {header} }} }}");
        let loaded = load_section(&format!("environments: {{ prod: {{ {CLUSTER}, {registry} }} }}\n"));
        let is_reported =
            crate::check::check(&loaded).iter().any(|finding| finding.code == "cluster::written-password");
        let variables = loaded.topology.unwrap().environments[0].authentication.registry_variables();
        assert_eq!((is_reported, variables[0].is_partly_secret()), (is_written, is_written), "{header}");
    }
}

#[test]
fn debug_output_has_no_secret() {
    let loaded = load_section(&format!(
        "topics: {{ a: {{ value: string }} }}\n\
         consumers: {{ log: {{ topics: [a], command: [p, 'db://a:MARKER@d'], settings: {{ b: 'db://a:MARKER@d' }} }} }}\n\
         environments:\n  prod:\n    {CLUSTER}\n    \
         registry: {{ url: 'https://r?token=MARKER', token: {{ command: [p, 'https://a:MARKER@i'] }} }}\n"
    ));
    assert!(loaded.is_whole() && !format!("{loaded:?}").contains("MARKER"), "{loaded:?}");
}

#[test]
fn the_last_word_of_a_key_decides() {
    let secrets = "db.pass DB_PASS db.pw db.pasword db.password2 aws.secret.key.id java.naming.security.credentials function.key \
        azure.eventhubs.sas.key camel.kamelet.s3.accessKey sink.authToken private.key.base64 keyfile confluent.license \
        azure.datalake.gen2.client.key azure.search.admin.key aad.auth.appkey cosmos.masterkey";
    let others = "key key.converter primary.key.mode token.endpoint.url s3.credentials.provider.class basic.auth.credentials.source \
        aws.access.key.id rabbitmq.routing.key tls.public.key transforms.outbox.table.field.event.key password.file secretName \
        proxy.bypass passport ssl.client.auth cassandra.keyspace transforms.key.field transforms.add.static.value";
    for (keys, expected) in [(secrets, Some(Certainty::Likely)), (others, None)] {
        for key in keys.split(' ') {
            assert_eq!(ConfigText::new("abc").secret_certainty(key), expected, "{key}");
        }
    }
}

#[test]
fn the_form_of_a_value_decides_too() {
    for (key, value, is_secret) in [
        ("connection", "Endpoint=sb://a/;SharedAccessKeyName=b;SharedAccessKey=abc=", true),
        ("connection", "AccountName=a;AccountKey=${env:KEY}", false),
        ("connection", "Server=a;Uid=b;Pwd=abc", true),
        ("url", "https://${HOST}/a?sv=1&sig=abc", true),
        ("url", "jdbc:mysql://db/a?allowPublicKeyRetrieval=true&ssl_key=/etc/a.pem", false),
        ("headers", "Accept: a|X-Api-Key: abc", true),
        ("headers", "Authorization: Bearer ${TOKEN}", false),
        ("body", r#"{"user": "a", "password": "abc"}"#, true),
        ("schema.content", r#"{"field": "password", "type": "string"}"#, false),
        ("identity", "-----BEGIN OPENSSH PRIVATE KEY-----\nabc", true),
        ("http.auth", "ada:abc", true),
        ("keyfile", "/etc/keys/a.json", false),
        ("keyfile", "key.json", false),
        ("ssl.client.key", "client.pem", false),
        ("use.default.credentials", "yes", false),
        ("jira.project.key", "ABC", false),
        ("azure.storage.key", "3f9a1c0b7d2e", true),
        ("cosmos.primary.key", "bWFkZS11cCB2YWx1ZSBmb3IgYSB0ZXN0IG9ubHk=", true),
        ("tls.public.key", "bWFkZS11cCB2YWx1ZSBmb3IgYSB0ZXN0IG9ubHk=", false),
        ("cosmos.primary.key", "customer_shipping_address_line_2_id", false),
        ("pipeline", r#"[{"$match": {"customer_key":"abc"}}]"#, false),
        ("http.offset.initial", "nextPageToken=0", false),
        ("sas.key", "/Ab3/cD4=", true),
        ("sasl.jaas.config", r#"Krb5LoginModule required storeKey=true keyTab="/etc/a.keytab";"#, false),
        ("query", "SELECT * FROM a JOIN b ON a.customer_key = b.customer_key", false),
        ("transforms.rename.renames", "pass:grade", false),
        ("transforms.filter.condition", "value.token == 'a'", false),
    ] {
        assert_eq!(ConfigText::new(value).secret_certainty(key), is_secret.then_some(Certainty::Likely), "{value}");
    }
}
