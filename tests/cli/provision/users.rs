//! Tests the provisioning of users and quotas on the embedded cluster.

use broker::{Cluster, Listener, Protocol};
use topology_tests::scenarios::users;
use topology_tests::{binary, project};

#[test]
fn a_user_is_created_changed_and_deleted() {
    let cluster = Cluster::builder()
        .brokers(1)
        .listener(Listener::new(Protocol::Plaintext))
        .listener(Listener::new(Protocol::SaslPlaintext))
        .config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
        .config("super.users", "User:ANONYMOUS")
        .start()
        .expect("a cluster starts");
    users::a_user_is_created_changed_and_deleted(
        &cluster.bootstrap_servers(),
        &cluster.bootstrap_servers_of("SASL_PLAINTEXT"),
    );
}

#[test]
fn a_password_in_a_manifest_is_rejected_and_not_printed() {
    let access = "access:\n  users:\n    billing: { password: hunter2 }\n    desk: swordfish\n";
    let folder = project::manifest(&format!("topology: desk\nversion: 1\n{access}"));
    for format in ["human", "json", "sarif", "github"] {
        let outcome = binary::run(folder.path(), &["lint", "--format", format]).expect_code(1);
        let output = outcome.transcript();
        assert!(output.contains("written-password"), "{output}");
        assert!(!output.contains("hunter2") && !output.contains("swordfish"), "{output}");
    }
}
