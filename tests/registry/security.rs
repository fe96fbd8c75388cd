//! Tests users, roles, TLS and read-only mode.

use std::ffi::OsStr;
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use topology_tests::{binary, poll};

use crate::client::Request;
use crate::fixtures::Standalone;

/// The lines of a users file, as `registry user` prints them. Each password is the user's name reversed.
pub(crate) fn users(names: &[(&str, &str)]) -> String {
    let line = |(name, role): &(&str, &str)| {
        let mut command = binary::command();
        command.args(["registry", "user", name, "--role", role]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = command.spawn().expect("the binary starts");
        let password: String = name.chars().rev().collect();
        let mut stdin = process.stdin.take().expect("the stream is piped");
        stdin.write_all(password.as_bytes()).expect("the password is read");
        drop(stdin);
        let output = process.wait_with_output().expect("the process exits");
        String::from_utf8(output.stdout).expect("valid UTF-8")
    };
    names.iter().map(line).collect()
}

fn status_of(registry: &Standalone, method: &str, path: &str, credentials: &str) -> u16 {
    let request = Request::new(method, path).json(r#"{"schema":"\"int\""}"#);
    let request =
        if credentials.is_empty() { request } else { request.header("Authorization", &format!("Basic {credentials}")) };
    let response = request.send(registry.address);
    if response.status >= 400 {
        response.api_error();
    }
    response.status
}

const ANN: &str = "YW5uOm5uYQ==";
const BEN: &str = "YmVuOm5lYg==";
const CAS: &str = "Y2FzOnNhYw==";

#[test]
fn roles_restrict_what_users_may_do() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("users");
    let lines = users(&[("ann", "admin"), ("ben", "write"), ("cas", "read")]);
    std::fs::write(&file, format!("# the users\n{lines}")).expect("the directory is writable");
    let file = file.to_str().expect("the path is UTF-8");
    let registry = Standalone::start(&["--auth", file]);
    let anonymous = registry.get("/subjects");
    assert_eq!(anonymous.api_error(), (401, 401));
    assert_eq!(anonymous.header("www-authenticate"), Some("Basic realm=\"schema registry\""));
    let wrong = "YW5uOm5ubg==";
    let cases = [
        ("GET", "/subjects", [200, 200, 200, 401, 401]),
        ("POST", "/compatibility/subjects/a/versions", [200, 200, 200, 401, 401]),
        ("POST", "/subjects/a/versions", [200, 200, 403, 401, 401]),
        ("POST", "/subjects/a", [200, 200, 200, 401, 401]),
        ("DELETE", "/subjects/none", [404, 404, 403, 401, 401]),
        ("DELETE", "/subjects/none?permanent=true", [404, 403, 403, 401, 401]),
        ("DELETE", "/config", [200, 403, 403, 401, 401]),
        ("DELETE", "/contexts/.none", [404, 403, 403, 401, 401]),
        ("GET", "/metrics", [200, 200, 200, 401, 401]),
        ("GET", "/health/ready", [200, 200, 200, 200, 200]),
        ("GET", "/openapi.json", [200, 200, 200, 200, 200]),
    ];
    for (method, path, expected) in cases {
        let actual = [ANN, BEN, CAS, wrong, ""].map(|credentials| status_of(&registry, method, path, credentials));
        let same = actual.iter().zip(expected).all(|(actual, expected)| {
            *actual == expected || (expected, *actual) == (404, 204) || (expected, *actual) == (200, 404)
        });
        assert!(same, "{method} {path}: {actual:?} and not {expected:?}");
    }
}

#[test]
fn the_users_file_is_reloaded_without_a_restart() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("users");
    std::fs::write(&file, users(&[("ann", "read")])).expect("the directory is writable");
    let registry = Standalone::start(&["--auth", file.to_str().expect("the path is UTF-8")]);
    assert_eq!(status_of(&registry, "GET", "/subjects", ANN), 200);
    std::fs::write(&file, users(&[("ben", "read")])).expect("the directory is writable");
    poll::until("the new user is accepted", 30, || match status_of(&registry, "GET", "/subjects", BEN) {
        200 => Ok(()),
        status => Err(status.to_string()),
    });
    assert_eq!(status_of(&registry, "GET", "/subjects", ANN), 401);
}

