//! Logins: tokens, client certificates and CAs that change under running services, and passwords.

use std::path::Path;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use broker::{ClientCertificates, Cluster, Listener, Protocol, Tls};
use serde_json::json;
use topology_tests::ports;

use super::subject::{Form, Language, Subject};
use super::system::{Services, System, throughout, wait_ready};
use crate::admin::{self, Servers};

const TOKEN_LIFETIME: Duration = Duration::from_secs(10);

pub(super) fn credentials_rotate_without_a_restart(subject: Subject) {
    let data = tempfile::tempdir().expect("a temporary directory can be created");
    let ports = ports::free();
    let [old, new] = [(); 2].map(|()| Tls::development().expect("the system has randomness"));
    let cluster = secured_cluster(data.path(), ports, &old);
    let system = &System::on(&cluster, subject, "worker");
    let [authority, certificate, key] = issue_certificates(system, &old);
    let servers = cluster.bootstrap_servers_of("SASL_SSL");
    let token = issue_token(system);
    let login = [
        ("TOPOLOGY_BOOTSTRAP_SERVERS", servers.as_str()),
        ("TOPOLOGY_SECURITY_PROTOCOL", "sasl_ssl"),
        ("TOPOLOGY_SASL_MECHANISM", "OAUTHBEARER"),
        ("TOPOLOGY_OAUTH_TOKEN_FILE", token.as_str()),
        ("TOPOLOGY_SSL_CA_FILE", authority.as_str()),
        ("TOPOLOGY_SSL_CERT_FILE", certificate.as_str()),
        ("TOPOLOGY_SSL_KEY_FILE", key.as_str()),
    ];
    thread::scope(|scope| {
        let (_running, ended) = mpsc::channel::<()>();
        scope.spawn(move || {
            while ended.recv_timeout(Duration::from_secs(2)) == Err(RecvTimeoutError::Timeout) {
                issue_token(system);
            }
        });
        let services = system.start_both(&login);
        exchange(system, &services, 0);

        // The broker ends each session when its token expires.
        throughout(TOKEN_LIFETIME, || services.each().for_each(wait_ready));
        exchange(system, &services, 1);

        // After this restart, neither side accepts a certificate that existed when the services started.
        drop(cluster);
        issue_certificates(system, &new);
        let _cluster = secured_cluster(data.path(), ports, &new);
        exchange(system, &services, 2);
        let log = services.stop();
        assert!(!log.contains("eyJ") && !log.contains("PRIVATE KEY"), "{log}");
        // Python lists its threads at the end. A client that still connects would crash the exit now and then.
        assert!(!log.lines().any(|line| line.contains("remaining threads") && line.contains("consumer")), "{log}");
        for topic in ["results", "notes"] {
            let mut values = admin::committed_values(system, topic);
            values.dedup();
            assert_eq!(values, ["round-0", "round-1", "round-2"], "{topic}: {log}");
        }
    });
}

/// Runs Python and Java with these variables on a secured listener, and then with a wrong password.
///
/// It is no scenario, so that they share the broker on which `scram` tests Rust.
pub(crate) fn assert_logins_work(cluster: &dyn Servers, listener: &str, login: &[(&str, &str)]) {
    let login = [login, &[("TOPOLOGY_BOOTSTRAP_SERVERS", listener)]].concat();
    let mut expected = Vec::new();
    for (partition, language) in [(0, Language::Python), (1, Language::Java)] {
        let system = System::on(cluster, Subject { language, form: Form::Standalone }, "worker");
        system.write_jobs(partition, &["secured"]);
        expected.push("secured");
        let worker = system.start(&login);
        let intruder = system.start(&[&login[..], &[("TOPOLOGY_SASL_PASSWORD", "guessed")]].concat());
        system.wait_committed(&worker, partition, 1);
        worker.stop();
        assert_eq!(system.results(), expected);
        intruder.ready_until("the failed login is reported", |ready| {
            ready["ready"] == false && ready["last_error"].to_string().to_lowercase().contains("authentication failed")
        });
        let log = intruder.stop();
        assert!(!log.contains("guessed"), "{log}");
    }
}

/// Passes one record through the consumer, and one through the producer.
fn exchange(system: &System, services: &Services, round: i64) {
    system.write_jobs(0, &[format!("round-{round}")]);
    system.wait_committed(&services.consumer, 0, round + 1);
    system.put("requests", &format!("send round-{round}"));
    services.producer().wait_for(&format!("confirmed round-{round}"), 1);
    services.each().for_each(wait_ready);
}

/// A broker whose second listener requires both a client certificate and a token.
fn secured_cluster(data: &Path, [plain, secured]: [u16; 2], tls: &Tls) -> Cluster {
    let clients = ClientCertificates::Required(tls.authority().expect("it has a CA"));
    let builder = Cluster::builder()
        .ports([plain])
        .folder(data)
        .listener(Listener::new(Protocol::Plaintext))
        .listener(Listener::new(Protocol::SaslSsl).port(secured).tls(tls.clone().clients(clients)))
        .config("group.initial.rebalance.delay.ms", "0")
        .config("connections.max.reauth.ms", "60000");
    builder.start().expect("a cluster starts")
}

/// Writes the CA, a client certificate and its key, and returns their paths.
fn issue_certificates(system: &System, tls: &Tls) -> [String; 3] {
    let (certificate, key) = tls.client_certificate("subject").expect("it has a CA");
    let authority = tls.authority().expect("it has a CA");
    [("ca.pem", authority), ("client.pem", certificate), ("key.pem", key)].map(|(name, pem)| system.put(name, &pem))
}

/// Writes a new unsigned token, and returns its path.
fn issue_token(system: &System) -> String {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("the clock is after 1970");
    let claims = json!({ "sub": "subject", "iat": now.as_secs(), "exp": (now + TOKEN_LIFETIME).as_secs() });
    let [header, claims] = [json!({ "alg": "none" }), claims].map(|part| {
        let text = openssl::base64::encode_block(part.to_string().as_bytes());
        text.trim_end_matches('=').replace('+', "-").replace('/', "_")
    });
    system.put("token", &format!("{header}.{claims}."))
}
