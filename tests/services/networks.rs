//! Corporate networks: proxies, renewed private CAs, legacy broker certificates, and the limit on open files.

use std::fs;
use std::io::Read as _;
use std::net::TcpListener;
use std::process::Command;
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::Duration;

use broker::{ClientCertificates, Cluster, Listener, Protocol, Tls};
use openssl::asn1::Asn1Time;
use openssl::ec::{EcGroup, EcKey};
use openssl::error::ErrorStack;
use openssl::hash::MessageDigest;
use openssl::nid::Nid;
use openssl::pkey::{PKey, Private};
use openssl::ssl::{SslAcceptor, SslMethod};
use openssl::x509::extension::{BasicConstraints, ExtendedKeyUsage, SubjectAlternativeName};
use openssl::x509::{X509, X509Name};
use tempfile::TempDir;
use topology_tests::{binary, project};

use crate::admin;
use crate::process::{ROLE, Service};
use crate::refusing_server::RefusingServer;

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    /// With `CA:TRUE`, and valid for 127.0.0.1.
    Authority,
    /// Valid for 127.0.0.1.
    Modern,
    OnlyCommonName,
    Version1,
}

struct Identity {
    certificate: X509,
    key: PKey<Private>,
}

impl Identity {
    fn new(name: &str, kind: Kind, days: u32, issuer: Option<&Self>) -> Self {
        let create = || {
            let key = PKey::from_ec_key(EcKey::generate(&*EcGroup::from_curve_name(Nid::X9_62_PRIME256V1)?)?)?;
            let (mut builder, mut subject) = (X509::builder()?, X509Name::builder()?);
            subject.append_entry_by_nid(Nid::COMMONNAME, name)?;
            let subject = subject.build();
            builder.set_version(if kind == Kind::Version1 { 0 } else { 2 })?;
            builder.set_subject_name(&subject)?;
            builder.set_issuer_name(issuer.map_or(&subject, |issuer| issuer.certificate.subject_name()))?;
            builder.set_pubkey(&key)?;
            builder.set_not_before(&*Asn1Time::from_unix(0)?)?;
            builder.set_not_after(&*if days == 0 {
                Asn1Time::from_unix(86_400)
            } else {
                Asn1Time::days_from_now(days)
            }?)?;
            match kind {
                Kind::Authority => builder.append_extension(BasicConstraints::new().ca().build()?)?,
                Kind::Version1 => {}
                _ => builder.append_extension(ExtendedKeyUsage::new().server_auth().client_auth().build()?)?,
            }
            if matches!(kind, Kind::Authority | Kind::Modern) {
                let names = SubjectAlternativeName::new().ip("127.0.0.1").build(&builder.x509v3_context(None, None))?;
                builder.append_extension(names)?;
            }
            builder.sign(issuer.map_or(&key, |issuer| &issuer.key), MessageDigest::sha256())?;
            Ok::<_, ErrorStack>(Self { certificate: builder.build(), key })
        };
        create().expect("OpenSSL creates a certificate")
    }

    fn authority(name: &str, days: u32) -> Self {
        Self::new(name, Kind::Authority, days, None)
    }

    /// The certificate and the private key.
    fn pem(&self) -> [String; 2] {
        [self.certificate.to_pem(), self.key.private_key_to_pem_pkcs8()]
            .map(|pem| String::from_utf8(pem.expect("PEM encoding succeeds")).expect("PEM is ASCII"))
    }

    fn tls(&self) -> Tls {
        let [certificate, key] = self.pem();
        Tls::from_pem(&certificate, &key)
    }

    /// Starts a TLS server. Returns its port, and a channel with a message for each client that sends a request.
    fn serve(&self) -> (u16, Receiver<()>) {
        let mut acceptor = SslAcceptor::mozilla_intermediate_v5(SslMethod::tls()).expect("OpenSSL works");
        acceptor.set_certificate(&self.certificate).and(acceptor.set_private_key(&self.key)).expect("the key matches");
        let (acceptor, listener) = (acceptor.build(), TcpListener::bind("127.0.0.1:0").expect("a port is free"));
        let (port, (sender, requests)) =
            (listener.local_addr().expect("the listener is bound").port(), mpsc::channel());
        thread::spawn(move || {
            for mut stream in listener.incoming().flatten().filter_map(|socket| acceptor.accept(socket).ok()) {
                stream.read_exact(&mut [0]).ok().and_then(|()| sender.send(()).ok());
            }
        });
        (port, requests)
    }
}

fn project(servers: &str, security: &str, trusted: &Identity) -> TempDir {
    let folder = project::manifest(&format!(
        "topology: shop\nversion: 1\ntopics: {{ orders: {{ key: string, value: string, replication_factor: 1 }} }}\n\
         environments: {{ prod: {{ cluster: {{ provider: external, bootstrap_servers: '{servers}', \
         security: {{ ca_file: ca.pem, {security} }} }} }} }}\n"
    ));
    fs::write(folder.path().join("ca.pem"), &trusted.pem()[0]).expect("the directory is writable");
    folder
}

