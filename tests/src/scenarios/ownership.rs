//! The story of what manifests make on a cluster that they share: it is imported, handed over and destroyed. It holds on
//! every cluster with an authorizer, the embedded one and Apache Kafka.

use std::fs;

use crate::team::Team;

/// A topic and a right that two manifests declare, and what only the first has.
const LEDGER: &str = "topics: { ledger: { value: string, retention: 1d } }\n";
const GRANT: &str = "access: { grants: [{ principal: \"User:audit\", read: [ledger] }] }\n";
const CLIENTS: &str = "access:\n  grants: [{ principal: \"User:audit\", read: [ledger] }]\n  \
                       users: { audit: { password: \"${AUDIT_PASSWORD}\" } }\n  \
                       quotas: [{ user: audit, consumer_byte_rate: 1MiB }]\n";

/// Lets two manifests share a cluster at which everybody may do everything.
pub fn come_and_go(servers: &str) {
    let books = Team::new("books", servers, &format!("{LEDGER}{CLIENTS}"));
    books.says(&["apply", "--yes"], 0, &["4 of 4 steps done"]);
    books.comes_to_say(&["drift"], "No drift: 4 of 4");
    books.says(
        &["access", "why", "User:audit"],
        0,
        &["read topic ledger", "allowed", "declared in the manifest (line 7)"],
    );
    books.says(&["import", "found"], 0, &["the plan is empty"]);
    let found = fs::read_to_string(books.folder().join("found/topology.yaml")).expect("it was imported");
    assert!(["ledger", "retention: 1d", "User:audit", "1MiB"].iter().all(|text| found.contains(text)), "{found}");

    // Another manifest changes the topic only while it is nobody's.
    let audit = Team::new("audit", servers, &LEDGER.replace("1d", "2d"));
    audit.says(&["apply", "--yes"], 1, &["topic `ledger` is owned by manifest `books`"]);
    books.says(&["release", "ledger", "--yes"], 0, &["books -> (none)"]);
    audit.says(&["apply", "--yes"], 0, &["not owned by this manifest", "ledger"]);
    books.says(&["adopt", "--yes"], 0, &["(none) -> books"]);
    books.says(&["apply", "--yes"], 0, &["172800000 -> 86400000"]);

    // What both declare outlives the manifest that created it.
    audit.declare(&format!("{LEDGER}{GRANT}"));
    audit.says(&["apply", "--yes"], 0, &["No changes"]);
    let said = ["~ topic ledger", "- user audit", "- quota of user audit", "books -> audit"];
    books.says(&["destroy", "--yes"], 0, &said);
    audit.says(&["drift", "--detailed-exitcode"], 0, &["No drift: 2 of 2"]);
    audit.says(&["destroy", "--yes"], 0, &["- topic ledger", "- User:audit may read topic ledger"]);
    books.comes_to_say(&["plan"], "4 to add");
}
