//! Three teams apply their manifests concurrently, and read each other's topics.

use std::thread;

use super::permissions::{Listeners, Manifest, acls};

const TEAMS: [&str; 3] = ["sales", "billing", "shipping"];

/// No run fails because of another, and no team can delete a topic that another team reads.
///
/// Needs a cluster that denies by default. The teams run as `bob`, who is not a super user.
pub fn teams_share_a_cluster(listeners: Listeners<'_>) {
    let platform = Manifest::new(
        "platform",
        listeners,
        &acls(&[
            "principal: \"User:bob\", allow: [all], topic: \"*\"",
            "principal: \"User:bob\", allow: [all], group: \"*\"",
            "principal: \"User:bob\", allow: [all], cluster: true",
        ]),
    );
    platform.expect("admin", "apply --yes", 0, &[]);
    let teams = TEAMS.map(|team| Manifest::new(team, listeners, &sections(team, "1d", &[])));
    run_concurrently(&teams, "apply --yes");

    for (team, name) in teams.iter().zip(TEAMS) {
        team.declare(&sections(name, "2d", &TEAMS));
    }
    run_concurrently(&teams, "apply --yes");
    for team in &teams {
        team.wait_for("bob", "plan", "No changes");
        let planned = team.expect("bob", "plan --detailed-exitcode", 0, &[]);
        assert!(!planned.contains("To record") && !planned.contains(".events"), "{planned}");
    }
    let [sales, billing, _] = &teams;
    sales.expect("bob", "destroy --yes", 1, &["`sales.events` cannot be deleted", "by `billing`, `shipping`"]);

    // A reader needs no access to the settings of another team's topics.
    let describe = "principal: \"User:alice\", allow: [describe], topic: sales.events";
    let claims = "principal: \"User:alice\", allow: [read], topic: __topology_claims";
    let access = Manifest::new("reader-access", listeners, &acls(&[describe, claims]));
    access.expect("admin", "apply --yes", 0, &[]);
    let topics = "topics: { sales.events: { external: true, value: string }, billing.events: { external: true, value: string } }\n";
    let reader = Manifest::new("reader", listeners, topics);
    reader.wait_for("alice", "plan", "lacks DescribeConfigs): the settings of topic sales.events");
    reader.expect("alice", "plan --detailed-exitcode", 0, &["lacks Describe): topic billing.events"]);
    access.expect("admin", "destroy --yes", 0, &[]);

    for (team, name) in teams.iter().zip(TEAMS) {
        team.declare(&sections(name, "2d", &[]));
    }
    run_concurrently(&teams, "apply --yes");
    // The shared ACL passes from team to team, and is deleted with the last one. This fails if a concurrent run has
    // lost a team's ownership record for it.
    for (team, left) in teams.iter().zip([2, 1, 0]) {
        let output = team.expect("bob", "destroy --yes", 0, &[]);
        assert_eq!(output.contains("- User:audit"), left == 0, "{output}");
    }
    billing.wait_for("admin", "plan", "3 to add");
    platform.expect("admin", "destroy --yes", 0, &[]);
}

/// The manifest sections of a team: its topic, the topics of the other teams in `reads`, a read grant for all these
/// topics, and an ACL that all teams declare.
fn sections(team: &str, retention: &str, reads: &[&str]) -> String {
    let mut topics = vec![format!("{team}.events: {{ value: string, retention: {retention} }}")];
    let mut read = vec![format!("{team}.events")];
    for other in reads.iter().filter(|other| **other != team) {
        topics.push(format!("{other}.events: {{ external: true, value: string }}"));
        read.push(format!("{other}.events"));
    }
    let (topics, read) = (topics.join(", "), read.join(", "));
    format!(
        "topics: {{ {topics} }}\naccess:\n  grants:\n    - {{ principal: \"User:{team}\", read: [{read}] }}\n    \
         - {{ principal: \"User:audit\", read: [\"audit-*\"] }}\n"
    )
}

fn run_concurrently(teams: &[Manifest<'_>], command: &str) {
    thread::scope(|scope| {
        for team in teams {
            scope.spawn(move || team.expect("bob", command, 0, &[]));
        }
    });
}
