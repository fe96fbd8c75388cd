//! Checks the GitHub workflows: those of this repository, and the workflow that `topology new` writes.
//!
//! The shell scripts of their steps run here as they do on a runner, with local files for URLs. Steps that use an
//! action are only linted.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_yaml::Value;
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};
use topology_tests::scenarios::risks::ANCIENT;
use topology_tests::team::Team;

use crate::folder::{commit_all, folder, git, write};
use crate::provision::cluster_with_authorizer;

const RELEASE: &str = ".github/workflows/release.yml";
const SOAK: &str = ".github/workflows/soak.yml";
const PROJECT: &str = "shop/.github/workflows/ci.yml";
const ACTION: &str = "shop/.github/actions/install-topology/action.yml";
const RESOLVE: &str = "resolve the version of topology";
const INSTALL: &str = "install topology";

#[test]
fn a_release_needs_the_tag_of_the_workspace_version() {
    let job = Job::read(&binary::repository().join(RELEASE), "version");
    let script = job.script("check that the tag is the version of the workspace");
    let check = |tag: &str| run(bash(script).current_dir(binary::repository()).env("GITHUB_REF_NAME", tag));
    check(concat!("v", env!("CARGO_PKG_VERSION"))).expect_code(0);
    assert_fails(&check("v0.0.1"), "the tag is v0.0.1, but Cargo.toml has the version");
}

#[test]
fn the_cache_key_of_an_archive_depends_on_its_url_and_checksum() {
    let key = |url: &str, digit: &str| {
        let checksum = digit.repeat(64);
        Runner::new(&[("TOPOLOGY_ARCHIVE_URL", url), ("TOPOLOGY_ARCHIVE_SHA256", &checksum)]).resolve()
    };
    let first = key("file:///one.tar.gz", "a");
    assert_eq!(first, key("file:///one.tar.gz", "a"));
    assert_ne!(first, key("file:///two.tar.gz", "a"));
    assert_ne!(first, key("file:///one.tar.gz", "b"));
}

#[test]
fn the_installation_names_a_missing_variable() {
    assert_fails(&Runner::new(&[]).step(RESOLVE), "TOPOLOGY_ARCHIVE_SHA256, or TOPOLOGY_REPOSITORY");
    let without_checksum = Runner::new(&[("TOPOLOGY_ARCHIVE_URL", "file:///one.tar.gz")]);
    assert_fails(&without_checksum.step(RESOLVE), "set the repository variable TOPOLOGY_ARCHIVE_SHA256");
}

#[test]
fn without_an_archive_a_git_revision_is_built_and_is_the_cache_key() {
    let manifest = "[package]\nname = \"topology-cli\"\nversion = \"1.0.0\"\nedition = \"2024\"\n\n\
                    [[bin]]\nname = \"topology\"\npath = \"main.rs\"\n";
    let source = folder(&[("Cargo.toml", manifest), ("main.rs", "fn main() { println!(\"tagged\"); }\n")]);
    commit_all(source.path());
    git(source.path(), &["-c", "tag.gpgsign=false", "tag", "--annotate", "--message", "first", "v1"]);
    let url = format!("file://{}", source.path().display());
    let at = |revision: &str| Runner::new(&[("TOPOLOGY_REPOSITORY", &url), ("TOPOLOGY_REVISION", revision)]);
    let key = at("").resolve();

    write(source.path(), "main.rs", "fn main() { println!(\"later\"); }\n");
    git(source.path(), &["commit", "--quiet", "--all", "--message", "later"]);
    assert_ne!(at("").resolve(), key);
    assert_fails(&at("v2").step(RESOLVE), "cannot fetch v2");

    let mut pinned = at("v1");
    assert_eq!(pinned.resolve(), key);
    assert_eq!(pinned.step(INSTALL).expect_code(0).stdout, "tagged\n");
}

