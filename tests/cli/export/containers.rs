//! Builds the exported images of all three languages with buildah, and runs them. It needs root.
//!
//! The Dockerfiles are unchanged, but `tests/fixtures/base-images.sh` replaces their base images.

use std::fs;
use std::path::Path;
use std::process::Command;

use rustix::process::Signal;
use topology_tests::binary::{repository, run};
use topology_tests::cluster::Cluster;
use topology_tests::deployed::Process;
use topology_tests::project::manifest;
use topology_tests::{poll, ports};

use super::{exported, output_of};

const MANIFEST: &str = "
topology: shop
version: 2
topics: { orders: { key: string, value: string } }
consumers:
  billing:  { topics: [orders] }
  audit:    { topics: [orders], language: python }
  shipping: { topics: [orders], language: java }
";

#[test]
fn the_image_of_each_language_builds_and_consumes() {
    let (project, cluster) = (manifest(MANIFEST), Cluster::start());
    let topology = |command: &str| {
        let words: Vec<&str> = command.split(' ').chain(["--bootstrap-servers", &cluster.servers]).collect();
        run(project.path(), &words).expect_code(0)
    };
    run(project.path(), &["generate"]).expect_code(0);
    exported(project.path(), &["dockerfile", "-o", "."]);
    topology("apply --yes");
    topology("topic produce orders --key a the-first-order");
    let toolchain = output_of(Command::new("rustc").args(["--print", "sysroot"]).current_dir(repository())).0;

    for (file, service) in [("Dockerfile", "billing"), ("python.Dockerfile", "audit"), ("java.Dockerfile", "shipping")]
    {
        // One store for each language limits the use of the disk.
        let store = tempfile::tempdir().expect("a temporary directory can be created");
        let dockerfile = fs::read_to_string(project.path().join(file)).expect("the export has written it");
        let bases = dockerfile.lines().filter_map(|line| line.strip_prefix("FROM ")?.split(' ').next());
        let script = repository().join("tests/fixtures/base-images.sh");
        output_of(command(store.path(), "sh").arg(script).args(bases));

        let printed =
            dockerfile.lines().find_map(|line| line.strip_prefix("#   docker build ")).expect("it is at the top");
        let mut build = command(store.path(), "buildah");
        build.args([
            "build",
            "--format=docker",
            "--pull-never",
            &format!("--volume={}:/opt/rust:ro", toolchain.trim()),
        ]);
        output_of(build.args(printed.split(' ')).current_dir(project.path()));

        let image = format!("shop-{service}:latest");
        let container = output_of(command(store.path(), "buildah").args(["from", "--pull-never", &image])).0;
        let instruction = |name: &str| -> Vec<String> {
            let list = dockerfile.lines().find_map(|line| line.strip_prefix(name)).expect(name);
            serde_json::from_str(list).expect("the instruction is a JSON list")
        };
        let [port] = ports::free();
        let inside = |words: Vec<String>| {
            let mut run = command(store.path(), "buildah");
            run.args(["run", "--env", &format!("TOPOLOGY_BOOTSTRAP_SERVERS={}", cluster.servers)]);
            run.args(["--env", &format!("TOPOLOGY_HTTP_LISTEN=127.0.0.1:{port}"), container.trim(), "--"]).args(words);
            run
        };
        assert_eq!(output_of(&mut inside(vec!["id".into(), "-u".into()])).0.trim(), "10001");
        let mut process = Process::spawn(&mut inside(instruction("ENTRYPOINT ")), port);
        process.wait_until_ready();
        output_of(&mut inside(instruction("HEALTHCHECK CMD ")));
        poll::until("the service has handled the record", 60, || {
            if process.log().contains("the-first-order") { Ok(()) } else { Err(process.log()) }
        });
        // On this signal, buildah kills the service and fails. If it were killed itself, the service would keep running.
        process.signal(Signal::TERM);
        process.succeeds();
        assert!(process.get("/health", "").is_err(), "the service still runs");
    }
}

/// A command for which buildah keeps its images in `store`, and needs no container runtime.
fn command(store: &Path, program: &str) -> Command {
    let (config, directory) = (store.join("storage.conf"), store.display());
    let settings =
        format!("[storage]\ndriver = 'vfs'\ngraphroot = '{directory}/images'\nrunroot = '{directory}/run'\n");
    fs::write(&config, settings).expect("the directory is writable");
    let mut command = Command::new(program);
    command.current_dir(store).env("CONTAINERS_STORAGE_CONF", config).env("BUILDAH_ISOLATION", "chroot");
    // Cache mounts are kept there.
    command.env("TMPDIR", store);
    command
}
