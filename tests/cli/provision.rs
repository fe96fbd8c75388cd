//! Runs `plan`, `apply` and the other provisioning commands against the embedded cluster.

mod acls;
mod affected;
mod doctor;
mod drift;
mod external;
mod flow_edits;
mod frozen_broker;
mod mutation_quota;
mod overrides;
mod ownership;
mod partial;
mod permissions;
mod pipelines;
mod prefixes;
mod remote;
mod replicas;
mod risks;
mod sequences;
mod subjects;
mod target;
mod throttles;
mod users;
mod withdrawal;

use broker::Cluster;
use provision::{Connection, Parallelism, Plan, Report};
use topology_tests::admin::block_on;
use topology_tests::binary;
use topology_tests::team::Team;

/// Starts a cluster of one broker with an authorizer. Clients without a login are super users.
pub(crate) fn cluster_with_authorizer() -> Cluster {
    brokers_with_authorizer(1)
}

fn brokers_with_authorizer(count: u16) -> Cluster {
    let builder = Cluster::builder().brokers(count).config("super.users", "User:ANONYMOUS");
    let builder = builder.config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    builder.start().expect("a cluster starts")
}

/// Applies a plan without planning again, as `apply` does after its confirmation prompt.
fn apply_unchanged(plan: &Plan, servers: &str) -> Report {
    let connection = Connection::local(vec![servers.to_owned()], None);
    block_on(provision::apply(&connection, plan, Parallelism::default(), |_| {})).expect("the cluster responds")
}

/// Like [`apply_unchanged`] for a plan that a team has saved. Returns the report as text.
fn apply_saved(team: &Team<'_>, servers: &str, file: &str) -> String {
    let plan = std::fs::read_to_string(team.folder().join(file)).expect("the plan was saved");
    apply_unchanged(&Plan::from_json(&plan).expect("a valid plan"), servers).to_text(false)
}

/// The id of the newest run.
fn last_run(team: &Team<'_>) -> String {
    let runs = binary::run(team.folder(), &["runs", "--format", "json"]).expect_code(0).json();
    runs["runs"][0]["id"].as_str().expect("runs have ids").to_owned()
}
