//! Tests `access.acls`: every kind of Kafka ACL in `lint`, `plan`, `apply`, `drift`, `access` and `import`.

use broker::{Fault, FaultEffect, RequestFault};
use topology_tests::scenarios::acls;
use topology_tests::team::Team;

use super::cluster_with_authorizer;

#[test]
fn every_kind_of_acl_is_applied_and_imported() {
    acls::every_kind_is_applied_and_imported(&cluster_with_authorizer().bootstrap_servers());
}

#[test]
fn an_allow_acl_is_not_created_if_its_deny_acl_fails() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let acls = r#"[{ principal: "User:bi", allow: read, topic: "hr.*" }, { principal: "User:bi", deny: read, topic: hr.pay }]"#;
    let team = Team::new("people", &servers, &format!("access: {{ acls: {acls} }}\n"));
    let fault = RequestFault::api("CreateAcls", FaultEffect::Fail { error: "INVALID_REQUEST".into() }).times(1);
    cluster.inject(Fault::Requests(fault)).expect("a valid fault");
    team.expect(&["apply", "--yes"], 3, &["not attempted: access/grant/User:bi may read topic hr.*"]);
    team.expect(&["plan"], 0, &["+ User:bi may read topic hr.*", "+ User:bi may not read topic hr.pay"]);
}

#[test]
fn lint_rejects_ambiguous_acls_and_warns_of_ineffective_ones() {
    let cases = [
        ("principal: bi, allow: read, topic: a", 1, "is not a type and a name"),
        ("principal: 'User:bi', topic: a", 1, "has no `allow` or `deny`"),
        ("principal: 'User:bi', allow: read, deny: write, topic: a", 1, "has both `allow` and `deny`"),
        ("principal: 'User:bi', allow: raed, topic: a", 1, "did you mean `read`?"),
        ("principal: 'User:bi', deny: [], topic: a", 1, "an empty list"),
        ("principal: 'User:bi', deny: read, topic: '*.pay'", 1, "access::pattern"),
        ("principal: 'User:bi', allow: alter, cluster: false", 1, "not `true`"),
        ("principal: 'User:*', deny: all, topic: 'no*'", 1, "access::denied-service"),
        ("principal: 'User:bi', deny: read, topic: a, host: db.example.com", 0, "access::ineffective-acl"),
        ("principal: 'user:bi', deny: read, topic: a", 0, "access::ineffective-acl"),
    ];
    let services = "topics: { notes: { value: string } }\nproducers: { desk: { topics: [notes] } }\n";
    for (entry, code, expected) in cases {
        let declared = format!("{services}access: {{ acls: [{{ {entry} }}] }}\n");
        Team::new("people", "localhost:9092", &declared).expect(&["lint"], code, &[expected]);
    }
}

#[test]
fn the_strimzi_export_never_drops_a_denial() {
    let export = |acls: &str| {
        let folder = topology_tests::project::manifest(&format!(
            "topology: shop\nversion: 1\nenvironments:\n  prod:\n    cluster:\n      provider: external\n      \
             bootstrap_servers: [\"main-kafka-bootstrap:9093\"]\n      \
             security: {{ protocol: sasl_ssl, mechanism: scram-sha-512, username: \"${{U}}\", password: \"${{P}}\" }}\n\
             access:\n  acls:\n    - {{ principal: \"User:bi\", allow: all, topic: \"hr.*\", host: 10.0.0.7 }}\n{acls}"
        ));
        topology_tests::binary::run(folder.path(), &["export", "kubernetes"])
    };
    let exported = export(
        "    - { principal: \"User:*\", deny: read, topic: hr.pay }\n    - { principal: \"User:bi\", allow: describe, cluster: true }\n    \
         - { principal: \"User:bi\", allow: describe, delegation_token: t }\n",
    );
    insta::assert_snapshot!(exported.expect_code(0).transcript());
    let refused = export("    - { principal: \"Group:guests\", deny: read, topic: hr.pay }\n").expect_code(1);
    assert!(refused.stderr.contains("Strimzi cannot express the denial"), "{}", refused.stderr);
}