#[test]
fn the_apply_job_deletes_records_only_with_the_plan_of_an_earlier_run() {
    let home = new_project();
    let job = Job::read(&home.path().join(PROJECT), "apply");
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let team = Team::new("museum", &servers, "topics: { visits: { value: string, retention: forever } }\n");
    commit_all(team.folder());
    let apply = |reviewed_run: &str| {
        let mut command = bash(&format!("topology() {{ \"$PROGRAM\" \"$@\"; }}\n{}", job.script("apply")));
        command.current_dir(team.folder()).env("PROGRAM", binary::path()).env("RUNNER_TEMP", home.path());
        command.env("GITHUB_STEP_SUMMARY", home.path().join("summary")).env("GITHUB_RUN_ID", "7");
        run(command.env("REVIEWED_RUN", reviewed_run))
    };
    apply("").expect_code(0);
    team.expect(&[&["topic", "produce", "visits", "one"], &ANCIENT[..]].concat(), 0, &[]);
    team.declare("topics: { visits: { value: string, retention: 3d } }\n");
    assert_fails(&apply(""), "reviewed_run=7");
    let read = |name: &str| fs::read_to_string(home.path().join(name)).expect("the job has written the file");
    assert!(read("summary").contains("Beyond the new retention now: 1 record"));
    team.expect(&["plan", "--detailed-exitcode"], 2, &[]);
    write(home.path(), "reviewed/plan.json", &read("plan.json"));
    apply("7").expect_code(0);
    team.expect(&["plan", "--detailed-exitcode"], 0, &[]);
}

pub(crate) struct Job(Value);

impl Job {
    pub(crate) fn read(workflow: &Path, name: &str) -> Self {
        Self(yaml(workflow)["jobs"][name].clone())
    }

    pub(crate) fn script(&self, name: &str) -> &str {
        let steps = self.0["steps"].as_sequence().expect("the job has steps");
        let step = steps.iter().find(|step| step["name"].as_str() == Some(name)).expect("the job has the step");
        step["run"].as_str().expect("the step is a script")
    }
}

fn yaml(file: &Path) -> Value {
    serde_yaml::from_str(&fs::read_to_string(file).expect("the file exists")).expect("the file is YAML")
}

/// A workflow's `env` in a repository with these variables. A variable that is not set expands to an empty string.
fn environment(workflow: &Path, variables: &[(&str, &str)]) -> BTreeMap<String, String> {
    let mut environment: BTreeMap<String, String> =
        serde_yaml::from_value(yaml(workflow)["env"].clone()).expect("the workflow has an environment");
    for value in environment.values_mut() {
        let variable = variables.iter().find(|(name, _)| *value == format!("${{{{ vars.{name} }}}}"));
        *value = variable.map_or_default(|(_, text)| (*text).to_owned());
    }
    environment
}

/// A fresh machine that runs the action `install-topology` of a new project.
struct Runner {
    home: TempDir,
    job: Job,
    environment: BTreeMap<String, String>,
}

impl Runner {
    fn new(variables: &[(&str, &str)]) -> Self {
        let home = new_project();
        let job = Job(yaml(&home.path().join(ACTION))["runs"].clone());
        Self { environment: environment(&home.path().join(PROJECT), variables), home, job }
    }

    /// Runs the first step, passes its variables on to later steps, and returns its cache key.
    fn resolve(&mut self) -> String {
        self.step(RESOLVE).expect_code(0);
        let exported = fs::read_to_string(self.home.path().join("env")).unwrap_or_default();
        let pairs = exported.lines().filter_map(|line| line.split_once('='));
        self.environment.extend(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())));
        let output = fs::read_to_string(self.home.path().join("output")).expect("the step has an output");
        output.trim_end().strip_prefix("key=").expect("the output is the key").to_owned()
    }

    fn step(&self, name: &str) -> Outcome {
        let home = self.home.path();
        // The toolchain comes first, because the proxies of rustup do not work with another home directory.
        let toolchain = Path::new(env!("CARGO")).parent().expect("cargo is in a directory");
        let path = format!("{}:{}", toolchain.display(), std::env::var("PATH").expect("there is a PATH"));
        let mut command = bash(self.job.script(name));
        command.current_dir(home).env_clear().envs(&self.environment).env("PATH", path).env("HOME", home);
        command.env("RUNNER_TEMP", home).env("RUNNER_OS", "Linux").env("RUNNER_ARCH", "X64");
        run(command.env("GITHUB_ENV", home.join("env")).env("GITHUB_OUTPUT", home.join("output")))
    }

    /// The directory that the job caches.
    fn installation(&self) -> PathBuf {
        self.home.path().join("topology")
    }
}

