//! The login that clients send for each token source, recorded by a proxy in front of the embedded cluster.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::Command;
use std::sync::Mutex;
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::Duration;

use broker::{Cluster, Listener, Protocol};
use serde_json::json;
use topology_tests::mock_server::{MockServer, Request, Response};
use topology_tests::{binary, poll};

use super::Project;
use crate::process::Service;

const OAUTHBEARER: &str = "protocol: sasl_plaintext, mechanism: oauthbearer";
const SASL: (&str, &str) = ("TOPOLOGY_SECURITY_PROTOCOL", "sasl_plaintext");

/// Fake credentials. The other variables disable the machine's own credential sources.
const AWS: [(&str, &str); 7] = [
    ("AWS_ACCESS_KEY_ID", "MADEUPKEY"),
    ("AWS_SECRET_ACCESS_KEY", "hunter2/made+up"),
    ("AWS_SESSION_TOKEN", "made/up+session=="),
    ("AWS_EC2_METADATA_DISABLED", "true"),
    ("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", ""),
    ("AWS_CONTAINER_CREDENTIALS_FULL_URI", ""),
    ("AWS_WEB_IDENTITY_TOKEN_FILE", ""),
];

pub(crate) fn tokens_come_from_files_and_commands() {
    let (project, proxy) = (Project::new(), LoginProxy::start());
    project.write("token", "\u{feff}first\r\n");
    project.write("response.json", r#"{"access_token": "printed", "expires_in": "600"}"#);
    for (source, token) in
        [("{ file: token }", "first"), ("{ command: [cat, response.json] }", "printed"), ("'${FIXED}'", "fixed")]
    {
        project.declare(
            &proxy.address,
            &format!("{OAUTHBEARER}, token: {source}, extensions: {{ logicalCluster: lkc-1 }}"),
            "none",
        );
        project.run_with("plan", &[("FIXED", "fixed")]).expect_code(3);
        assert_eq!(proxy.last(), format!("{token} logicalCluster=lkc-1"));
    }
    project.write("empty", "");
    // `{"alg":"none"}` and `{"exp":86400}`.
    project.write("expired", "eyJhbGciOiJub25lIn0.eyJleHAiOjg2NDAwfQ.");
    project.write("torn", "eyJhbGciOiJub25lIn0.eyJleHAi");
    for (source, expected) in [
        ("file: empty", "the token is empty"),
        ("file: expired", "the token expired at 1970-01-02"),
        ("file: torn", "the token is truncated"),
        ("command: [sh, -c, 'cat expired; echo log in first >&2; exit 4']", "(exit status: 4) log in first"),
        ("command: [./absent]", "it cannot be started"),
    ] {
        project.declare(&proxy.address, &format!("{OAUTHBEARER}, token: {{ {source} }}"), "none");
        project.expect_output("plan", 3, expected);
    }

    let file = project.path("token");
    let variables = [
        SASL,
        ("TOPOLOGY_SASL_MECHANISM", "OAUTHBEARER"),
        ("TOPOLOGY_OAUTH_TOKEN_FILE", &file),
        ("TOPOLOGY_SASL_EXTENSIONS", "pool=p-1"),
    ];
    let service = Service::start("reader", &proxy.address, &variables);
    assert_eq!(proxy.last(), "first pool=p-1");
    project.write("token", "eyJhbGciOiJub25lIn0.eyJleHAi");
    service.wait_for("the token is truncated", 1);
    proxy.last();
    assert_eq!(proxy.last(), "first pool=p-1", "the last complete token stays in use");
    project.write("token", "second");
    poll::until("the new token is sent", 30, || {
        Some(proxy.last()).filter(|sent| sent == "second pool=p-1").ok_or_else(|| service.output())
    });
}

pub(crate) fn iam_tokens_equal_those_of_the_aws_signer() {
    let (project, proxy) = (Project::new(), LoginProxy::start());
    project.declare(&proxy.address, "protocol: sasl_plaintext, mechanism: aws-msk-iam, region: eu-west-1", "none");
    project.write("web-identity", "projected");
    let (url, file) = (credential_server(), project.path("web-identity"));
    let [no_key, no_profile] = [("AWS_ACCESS_KEY_ID", ""), ("AWS_PROFILE", "")];
    let sources: [&[(&str, &str)]; 3] = [
        &[],
        &[
            no_key,
            no_profile,
            ("AWS_CONTAINER_CREDENTIALS_FULL_URI", &url),
            ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", &file),
        ],
        &[
            no_key,
            no_profile,
            ("AWS_ENDPOINT_URL_STS", &url),
            ("AWS_WEB_IDENTITY_TOKEN_FILE", &file),
            ("AWS_ROLE_ARN", "role"),
        ],
    ];
    let command_tokens = sources.map(|source| {
        let transcript = project.run_with("plan", &[&AWS, source].concat()).expect_code(3).transcript();
        assert!(transcript.contains("authentication failed"), "{transcript}");
        proxy.last()
    });
    let variables = [SASL, ("TOPOLOGY_SASL_MECHANISM", "AWS_MSK_IAM"), ("TOPOLOGY_AWS_REGION", "eu-west-1")];
    let _service = Service::start("reader", &proxy.address, &[&AWS[..], &variables].concat());
    let mut python = Command::new(std::env::var("TOPOLOGY_TEST_PYTHON").expect("`cargo xtask test` sets it"));
    python
        .arg(binary::repository().join("tests/peers/python/msk_token.py"))
        .arg("eu-west-1")
        .args(command_tokens)
        .arg(proxy.last());
    let compared = python.envs(AWS).env_remove("AWS_PROFILE").output().expect("Python starts");
    assert!(compared.status.success(), "{}", String::from_utf8_lossy(&compared.stderr));
}

/// Serves one request as a container credential endpoint and one as STS. Each must present the projected token.
fn credential_server() -> String {
    let [(_, id), (_, secret), (_, token), ..] = AWS;
    let container_response =
        json!({ "AccessKeyId": id, "SecretAccessKey": secret, "Token": token, "Expiration": "2100-01-01T00:00:00Z" });
    let sts_response =
        json!({ "AccessKeyId": id, "SecretAccessKey": secret, "SessionToken": token, "Expiration": 4.1e9 });
    let sts_response = json!({ "AssumeRoleWithWebIdentityResponse": { "AssumeRoleWithWebIdentityResult": { "Credentials": sts_response } } });
    let responses = Mutex::new([container_response, sts_response].into_iter());
    let server = MockServer::start(move |Request { head, body }| {
        let has_token = head.contains("projected") || body.ends_with(b"projected");
        let response = has_token.then(|| responses.lock().expect("the lock is not poisoned").next())??;
        Some(Response::new(200, response.to_string()))
    });
    server.url + "/"
}

/// A proxy that records logins. Its cluster rejects the tokens, so clients keep logging in.
struct LoginProxy {
    address: String,
    logins: Receiver<String>,
    _cluster: Cluster,
}

impl LoginProxy {
    fn start() -> Self {
        let cluster = Cluster::builder().brokers(1).listener(Listener::new(Protocol::SaslPlaintext));
        let cluster = cluster.config("sasl.enabled.mechanisms", "OAUTHBEARER").start().expect("a cluster starts");
        let broker = cluster.bootstrap_servers();
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
        let address = listener.local_addr().expect("the listener is bound").to_string();
        let (sender, logins) = mpsc::channel();
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let (broker, sender) = (broker.clone(), sender.clone());
                thread::spawn(move || relay(client, TcpStream::connect(broker)?, &sender));
            }
        });
        Self { address, logins, _cluster: cluster }
    }

    /// The token and the extensions of the latest login. Waits for one that has not been seen yet.
    fn last(&self) -> String {
        let first = self.logins.recv_timeout(Duration::from_secs(30)).expect("a client logs in");
        self.logins.try_iter().last().unwrap_or(first)
    }
}

fn relay(mut client: TcpStream, mut broker: TcpStream, logins: &mpsc::Sender<String>) -> io::Result<()> {
    let (mut from, mut to) = (broker.try_clone()?, client.try_clone()?);
    thread::spawn(move || io::copy(&mut from, &mut to).and(to.shutdown(Shutdown::Both)));
    loop {
        let mut length = [0; 4];
        client.read_exact(&mut length)?;
        let mut request = vec![0; u32::from_be_bytes(length) as usize];
        client.read_exact(&mut request)?;
        if let Some((_, login)) = String::from_utf8_lossy(&request).split_once("auth=Bearer ") {
            drop(logins.send(login.trim_end_matches(['\0', '\x01']).replace('\x01', " ")));
        }
        broker.write_all(&[&length[..], &request].concat())?;
    }
}
