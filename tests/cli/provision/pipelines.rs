//! Runs the jobs of a pipeline late, twice and at once, from several kinds of checkout.

use std::fs;
use std::path::Path;
use std::process::Stdio;

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use rustix::process::Signal;
use tempfile::NamedTempFile;
use topology_tests::binary::{self, assert_contains};
use topology_tests::poll;
use topology_tests::process::ChildGuard;
use topology_tests::scenarios::risks::ANCIENT;
use topology_tests::team::Team;

use super::{cluster_with_authorizer, last_run};
use crate::folder::{commit_all, folder, git, write};

const STRICT: &[&str] = &["apply", "--strict", "--yes"];

fn visits(retention: &str) -> String {
    format!("topics: {{ visits: {{ value: string, retention: {retention} }} }}\n")
}

/// A repository whose only commit, on the branch `trunk`, has been applied.
fn applied<'a>(servers: &'a str, retention: &str) -> Team<'a> {
    let team = Team::new("museum", servers, &visits(retention));
    commit_all(team.folder());
    git(team.folder(), &["branch", "--move", "trunk"]);
    team.expect(STRICT, 0, &["+ topic visits"]);
    team
}

fn commit(team: &Team<'_>, retention: &str) {
    team.declare(&visits(retention));
    git(team.folder(), &["commit", "--all", "--allow-empty", "--message", retention]);
}

/// Asserts that a strict run is refused, and returns the commit that its help offers to supersede.
#[track_caller]
fn refused(checkout: &Path, expected: &[&str]) -> String {
    let output = binary::run(checkout, STRICT).expect_code(1).transcript();
    assert_contains(&output, expected);
    output.split_once("--supersede ").expect("the help has the option").1[..10].to_owned()
}

#[test]
fn an_older_commit_is_a_risk_that_strict_refuses_until_the_newer_is_superseded() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let team = applied(&servers, "3d");
    commit(&team, "90d");
    team.expect(STRICT, 0, &["1 to change"]);
    git(team.folder(), &["checkout", "trunk~1"]);
    team.expect(&["plan", "--output", "old.json"], 0, &["! risk: This checkout is an ancestor"]);
    team.expect(&["plan", "--format", "markdown"], 0, &["- This checkout is an ancestor"]);
    team.expect(&["apply", "--strict", "old.json"], 1, &["is an ancestor"]);
    let newer = refused(team.folder(), &["is an ancestor", "apply the newest commit"]);
    team.expect(&["runs", "show", &last_run(&team)], 0, &[&format!("revision {newer},")]);
    team.expect(&[STRICT, &["--supersede", "0000000"]].concat(), 1, &["is an ancestor"]);
    team.expect(&[STRICT, &["--supersede", &newer]].concat(), 0, &["1 of 1 steps done"]);
    team.expect(STRICT, 0, &["No changes"]);

    git(team.folder(), &["checkout", "trunk"]);
    team.declare(&visits("91d"));
    team.expect(STRICT, 0, &["1 of 1 steps done"]);
    team.expect(&["runs"], 0, &[&format!("{newer}-dirty")]);
    git(team.folder(), &["checkout", "--force", "trunk~1"]);
    team.expect(&["apply", "--yes", "--format", "json"], 0, &["risk: This checkout is an ancestor", "1 of 1"]);
}

#[test]
fn a_commit_that_changed_nothing_is_newer_too() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let team = applied(&servers, "90d");
    let run = last_run(&team);
    commit(&team, "3d");
    team.expect(&["plan", "--output", "late.json"], 0, &[]);
    commit(&team, "90d");
    team.expect(STRICT, 0, &["No changes"]);
    assert_eq!(last_run(&team), run);
    git(team.folder(), &["checkout", "trunk~2"]);
    team.expect(&["apply", "--yes"], 0, &["No changes"]);
    git(team.folder(), &["checkout", "trunk~1"]);
    team.expect(&["apply", "--strict", "late.json"], 1, &["is an ancestor"]);
}

#[test]
fn a_checkout_that_cannot_be_compared_is_refused_with_a_remedy() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let team = applied(&servers, "3d");
    let clones = folder(&[]);
    let url = format!("file://{}", team.folder().display());
    git(clones.path(), &["clone", &url, "behind"]);
    commit(&team, "4d");
    team.expect(STRICT, 0, &[]);
    let behind = clones.path().join("behind");
    refused(&behind, &["This clone lacks commit", "`git pull`"]);
    git(&behind, &["pull"]);
    binary::run(&behind, STRICT).expect_code(0);

    commit(&team, "5d");
    git(clones.path(), &["clone", "--depth", "1", &url, "shallow"]);
    let shallow = clones.path().join("shallow");
    refused(&shallow, &["This clone is shallow", "`git fetch --unshallow`"]);
    git(&shallow, &["fetch", "--unshallow"]);
    binary::run(&shallow, STRICT).expect_code(0);

    let copy = Team::new("museum", &servers, &visits("6d"));
    copy.expect(&["apply", "--yes"], 0, &["Git has no commit of this manifest", "1 of 1"]);
    let last = refused(copy.folder(), &["apply from a checkout"]);
    copy.expect(&[STRICT, &["--supersede", &last]].concat(), 0, &[]);
    copy.expect(STRICT, 0, &["cannot record its revision"]);
}

