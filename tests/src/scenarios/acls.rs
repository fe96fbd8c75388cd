//! The story of a manifest with every kind of ACL: it is applied, imported again and reduced. It holds on every cluster with
//! an authorizer, the embedded one and Apache Kafka.

use std::fs;

use crate::team::Team;

/// Every resource type and pattern type, a host, a group principal and denials. No entry closes the cluster resource to the
/// test's own client, which is a super user.
const ALLOWED: &str = r#"access:
  acls:
    - { principal: "User:bi", allow: [read, describe_configs], topic: "hr.*" }
    - { principal: "User:bi", allow: read, group: "*", host: [10.0.0.7, 10.0.0.8] }
    - { principal: "User:bi", allow: read, group: "odd*", pattern: literal }
    - { principal: "User:bi", allow: read, group: "odd*" }
    - { principal: "Group:ops", allow: [describe, idempotent_write], cluster: true }
    - { principal: "User:*", allow: all, transactional_id: "open-*" }
    - { principal: "User:bi", allow: describe, delegation_token: token-1 }
    - { principal: "User:bi", allow: create_tokens, user: "User:etl" }
"#;
const DENIED: &str = "    - { principal: \"User:bi\", deny: read, topic: hr.salaries }\n";

/// Applies, imports and removes ACLs that no grant can express.
pub fn every_kind_is_applied_and_imported(servers: &str) {
    let team = Team::new("people", servers, &format!("{ALLOWED}{DENIED}"));
    let planned = ["+ User:bi may not read topic hr.salaries", "+ User:bi may read group * from 10.0.0.7"];
    team.says(&["plan"], 0, &planned);
    team.says(&["apply", "--yes"], 0, &["12 of 12 steps done"]);
    team.comes_to_say(&["drift"], "No drift: 12 of 12");
    team.says(&["plan", "--delete", "--detailed-exitcode"], 0, &["No changes"]);
    team.says(&["access", "who-can", "read", "hr.salaries"], 0, &["User:bi    denied", "an ACL denies it"]);
    team.says(&["access", "why", "User:bi"], 0, &["not read topic hr.salaries", "read group * from 10.0.0.8"]);

    team.says(&["import", "found"], 0, &["the plan is empty"]);
    let found = fs::read_to_string(team.folder().join("found/topology.yaml")).expect("it was imported");
    let entries = [
        DENIED,
        r#"{ principal: "User:bi", allow: read, group: "odd*", pattern: literal }"#,
        r#"{ principal: "User:bi", allow: read, group: "*", host: 10.0.0.8 }"#,
        r#"{ principal: "Group:ops", allow: [describe, idempotent_write], cluster: true }"#,
        r#"{ principal: "User:*", allow: all, transactional_id: "open-*" }"#,
        r#"{ principal: "User:bi", allow: describe, delegation_token: token-1 }"#,
        r#"{ principal: "User:bi", allow: create_tokens, user: "User:etl" }"#,
    ];
    assert!(entries.iter().all(|entry| found.contains(entry)), "{found}");

    // Only the manifest that created a denial removes it, and only with `--delete`.
    let other = Team::new("other", servers, ALLOWED);
    other.says(&["plan", "--delete", "--detailed-exitcode"], 0, &["No changes"]);
    team.declare(ALLOWED);
    team.says(&["plan", "--detailed-exitcode"], 0, &["Removed from the manifest", "may not read topic hr.salaries"]);
    team.says(&["apply", "--yes", "--delete"], 0, &["- User:bi may not read topic hr.salaries", "1 of 1 steps done"]);
    team.says(&["destroy", "--yes"], 0, &["11 of 11 steps done"]);
}