/// An archive with the layout of `cargo xtask package`. Its binary is a link to the binary under test, which is too
/// large to compress in a test.
struct Archive {
    _directory: TempDir,
    url: String,
    checksum: String,
}

impl Archive {
    fn new() -> Self {
        let directory = folder(&[]);
        let script = "mkdir -p package/bin; ln -s \"$PROGRAM\" package/bin/topology; \
                      tar czf package.tar.gz package; sha256sum package.tar.gz";
        let program = binary::path().canonicalize().expect("the binary exists");
        let packed = run(bash(script).current_dir(directory.path()).env("PROGRAM", program)).expect_code(0);
        let url = format!("file://{}/package.tar.gz", directory.path().display());
        Self { _directory: directory, url, checksum: packed.stdout[..64].to_owned() }
    }
}

/// A directory that contains the new project `shop`.
fn new_project() -> TempDir {
    let directory = folder(&[]);
    binary::run(directory.path(), &["new", "shop"]).expect_code(0);
    directory
}

/// Bash with the options of `shell: bash`.
pub(crate) fn bash(script: &str) -> Command {
    let mut command = Command::new("bash");
    command.args(["--noprofile", "--norc", "-eo", "pipefail", "-c", script]);
    command
}

pub(crate) fn run(command: &mut Command) -> Outcome {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?} did not start: {error}"));
    Outcome {
        code: output.status.code().expect("no signal kills the process"),
        stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
    }
}

#[track_caller]
fn assert_fails(outcome: &Outcome, message: &str) {
    assert!(outcome.code == 1 && outcome.stdout.contains(message), "{}", outcome.transcript());
}

#[cfg(test)]
mod tools {
    use super::*;

    /// `new` writes one file for both ways to install the tool; repository variables choose between them.
    #[test]
    fn actionlint_accepts_our_workflows_and_that_of_a_new_project() {
        let project = new_project();
        // actionlint checks a local action only inside a repository.
        commit_all(&project.path().join("shop"));
        for workflow in
            [binary::repository().join(RELEASE), binary::repository().join(SOAK), project.path().join(PROJECT)]
        {
            run(Command::new("actionlint").arg("-no-color").arg(workflow)).expect_code(0);
        }
    }

    #[test]
    fn an_archive_from_curl_is_installed_if_its_checksum_matches() {
        let archive = Archive::new();
        // The repository does not exist: the archive takes precedence.
        let mut runner = Runner::new(&[
            ("TOPOLOGY_ARCHIVE_URL", &archive.url),
            ("TOPOLOGY_ARCHIVE_SHA256", &archive.checksum),
            ("TOPOLOGY_REPOSITORY", "missing"),
        ]);
        runner.resolve();
        let installed = runner.step(INSTALL).expect_code(0);
        assert_eq!(installed.stdout, format!("topology {}\n", env!("CARGO_PKG_VERSION")));
        assert!(runner.installation().join("bin/topology").exists());
    }

    #[test]
    fn an_archive_from_curl_is_not_unpacked_if_its_checksum_differs() {
        let archive = Archive::new();
        let wrong = "0".repeat(64);
        let mut runner = Runner::new(&[("TOPOLOGY_ARCHIVE_URL", &archive.url), ("TOPOLOGY_ARCHIVE_SHA256", &wrong)]);
        runner.resolve();
        assert_fails(&runner.step(INSTALL), "does not have the checksum TOPOLOGY_ARCHIVE_SHA256");
        assert!(!runner.installation().exists());
    }
}
