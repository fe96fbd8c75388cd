//! Tokens of a real OIDC provider: commands, a registry, rejected tokens, expiry, and an outage of the provider.

use std::net::Ipv4Addr;
use std::process::Command;

use topology_tests::kafka::Kafka;
use topology_tests::registry::Registry;
use topology_tests::{binary, poll, ports};

use super::pki::Authority;
use super::{
    Counters, DENY_BY_DEFAULT, Project, SECRET, assert_service_reports, get, run_admin_commands, spawn_quietly,
};

pub(crate) fn tokens_outlast_an_outage_of_the_oidc_provider() {
    let (project, authority) = (Project::new(), Authority::new("shop"));
    authority.install(&project);
    authority.issue(&project, "deployer", 2100);
    let ports @ [provider, gateway, registry] = ports::free();
    let mut node = Command::new("node");
    node.arg(binary::repository().join("tests/peers/node/identity.mjs")).arg(project.0.path());
    let _provider = spawn_quietly(node.args(ports.map(|port| port.to_string())).env("SECRET", SECRET));
    let issuer = format!("http://127.0.0.1:{provider}");
    let control = |path: &str| poll::until("the provider responds", 60, || get(&format!("{issuer}/{path}")));
    control("jwks");
    let kafka = kafka(&issuer);
    let (server, endpoint) = (&kafka.sasl_addresses()[0], format!("{issuer}/token"));
    let (address, login) = ((Ipv4Addr::LOCALHOST, registry).into(), variables(&endpoint, "deployer", "kafka"));
    let registry = Registry::spawn_at(address, server, &["--login-from-env"], &login);
    registry.wait_for("/subjects", 60);

    let token = |scope: &str| {
        format!(
            "token: {{ endpoint: '{endpoint}', client_id: deployer, client_secret: '${{SECRET}}', scope: {scope} }}"
        )
    };
    let declare = |broker_login: &str, registry_login: &str| {
        let files = "ca_file: ca.pem, cert_file: deployer.pem, key_file: deployer.key, key_password: '${SECRET}'";
        let registry = format!(
            "{{ url: 'https://127.0.0.1:{gateway}', {files}, headers: {{ target-sr-cluster: lsrc-1 }}, {registry_login} }}"
        );
        project.declare(
            server,
            &format!("protocol: sasl_plaintext, mechanism: oauthbearer, {broker_login}"),
            &registry,
        );
    };
    declare(&token("billing"), &token("billing"));
    project.expect_output("doctor", 3, "the token is not accepted (HTTP 401)");
    project.expect_output("topic tail notes", 3, "audience \"billing\"");
    assert_service_reports(server, &variables(&endpoint, "deployer", "billing"), "audience \\\"billing");
    assert_service_reports(server, &variables(&endpoint, "nobody", "kafka"), "invalid_client");
    declare(&token("kafka").replace("${SECRET}", "${SECRET}!"), &token("registry"));
    project.expect_output("plan", 3, "invalid_client");
    declare(&token("kafka"), &token("registry"));
    project.run_commands();
    run_admin_commands(&kafka, &variables(&endpoint, "deployer", "kafka"));
    project.expect_output("topic produce scans --key a {\"id\":4711}", 0, "scans");

    let console = project.console();
    let mut counters = Counters::start(&kafka, &variables(&endpoint, "counter", "kafka"));
    // Each instance refreshes its token after half of the token's lifetime.
    counters.feed_until(&kafka, "three lifetimes pass", |_| {
        control("issued").parse::<u32>().is_ok_and(|count| count >= 12)
    });
    counters.count_each_record_once(&kafka);
    control("hang");
    counters.feed_until(&kafka, "the broker rejects the expired tokens", |counters| {
        counters
            .instances
            .iter()
            .all(|it| ["invalid_token", "no response within 5 s"].iter().all(|text| it.output().contains(text)))
    });
    project.expect_output("plan", 3, "no response within 5 s");
    control("resume");
    counters.count_each_record_once(&kafka);
    console.assert_connected(&kafka);
    console.wait_for("topics/scans/records?from=earliest", "4711");
    counters.stop();
}

/// A broker that verifies tokens, and ends a session when its token expires.
fn kafka(issuer: &str) -> Kafka {
    let keys = format!("{issuer}/jwks");
    let package = "org.apache.kafka.common.security.oauthbearer";
    let listener = [
        ("sasl.enabled.mechanisms", "OAUTHBEARER"),
        ("listener.name.sasl.oauthbearer.sasl.jaas.config", &format!("{package}.OAuthBearerLoginModule required;")),
        (
            "listener.name.sasl.oauthbearer.sasl.server.callback.handler.class",
            &format!("{package}.OAuthBearerValidatorCallbackHandler"),
        ),
        ("sasl.oauthbearer.jwks.endpoint.url", &keys),
        ("org.apache.kafka.sasl.oauthbearer.allowed.urls", &keys),
        ("sasl.oauthbearer.expected.audience", "kafka"),
        ("sasl.oauthbearer.expected.issuer", issuer),
        ("sasl.oauthbearer.clock.skew.seconds", "0"),
        ("connections.max.reauth.ms", "3600000"),
    ];
    Kafka::single(&[&DENY_BY_DEFAULT[..], &listener].concat())
}

fn variables<'a>(endpoint: &'a str, client: &'a str, scope: &'a str) -> [(&'a str, &'a str); 6] {
    [
        ("TOPOLOGY_SECURITY_PROTOCOL", "sasl_plaintext"),
        ("TOPOLOGY_SASL_MECHANISM", "OAUTHBEARER"),
        ("TOPOLOGY_OAUTH_TOKEN_ENDPOINT", endpoint),
        ("TOPOLOGY_OAUTH_CLIENT_ID", client),
        ("TOPOLOGY_OAUTH_CLIENT_SECRET", SECRET),
        ("TOPOLOGY_OAUTH_SCOPE", scope),
    ]
}
