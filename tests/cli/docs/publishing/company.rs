//! The directories, the cluster and the package registry of the teams in the guide, and their shells.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use topology_tests::cluster::Cluster;
use topology_tests::registry::Registry;
use topology_tests::{binary, project};

use super::registry;

/// The directory of the application. Its shell has no `topology`.
pub(super) const APPLICATION: &str = "invoicing";

pub(super) struct Company {
    pub(super) root: PathBuf,
    /// The URL of the package registry.
    packages: String,
    schemas: Registry,
    cluster: Cluster,
}

impl Company {
    pub(super) fn start(name: &str) -> Self {
        let root = binary::repository().join(format!("target/it-publishing-{name}"));
        // Maven's local repository keeps only third-party artifacts between runs.
        let maven = root.with_extension("m2");
        for stale in [root.clone(), maven.join("topology"), maven.join("com/acme")].iter().filter(|path| path.exists())
        {
            fs::remove_dir_all(stale).expect("the previous run can be removed");
        }
        fs::create_dir_all(root.join("bin")).expect("the target directory is writable");
        std::os::unix::fs::symlink(binary::path(), root.join("bin/topology")).expect("the directory is writable");
        let cluster = Cluster::start();
        Self { root, packages: registry::start(), schemas: Registry::start(&cluster.servers), cluster }
    }

    /// Runs a script that must succeed, and returns its stdout.
    pub(super) fn run(&self, team: &str, script: &str) -> String {
        let output = self.shell(team, script).output().expect("the shell starts");
        let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(output.status.success(), "{team}: {script}\n{stdout}{}", String::from_utf8_lossy(&output.stderr));
        stdout
    }

    pub(super) fn shell(&self, team: &str, script: &str) -> Command {
        let packages = &self.packages;
        let maven = self.root.with_extension("m2");
        let mut shell = Command::new("sh");
        shell.args(["-ec", script]).current_dir(self.root.join(team)).stdin(Stdio::null());
        shell.env("PATH", env::join_paths(self.path(team)).expect("no directory has a colon"));
        shell.envs([
            ("TOPOLOGY_BOOTSTRAP_SERVERS", self.cluster.servers.clone()),
            ("TOPOLOGY_SCHEMA_REGISTRY_URL", self.schemas.url.clone()),
            ("CARGO_REGISTRIES_ACME_INDEX", format!("sparse+{packages}/cargo/")),
            ("CARGO_TARGET_DIR", binary::target()),
            ("PYTHON_UPLOAD_URL", format!("{packages}/python/")),
            ("PYTHON_INDEX_URL", format!("{packages}/python/simple/")),
            ("MAVEN_REPOSITORY_URL", format!("{packages}/maven")),
            ("MAVEN_OPTS", format!("{} -Dmaven.repo.local={}", project::JVM_OPTIONS, maven.display())),
        ]);
        shell.envs([
            ("CARGO_REGISTRIES_ACME_TOKEN", "token"),
            ("MAVEN_REPOSITORY_ID", "acme"),
            ("UV_PUBLISH_USERNAME", team),
            ("UV_PUBLISH_PASSWORD", "password"),
            ("UV_PUBLISH_NO_ATTESTATIONS", "true"),
            ("UV_PYTHON_DOWNLOADS", "never"),
        ]);
        shell.env_remove("VIRTUAL_ENV");
        shell
    }

    fn path(&self, team: &str) -> Vec<PathBuf> {
        let mut path: Vec<PathBuf> = env::split_paths(&env::var_os("PATH").unwrap_or_default()).collect();
        // This environment has uv.
        path.extend(env::var_os("TOPOLOGY_TEST_PYTHON").map(|python| Path::new(&python).with_file_name("")));
        if team == APPLICATION {
            // An installed `topology` may be beside cargo, which is also in its toolchain's directory.
            path.retain(|directory| !directory.join("topology").exists());
            path.push(Path::new(env!("CARGO")).with_file_name(""));
        } else {
            path.insert(0, self.root.join("bin"));
        }
        path
    }
}