pub(crate) fn commands_accept_the_broker_certificates_that_services_accept() {
    let (authority, stranger) = (Identity::authority("ca", 30), Identity::authority("ca", 30));
    for (name, kind, days, issuer, rejection) in [
        ("localhost", Kind::OnlyCommonName, 30, &authority, None),
        ("localhost", Kind::Version1, 30, &authority, None),
        ("elsewhere", Kind::Version1, 30, &authority, Some("mismatch")),
        ("localhost", Kind::Version1, 0, &authority, Some("expired")),
        ("localhost", Kind::Version1, 30, &stranger, Some("signature")),
    ] {
        let (port, requests) = Identity::new(name, kind, days, Some(issuer)).serve();
        let folder = project(&format!("localhost:{port}"), "protocol: ssl", &authority);
        let output = binary::run(folder.path(), &["plan"]).expect_code(3).stderr;
        assert_eq!(requests.try_recv().is_ok(), rejection.is_none(), "{output}");
        assert!(output.contains(rejection.unwrap_or("closed")), "{output}");
    }

    let tls = authority.tls().clients(ClientCertificates::Required(authority.pem()[0].clone()));
    let cluster = Cluster::builder()
        .brokers(3)
        .listener(Listener::new(Protocol::Plaintext))
        .listener(Listener::new(Protocol::SaslSsl).tls(tls))
        .user("ada", "pw");
    let cluster = cluster.start().expect("a cluster starts");
    let security = "protocol: sasl_ssl, mechanism: scram-sha-512, username: ada, password: pw, cert_file: own.pem, key_file: own.pem";
    let folder = project(&cluster.bootstrap_servers_of("SASL_SSL"), security, &authority);
    let log_in = |issuer, arguments: &[&str]| {
        let own = Identity::new("ada", Kind::Modern, 30, Some(issuer)).pem().concat();
        fs::write(folder.path().join("own.pem"), own).expect("the directory is writable");
        binary::run(folder.path(), arguments)
    };
    log_in(&authority, &["apply", "--yes"]).expect_code(0);
    assert!(admin::topics(&cluster).contains(&"orders".to_owned()));
    assert!(log_in(&authority, &["doctor"]).expect_code(0).stdout.contains("3 reachable"));
    let refused = log_in(&stranger, &["plan"]).expect_code(3).stderr;
    assert!(refused.contains("whose CA the server trusts"), "{refused}");
}

/// OpenSSL ignores a file in `SSL_CERT_DIR` that is not named by its hash, as it ignores the files of another distribution.
pub(crate) fn commands_trust_system_roots_that_openssl_does_not_find() {
    let authority = Identity::authority("ca", 30);
    let (port, requests) = Identity::new("localhost", Kind::Version1, 30, Some(&authority)).serve();
    let folder = project(&format!("localhost:{port}"), "protocol: ssl", &authority);
    project::edit(&folder.path().join("topology.yaml"), "ca_file: ca.pem, ", "");
    let output = binary::run_with(folder.path(), &["plan"], &[("SSL_CERT_DIR", ".")]).expect_code(3).stderr;
    assert!(requests.try_recv().is_ok(), "{output}");
}

pub(crate) fn a_renewed_ca_is_trusted_without_a_restart() {
    let (expired, renewed) = (Identity::authority("ca", 0), Identity::authority("ca", 3));
    let server = Identity::new("broker", Kind::Modern, 30, Some(&renewed));
    let cluster = Cluster::builder()
        .brokers(1)
        .listener(Listener::new(Protocol::Plaintext))
        .listener(Listener::new(Protocol::Ssl).tls(server.tls()));
    let cluster = cluster.start().expect("a cluster starts");
    admin::create(&cluster, "orders", 1, &[]);
    let (servers, (registry, requests)) = (cluster.bootstrap_servers_of("SSL"), server.serve());
    let folder = project(&servers, "protocol: ssl", &expired);
    let file = folder.path().join("ca.pem");
    let report = binary::run(folder.path(), &["doctor"]).expect_code(3).stdout;
    assert!(report.contains("`CN=ca`, expired at 1970-01-02"), "{report}");

    let variables = [
        ("TOPOLOGY_SECURITY_PROTOCOL", "ssl"),
        ("TOPOLOGY_SSL_CA_FILE", &file.display().to_string()),
        ("TOPOLOGY_SCHEMA_REGISTRY_URL", &format!("https://127.0.0.1:{registry}")),
    ];
    let [reader, till] = ["reader", "till"].map(|role| Service::start(role, &servers, &variables));
    reader.wait_for("certificate verify failed", 1);
    till.wait_for("invalid peer certificate", 1);
    assert!(requests.try_recv().is_err());
    fs::write(&file, &renewed.pem()[0]).expect("the directory is writable");
    reader.wait_ready();
    requests.recv_timeout(Duration::from_mins(1)).expect("the registry's certificate is trusted");
    let report = binary::run(folder.path(), &["doctor"]).expect_code(0).stdout;
    assert!(report.contains("`CN=ca`, valid until") && report.contains("renew the CA"), "{report}");

    // The last complete CA certificate stays in use while the file is being replaced.
    fs::write(&file, &renewed.pem()[0][..100]).expect("the directory is writable");
    cluster.broker(1).stop().and_then(|()| cluster.broker(1).start()).expect("the broker restarts");
    admin::write(&cluster, "orders", 0, &["later"]);
    reader.wait_for("handled later", 1);
}