#[test]
fn a_diverged_branch_is_refused_until_it_has_the_applied_changes() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let team = applied(&servers, "3d");
    commit(&team, "4d");
    team.expect(STRICT, 0, &[]);
    git(team.folder(), &["checkout", "-b", "side", "trunk~1"]);
    write(team.folder(), "notes.txt", "");
    commit_all(team.folder());
    refused(team.folder(), &["has diverged", "merge that commit"]);
    git(team.folder(), &["rebase", "side", "trunk"]);
    commit(&team, "5d");
    team.expect(STRICT, 0, &["1 of 1"]);
    git(team.folder(), &["checkout", "side"]);
    commit(&team, "3d");
    let last = refused(team.folder(), &["has diverged"]);
    git(team.folder(), &["merge", "--no-edit", &last]);
    commit(&team, "6d");
    team.expect(STRICT, 0, &["1 of 1"]);
}

#[test]
fn strict_deletes_only_records_that_a_saved_plan_has_counted() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let team = applied(&servers, "forever");
    commit(&team, "3d");
    team.expect(&["plan", "--output", "plan.json"], 0, &[]);
    team.expect(&[&["topic", "produce", "visits", "one", "two"], &ANCIENT[..]].concat(), 0, &[]);
    team.expect(STRICT, 1, &["can delete about 2 records", "`topology plan --output plan.json`"]);
    team.expect(&["apply", "--strict", "plan.json"], 1, &["can delete about 2 records"]);
    team.declare("topics: { other: { value: string } }\n");
    team.expect(&[STRICT, &["--delete", "--accept-loss", "visits"]].concat(), 1, &["can delete about 2 records"]);
    team.declare(&visits("3d"));
    team.expect(&["plan", "--output", "plan.json"], 0, &["about 2 records"]);
    team.expect(&["apply", "--strict", "plan.json"], 0, &["1 of 1"]);
}

#[test]
fn a_queued_run_plans_again_unless_its_plan_is_saved_or_its_commit_is_older() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let team = applied(&servers, "3d");
    for retention in ["4d", "5d", "6d"] {
        commit(&team, retention);
    }
    team.expect(&["plan", "--output", "plan.json"], 0, &[]);
    let other = Team::new("other", &servers, "topics: { notes: { value: string } }\n");
    let mut holder = hold_lease(&cluster, &other);
    let first = QueuedRun::start(&team, "trunk~1", STRICT);
    let twin = QueuedRun::start(&team, "trunk~1", STRICT);
    let older = QueuedRun::start(&team, "trunk~2", &["apply", "--yes"]);
    let saved = QueuedRun::start(&team, "trunk", &["apply", "plan.json"]);
    let newer = QueuedRun::start(&team, "trunk", STRICT);
    holder.kill();
    first.expect(0, &["1 of 1"]);
    twin.expect(0, &["0 of 0"]);
    older.expect(3, &["is an ancestor"]);
    saved.expect(3, &["since the plan was created"]);
    newer.expect(0, &["planning again", "1 of 1"]);
    team.expect(&["plan", "--detailed-exitcode"], 0, &[]);
}

/// Starts a run that creates a topic, and freezes it while it holds the lease.
fn hold_lease(cluster: &Cluster, team: &Team<'_>) -> ChildGuard {
    let validation = RequestFault::api("CreateTopics", FaultEffect::Delay { millis: 0 }).times(1);
    cluster.inject(Fault::Requests(validation)).expect("a valid fault");
    cluster.inject(Fault::Requests(RequestFault::api("CreateTopics", FaultEffect::Disconnect))).expect("a valid fault");
    let mut command = binary::command();
    let run = ChildGuard::spawn(command.args(["apply", "--yes"]).current_dir(team.folder()).stdout(Stdio::null()));
    team.wait_for(&["runs"], "in progress");
    run.signal(Signal::STOP);
    run
}

/// A run that has made its plan, and waits for the lease.
struct QueuedRun {
    process: ChildGuard,
    stderr: NamedTempFile,
}

impl QueuedRun {
    fn start(team: &Team<'_>, revision: &str, arguments: &[&str]) -> Self {
        git(team.folder(), &["checkout", revision]);
        let stderr = NamedTempFile::new().expect("a temporary file");
        let mut command = binary::command();
        command.args(arguments).current_dir(team.folder()).stdout(Stdio::null());
        let process = ChildGuard::spawn(command.stderr(stderr.reopen().expect("the file exists")));
        let run = Self { process, stderr };
        poll::until("the run waits", 60, || if run.log().contains("Waiting for") { Ok(()) } else { Err(run.log()) });
        run
    }

    fn log(&self) -> String {
        fs::read_to_string(self.stderr.path()).expect("the file exists")
    }

    #[track_caller]
    fn expect(mut self, code: i32, expected: &[&str]) {
        assert_eq!(self.process.wait().code(), Some(code), "{}", self.log());
        assert_contains(&self.log(), expected);
    }
}
