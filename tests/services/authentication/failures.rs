//! The errors that one-off commands report when their login fails.

use std::net::TcpListener;
use std::process::Command;

use broker::{Cluster, Listener, Protocol};

use super::{Project, SECRET, assert_no_secret};
use crate::process::{ROLE, Service};

pub(crate) fn an_admin_command_names_the_reason_of_a_failed_login() {
    let cluster = Cluster::builder().brokers(1).listener(Listener::new(Protocol::SaslPlaintext)).user("ada", "other");
    let cluster = cluster.start().expect("a cluster starts");
    let (project, common) = (Project::new(), [(ROLE, "account"), ("TOPOLOGY_SECURITY_PROTOCOL", "sasl_plaintext")]);
    let verify = |variables: &[(&str, &str)]| {
        let mut command = Command::new(std::env::current_exe().expect("this binary has a path"));
        Service::start_command(command.args(["admin", "verify"]), &cluster, &[&common, variables].concat())
    };
    let password = verify(&[
        ("TOPOLOGY_SASL_MECHANISM", "PLAIN"),
        ("TOPOLOGY_SASL_USERNAME", "ada"),
        ("TOPOLOGY_SASL_PASSWORD", SECRET),
    ]);
    let token =
        verify(&[("TOPOLOGY_SASL_MECHANISM", "OAUTHBEARER"), ("TOPOLOGY_OAUTH_TOKEN_FILE", &project.path("absent"))]);
    for (mut process, reason) in [(password, "SASL authentication error"), (token, "No such file")] {
        let (code, output) = (process.wait_exit(), process.final_output());
        let error = output.lines().find(|line| line.starts_with("error: cannot log in"));
        assert!(code == 3 && error.is_some_and(|line| line.contains(reason)), "exited with {code}:\n{output}");
        assert_no_secret(&output);
    }
}

pub(crate) fn a_hanging_identity_provider_is_not_blamed_on_a_broker() {
    let cluster = Cluster::builder().brokers(1).listener(Listener::new(Protocol::SaslPlaintext));
    let cluster = cluster.start().expect("a cluster starts");
    let provider = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let endpoint = format!("http://{}/token", provider.local_addr().expect("the listener is bound"));
    let token = format!("{{ endpoint: '{endpoint}', client_id: ada, client_secret: '${{SECRET}}' }}");
    let (project, security) =
        (Project::new(), format!("protocol: sasl_plaintext, mechanism: oauthbearer, token: {token}"));
    project.declare(&cluster.bootstrap_servers(), &security, "none");
    let transcript = project.run("plan").expect_code(3).transcript();
    assert!(transcript.contains("no response within 5 s") && !transcript.contains("restart it"), "{transcript}");
}
