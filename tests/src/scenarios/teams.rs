//! Three teams that apply at the same time and read each other's topics. It holds on the embedded cluster and on Apache Kafka.

use std::thread;

use super::permissions::{Listeners, Manifest, acls};

const TEAMS: [&str; 3] = ["sales", "billing", "shipping"];

/// Needs a cluster that denies by default. The teams run as `bob`, who is no super user.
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
    platform.says("admin", "apply --yes", 0, &[]);
    let teams = TEAMS.map(|team| Manifest::new(team, listeners, &sections(team, "1d", &[])));
    at_once(&teams, "apply --yes");

    for (team, name) in teams.iter().zip(TEAMS) {
        team.declare(&sections(name, "2d", &TEAMS));
    }
    at_once(&teams, "apply --yes");
    for team in &teams {
        team.comes_to_say("bob", "plan", "No changes");
        let planned = team.says("bob", "plan --detailed-exitcode", 0, &[]);
        assert!(!planned.contains("To record") && !planned.contains(".events"), "{planned}");
    }
    let [sales, billing, _] = &teams;
    sales.says("bob", "destroy --yes", 1, &["`sales.events` cannot be deleted", "by `billing`, `shipping`"]);

    // A reader needs no access to the settings of another team's topics.
    let describe = "principal: \"User:alice\", allow: [describe], topic: sales.events";
    let claims = "principal: \"User:alice\", allow: [read], topic: __topology_claims";
    let access = Manifest::new("reader-access", listeners, &acls(&[describe, claims]));
    access.says("admin", "apply --yes", 0, &[]);
    let topics = "topics: { sales.events: { external: true, value: string }, billing.events: { external: true, value: string } }\n";
    let reader = Manifest::new("reader", listeners, topics);
    reader.comes_to_say("alice", "plan", "lacks DescribeConfigs): the settings of topic sales.events");
    reader.says("alice", "plan --detailed-exitcode", 0, &["lacks Describe): topic billing.events"]);
    access.says("admin", "destroy --yes", 0, &[]);

    for (team, name) in teams.iter().zip(TEAMS) {
        team.declare(&sections(name, "2d", &[]));
    }
    at_once(&teams, "apply --yes");
    // The shared ACL passes from team to team and goes with the last, unless a concurrent run has lost a team's claim on it.
    for (team, left) in teams.iter().zip([2, 1, 0]) {
        let said = team.says("bob", "destroy --yes", 0, &[]);
        assert_eq!(said.contains("- User:audit"), left == 0, "{said}");
    }
    billing.comes_to_say("admin", "plan", "3 to add");
    platform.says("admin", "destroy --yes", 0, &[]);
}

/// A team's topic, the topics of the other teams in `reads`, a grant that reads them, and an ACL that all teams declare.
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

fn at_once(teams: &[Manifest<'_>], command: &str) {
    thread::scope(|scope| {
        for team in teams {
            scope.spawn(move || team.says("bob", command, 0, &[]));
        }
    });
}
