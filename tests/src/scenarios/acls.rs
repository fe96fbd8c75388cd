//! Applies a manifest with every kind of ACL, imports the ACLs again, and removes them. Needs a cluster with an
//! authorizer.

use std::fs;

use crate::team::Team;

/// Every resource type and pattern type, hosts and a group principal. No entry locks the test's own client out of the
/// cluster resource, because that client is a super user.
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
    team.expect(&["plan"], 0, &planned);
    team.expect(&["apply", "--yes"], 0, &["12 of 12 steps done"]);
    team.wait_for(&["drift"], "No drift: 12 of 12");
    team.expect(&["plan", "--delete", "--detailed-exitcode"], 0, &["No changes"]);
    team.expect(&["access", "who-can", "read", "hr.salaries"], 0, &["User:bi    denied", "an ACL denies it"]);
    team.expect(&["access", "why", "User:bi"], 0, &["not read topic hr.salaries", "read group * from 10.0.0.8"]);

    team.expect(&["import", "found"], 0, &["the plan is empty"]);
    let found = fs::read_to_string(team.folder().join("found/topology.yaml")).expect("`import` has written a manifest");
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
    other.expect(&["plan", "--delete", "--detailed-exitcode"], 0, &["No changes"]);
    team.declare(ALLOWED);
    team.expect(&["plan", "--detailed-exitcode"], 0, &["Removed from the manifest", "may not read topic hr.salaries"]);
    team.expect(&["apply", "--yes", "--delete"], 0, &["- User:bi may not read topic hr.salaries", "1 of 1 steps done"]);
    team.expect(&["destroy", "--yes"], 0, &["11 of 11 steps done"]);
}
