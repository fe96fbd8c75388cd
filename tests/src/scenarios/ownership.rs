//! Two manifests share a cluster, and their resources are imported, handed over and destroyed. Needs a cluster with an
//! authorizer.

use std::fs;

use crate::team::Team;

/// Both manifests declare this topic and this grant. Only the first declares the user and the quota in `CLIENTS`.
const LEDGER: &str = "topics: { ledger: { value: string, retention: 1d } }\n";
const GRANT: &str = "access: { grants: [{ principal: \"User:audit\", read: [ledger] }] }\n";
const CLIENTS: &str = "access:\n  grants: [{ principal: \"User:audit\", read: [ledger] }]\n  \
                       users: { audit: { password: \"${AUDIT_PASSWORD}\" } }\n  \
                       quotas: [{ user: audit, consumer_byte_rate: 1MiB }]\n";

/// Moves a topic and an ACL between two manifests. The client at `servers` must be authorized for everything.
pub fn resources_change_owners(servers: &str) {
    let books = Team::new("books", servers, &format!("{LEDGER}{CLIENTS}"));
    books.expect(&["apply", "--yes"], 0, &["4 of 4 steps done"]);
    books.wait_for(&["drift"], "No drift: 4 of 4");
    books.expect(
        &["access", "why", "User:audit"],
        0,
        &["read topic ledger", "allowed", "declared in the manifest (line 7)"],
    );
    books.expect(&["import", "found"], 0, &["the plan is empty"]);
    let found =
        fs::read_to_string(books.folder().join("found/topology.yaml")).expect("`import` has written a manifest");
    assert!(["ledger", "retention: 1d", "User:audit", "1MiB"].iter().all(|text| found.contains(text)), "{found}");

    // Another manifest can change the topic only while it has no owner.
    let audit = Team::new("audit", servers, &LEDGER.replace("1d", "2d"));
    audit.expect(&["apply", "--yes"], 1, &["topic `ledger` is owned by manifest `books`"]);
    books.expect(&["release", "ledger", "--yes"], 0, &["books -> (none)"]);
    audit.expect(&["apply", "--yes"], 0, &["not owned by this manifest", "ledger"]);
    books.expect(&["adopt", "--yes"], 0, &["(none) -> books"]);
    books.expect(&["apply", "--yes"], 0, &["172800000 -> 86400000"]);

    // A resource that both manifests declare outlives the manifest that created it.
    audit.declare(&format!("{LEDGER}{GRANT}"));
    audit.expect(&["apply", "--yes"], 0, &["No changes"]);
    let output = ["~ topic ledger", "- user audit", "- quota of user audit", "books -> audit"];
    books.expect(&["destroy", "--yes"], 0, &output);
    audit.expect(&["drift", "--detailed-exitcode"], 0, &["No drift: 2 of 2"]);
    audit.expect(&["destroy", "--yes"], 0, &["- topic ledger", "- User:audit may read topic ledger"]);
    books.wait_for(&["plan"], "4 to add");
}
