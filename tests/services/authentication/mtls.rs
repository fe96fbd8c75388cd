//! Client certificates: commands, `doctor`, unusable files, and rotation.

use rustix::process::Signal;
use topology_tests::kafka::Kafka;
use topology_tests::{binary, poll};

use super::pki::Authority;
use super::{Counters, DENY_BY_DEFAULT, Project, SECRET, assert_service_reports, run_admin_commands};
use crate::process::Service;

pub(crate) fn client_certificates_work_and_rotate() {
    let (project, first, second) = (Project::new(), Authority::new("first"), Authority::new("second"));
    first.install(&project);
    project.write("clients.pem", &first.root);
    for (authority, name, expires) in [
        (&first, "deployer", 2100),
        (&first, "counter", 2100),
        (&first, "intern", 2100),
        (&first, "old", 2020),
        (&second, "stranger", 2100),
    ] {
        authority.issue(&project, name, expires);
    }
    let listener = [
        ("listener.security.protocol.map", "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL:SSL"),
        ("ssl.keystore.type", "PEM"),
        ("ssl.keystore.location", &project.path("server.pem")),
        ("ssl.truststore.type", "PEM"),
        ("ssl.truststore.location", &project.path("clients.pem")),
        ("ssl.client.auth", "required"),
        ("ssl.principal.mapping.rules", "RULE:^CN=(.*)$/$1/"),
    ];
    let mut kafka = Kafka::single(&[&DENY_BY_DEFAULT[..], &listener].concat());
    let server = kafka.sasl_addresses()[0].clone();
    unusable_certificates_are_named(&project, &server);
    doctor_prints_the_missing_acls(&project, &server);
    project.declare(&server, &security("deployer", "deployer"), "none");
    project.run_commands();
    with_variables(&project, "deployer", |variables| run_admin_commands(&kafka, variables));
    let console = project.console();
    let mut counters = with_variables(&project, "counter", |variables| Counters::start(&kafka, variables));
    counters.count_each_record_once(&kafka);

    // After its restart, the broker accepts only certificates that did not exist when the clients started.
    second.issue(&project, "deployer", 2100);
    second.issue(&project, "counter", 2100);
    project.write("clients.pem", &second.root);
    counters.feed(&kafka);
    counters.signal(Signal::STOP);
    kafka.wait_for_transaction_markers();
    kafka.kill(0);
    counters.signal(Signal::CONT);
    kafka.wait();
    counters.count_each_record_once(&kafka);
    console.assert_connected(&kafka);
    counters.stop();
}

fn unusable_certificates_are_named(project: &Project, server: &String) {
    for (security, expected) in [
        (security("old", "old"), "it expired at 2020-01-01T00:00:00Z"),
        (security("deployer", "counter"), "counter.key` does not match it"),
        (
            security("deployer", "deployer").replace("${SECRET}", "${SECRET}!"),
            "cannot be decrypted with the key password",
        ),
        (security("absent", "deployer"), "absent.pem`: No such file"),
        (security("stranger", "stranger"), "a client certificate whose CA the server trusts"),
        ("protocol: ssl, ca_file: ca.pem".to_owned(), "a client certificate whose CA the server trusts"),
    ] {
        project.declare(server, &security, "none");
        project.expect_output("plan", 3, expected);
    }
    with_variables(project, "stranger", |variables| assert_service_reports(server, variables, "certificate"));
    let mut expired = with_variables(project, "old", |variables| Service::start("copier once", server, variables));
    assert_ne!(expired.wait_exit(), 0);
    expired.wait_for("it expired at 2020-01-01", 1);
}

/// The ACLs that `doctor` prints are sufficient to apply and destroy the manifest.
fn doctor_prints_the_missing_acls(project: &Project, server: &str) {
    project.declare(server, &security("intern", "intern"), "none");
    let report = project.run("doctor").expect_code(3).stdout;
    let acls: Vec<&str> = report.lines().filter(|line| line.contains("- { principal: \"User:intern\"")).collect();
    let cluster = format!(
        "{{ provider: external, bootstrap_servers: '{server}', security: {{ {} }} }}",
        security("deployer", "deployer")
    );
    let manifest = format!(
        "topology: admin\nversion: 1\nenvironments: {{ prod: {{ cluster: {cluster} }} }}\naccess:\n  acls:\n{}\n",
        acls.join("\n")
    );
    project.write("admin.yaml", manifest);
    binary::run_with(project.0.path(), &["apply", "--yes", "--manifest", "admin.yaml"], &[("SECRET", SECRET)])
        .expect_code(0);
    poll::until("the ACLs suffice", 60, || {
        let report = project.run("doctor").stdout;
        if report.matches("granted").count() == 2 { Ok(()) } else { Err(report) }
    });
    project.expect_output("apply --yes", 0, "notes");
    project.expect_output("destroy --yes", 0, "notes");
}

fn security(certificate: &str, key: &str) -> String {
    format!(
        "protocol: ssl, ca_file: ca.pem, cert_file: {certificate}.pem, key_file: {key}.key, key_password: '${{SECRET}}'"
    )
}

fn with_variables<T>(project: &Project, name: &str, start: impl FnOnce(&[(&str, &str)]) -> T) -> T {
    start(&[
        ("TOPOLOGY_SECURITY_PROTOCOL", "ssl"),
        ("TOPOLOGY_SSL_CA_FILE", &project.path("ca.pem")),
        ("TOPOLOGY_SSL_CERT_FILE", &project.path(&format!("{name}.pem"))),
        ("TOPOLOGY_SSL_KEY_FILE", &project.path(&format!("{name}.key"))),
        ("TOPOLOGY_SSL_KEY_PASSWORD", SECRET),
    ])
}