pub(crate) fn errors_name_the_proxy_and_loopback_bypasses_it() {
    let (cluster, proxy, registry) = (admin::cluster(), RefusingServer::start(403), RefusingServer::start(401));
    let (folder, url) =
        (tempfile::tempdir().expect("a temporary directory can be created"), format!("http://{}", proxy.address));
    let variables = [
        ("https_proxy", &*url),
        ("http_proxy", ""),
        ("ALL_PROXY", &*url),
        ("all_proxy", ""),
        ("no_proxy", "none.invalid"),
    ];
    let export = |url: &str| {
        binary::run_with(folder.path(), &["registry", "export", "out", "--registry-url", url], &variables)
            .expect_code(3)
            .stderr
    };
    assert!(export(&format!("http://{}", registry.address)).contains("401"));
    assert_eq!(proxy.take(), "");
    let output = export("https://registry.invalid");
    assert!([&*proxy.address, "https_proxy", "NO_PROXY"].iter().all(|part| output.contains(part)), "{output}");
    let socks = url.replace("http", "socks5");
    let ignored = [&variables[1..], &[("https_proxy", &*socks), ("HTTPS_PROXY", "")]].concat();
    let arguments = ["registry", "export", "out", "--registry-url", "https://registry.invalid"];
    let output = binary::run_with(folder.path(), &arguments, &ignored).expect_code(3).stderr;
    assert_eq!(output.matches("warning: https_proxy is ignored").count(), 1, "{output}");
    let upper_case = [&variables[..], &[("ALL_PROXY", ""), ("HTTP_PROXY", &*url)]].concat();
    let arguments = ["registry", "export", "out", "--registry-url", "http://registry.invalid"];
    let output = binary::run_with(folder.path(), &arguments, &upper_case).expect_code(3).stderr;
    assert!(output.contains("from HTTP_PROXY") && proxy.take().contains("CONNECT registry.invalid:80"), "{output}");

    admin::create(&cluster, "orders", 1, &[]);
    admin::write(&cluster, "orders", 0, &["traced"]);
    let (registry, token) = ("TOPOLOGY_SCHEMA_REGISTRY_URL", "TOPOLOGY_SCHEMA_REGISTRY_OAUTH_TOKEN_ENDPOINT");
    let others = [
        (registry, "http://registry.invalid"),
        ("TOPOLOGY_SCHEMA_REGISTRY_OAUTH_CLIENT_ID", "ada"),
        ("TOPOLOGY_SCHEMA_REGISTRY_OAUTH_CLIENT_SECRET", "pw"),
        ("OTEL_BSP_SCHEDULE_DELAY", "50"),
    ];
    for (role, variable) in [("till", registry), ("till", token), ("reader", "OTEL_EXPORTER_OTLP_ENDPOINT")] {
        let service =
            Service::start(role, &cluster, &[&variables[..], &others, &[(variable, "http://server.invalid")]].concat());
        service.wait_for(&format!("(through the proxy {}, from ALL_PROXY)", proxy.address), 1);
        assert!(proxy.take().contains("CONNECT server.invalid:80"), "{variable}");
        service.kill();
    }

    // This role sends no request to its registry.
    let only_socks = [("http_proxy", &*socks), ("no_proxy", "none.invalid"), (registry, "http://registry.invalid")];
    let service = Service::start("reader", &cluster, &only_socks);
    service.wait_for("listening on", 1);
    service.wait_for("http_proxy is ignored, because SOCKS is not supported", 1);
}

pub(crate) fn a_service_raises_its_limit_of_open_files() {
    let (cluster, mut shell) = (admin::cluster(), Command::new("sh"));
    shell.args(["-c", r#"echo "/proc/$$/limits"; ulimit -Sn 100; exec "$0""#]);
    shell.arg(std::env::current_exe().expect("this binary has a path"));
    let service = Service::start_command(&mut shell, &cluster, &[(ROLE, "reader")]);
    service.wait_for("/limits", 1);
    service.wait_for("listening on", 1);
    let path = service.output().lines().find(|line| line.starts_with("/proc/")).map(str::to_owned);
    let limits = fs::read_to_string(path.expect("the shell has printed it")).expect("the service runs");
    let line = limits.lines().find_map(|line| line.strip_prefix("Max open files")).expect("Linux has this limit");
    let [soft, hard, _] = line.split_whitespace().collect::<Vec<_>>()[..] else { panic!("{line}") };
    assert_eq!(soft, hard);
}