#[test]
fn a_read_only_registry_rejects_writes() {
    let writable = Standalone::start(&[]);
    writable.post("/subjects/a/versions", r#"{"schema":"\"int\""}"#);
    let registry = writable.start_peer(&["--read-only"]);
    assert_eq!(registry.get("/subjects").body, "[\"a\"]");
    assert_eq!(registry.post("/subjects/a", r#"{"schema":"\"int\""}"#).status, 200);
    let changes = [
        ("POST", "/subjects/a/versions"),
        ("DELETE", "/subjects/a"),
        ("DELETE", "/subjects/a/versions/1"),
        ("PUT", "/config"),
        ("PUT", "/mode/a"),
        ("DELETE", "/contexts/.a"),
    ];
    for (method, path) in changes {
        let response = Request::new(method, path).json("{}").send(registry.address);
        assert_eq!(response.api_error(), (422, 42205), "{method} {path}");
    }
    assert_eq!(writable.get("/subjects/a/versions").body, "[1]");
}

#[test]
fn connections_are_encrypted_and_the_certificate_is_reloaded() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let (certificate, key) = (folder.path().join("tls.crt"), folder.path().join("tls.key"));
    create_self_signed("first", &certificate, &key);
    let flags =
        ["--tls-cert", certificate.to_str().expect("valid UTF-8"), "--tls-key", key.to_str().expect("valid UTF-8")];
    let registry = Standalone::listening(&flags);
    let port = registry.address.port();
    assert_eq!(status("/health/live", &certificate, port), Ok(200));
    assert!(
        crate::client::read({
            let mut stream = crate::client::connect(registry.address);
            drop(stream.write_all(&Request::new("GET", "/health/live").bytes()));
            stream
        })
        .is_err(),
        "a plaintext request gets no response"
    );
    create_self_signed("second", &certificate, &key);
    poll::until("the new certificate is used", 30, || status("/health/live", &certificate, port).map(drop));
    std::fs::write(&certificate, "no certificate").expect("the directory is writable");
}

#[test]
fn invalid_files_are_reported_at_startup() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    std::fs::write(folder.path().join("users"), "ann:secret\n").expect("the directory is writable");
    let serve = ["registry", "serve", "--bootstrap-servers", "127.0.0.1:1", "--listen", "127.0.0.1:0"];
    let run = |flags: &[&str]| binary::run(folder.path(), &[&serve[..], flags].concat());
    let wrong_line = run(&["--auth", "users"]).expect_code(3);
    assert!(wrong_line.stderr.contains("users:1"), "{}", wrong_line.stderr);
    assert!(!wrong_line.stderr.contains("secret"), "{}", wrong_line.stderr);
    let missing = run(&["--tls-cert", "none.crt", "--tls-key", "none.key"]).expect_code(3);
    assert!(missing.stderr.contains("none.crt"), "{}", missing.stderr);
    run(&["--tls-cert", "none.crt"]).expect_code(2);
}

/// Creates a self-signed certificate for 127.0.0.1.
fn create_self_signed(name: &str, certificate: &Path, key: &Path) {
    openssl_req(
        &[&format!("/CN={name}"), "subjectAltName=IP:127.0.0.1", "basicConstraints=critical,CA:FALSE"],
        certificate,
        key,
        &[],
    );
}

/// Creates a CA, and a certificate for 127.0.0.1 that the CA has signed.
pub(crate) fn create_ca_and_certificate(authority: &Path, certificate: &Path, key: &Path) {
    let signer = authority.with_extension("key");
    openssl_req(
        &["/CN=authority", "keyUsage=critical,keyCertSign", "basicConstraints=critical,CA:TRUE"],
        authority,
        &signer,
        &[],
    );
    let ca = ["-CA".as_ref(), authority.as_os_str(), "-CAkey".as_ref(), signer.as_os_str()];
    openssl_req(
        &["/CN=registry", "subjectAltName=IP:127.0.0.1", "basicConstraints=critical,CA:FALSE"],
        certificate,
        key,
        &ca,
    );
}

fn openssl_req([subject, extensions @ ..]: &[&str; 3], certificate: &Path, key: &Path, ca: &[&OsStr]) {
    let mut command = Command::new("openssl");
    command.args(["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2"]);
    command.args(["-subj", subject]).args(extensions.iter().flat_map(|extension| ["-addext", extension])).args(ca);
    command.arg("-keyout").arg(key).arg("-out").arg(certificate);
    let output = command.output().expect("openssl is installed");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// The status of a `GET` from a client that trusts only this certificate.
pub(crate) fn status(path: &str, certificate: &Path, port: u16) -> Result<u16, String> {
    let response = client_trusting(certificate)?.get(format!("https://127.0.0.1:{port}{path}")).call();
    response.map(|response| response.status().as_u16()).map_err(|error| error.to_string())
}

pub(crate) fn client_trusting(certificate: &Path) -> Result<ureq::Agent, String> {
    let text = std::fs::read(certificate).map_err(|error| error.to_string())?;
    let root = ureq::tls::Certificate::from_pem(&text).map_err(|error| error.to_string())?;
    let tls = auth::internal::tls_builder().root_certs(ureq::tls::RootCerts::new_with_certs(&[root])).build();
    Ok(ureq::Agent::config_builder().tls_config(tls).http_status_as_error(false).build().into())
}
