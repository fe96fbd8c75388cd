//! Writes projects to disk, and runs cargo on them.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use topology::Loaded;
use topology::ir::RuntimeSource;
use topology_codegen::{File, Options, generate};
use topology_tests::project::{FEATURES_PACKAGE, RuntimeFeatures, share_dependencies};

/// A workspace in a temporary directory.
pub(crate) struct Workspace {
    folder: tempfile::TempDir,
}

pub(crate) fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the crate is in the repository").to_owned()
}

/// Loads a project of `tests/projects`, or one of `examples` whose schemas it shares. There, the shop's amounts are
/// of the type `double`.
pub(crate) fn load(manifest: &Path) -> Loaded {
    const MONEY: &str = r#"{"type": "bytes", "logicalType": "decimal", "precision": 12, "scale": 2}"#;
    let folder = manifest.parent().expect("a manifest is in a folder");
    let shop = repository().join("examples/shop");
    let shared = |path: &str| Ok(std::fs::read_to_string(shop.join(path))?.replace(MONEY, "\"double\"").into_bytes());
    let read = |path: &str| std::fs::read(folder.join(path)).or_else(|_| shared(path));
    let mut loaded = topology::load("topology.yaml", std::fs::read(manifest).expect("the manifest exists"), &read);
    if let Some(topology) = &mut loaded.topology {
        topology.runtime = RuntimeSource::Path(repository().display().to_string());
    }
    loaded
}

/// Generates all files of a project.
pub(crate) fn files(loaded: &Loaded) -> Vec<File> {
    assert!(loaded.is_whole(), "{:#?}", loaded.diagnostics);
    generate(loaded.topology.as_ref().expect("the manifest has no errors"), &Options::default())
}

impl Workspace {
    /// An empty workspace that shares the third-party crates of this repository, but selects its own runtime features.
    pub(crate) fn new() -> Self {
        // Inside the repository, so that its cargo configuration applies.
        let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a temporary directory can be created");
        let workspace = Self { folder };
        share_dependencies(workspace.folder.path(), RuntimeFeatures::Own);
        workspace
    }

    /// A workspace whose members are the packages in `services`.
    pub(crate) fn of_services() -> Self {
        let workspace = Self::new();
        let manifest = "[workspace]\nresolver = \"3\"\nmembers = [\"services/*\"]\n";
        workspace.write("", &[File::scaffold("Cargo.toml", manifest)]);
        workspace
    }

    pub(crate) fn path(&self, path: &str) -> PathBuf {
        self.folder.path().join(path)
    }

    /// Writes a project into a directory of the workspace.
    pub(crate) fn write(&self, folder: &str, files: &[File]) {
        for file in files {
            let path = self.path(folder).join(&file.path);
            std::fs::create_dir_all(path.parent().expect("a file is in a folder")).expect("directories can be created");
            std::fs::write(path, &file.text).expect("files can be written");
        }
    }

    /// Runs cargo in the workspace. All workspaces share one target directory, so that librdkafka is compiled once.
    pub(crate) fn cargo(&self, arguments: &[&str]) -> Output {
        cargo(self.folder.path(), arguments)
    }

    /// Runs cargo in the workspace, and asserts that it succeeds.
    #[track_caller]
    pub(crate) fn expect_success(&self, arguments: &[&str]) {
        expect_success(&self.cargo(arguments));
    }

    /// Builds and runs the binary of a package, and asserts that it succeeds. `cargo run` could not also select the
    /// package with the shared features.
    #[track_caller]
    pub(crate) fn run(&self, package: &str) {
        self.expect_success(&["build", "--package", package]);
        let mut program = Command::new(crate::shared_target().join("debug").join(package));
        program
            .current_dir(self.folder.path())
            .env("SCHEMAS", repository().join("codegen/tests/projects/formats/schemas"));
        expect_success(&program.output().expect("the program was built"));
    }
}

/// Runs cargo with the shared target directory. If packages are selected, the package with the shared features is
/// added.
pub(crate) fn cargo(directory: &Path, arguments: &[&str]) -> Output {
    let (command, options) = arguments.split_first().expect("cargo needs a command");
    let mut cargo = Command::new(env!("CARGO"));
    cargo
        .arg(command)
        .args(options.contains(&"--package").then(|| format!("--package={FEATURES_PACKAGE}")))
        .args(options);
    cargo.current_dir(directory).env("CARGO_TARGET_DIR", crate::shared_target()).env("RUSTDOCFLAGS", "-D warnings");
    // Each workspace is compiled once.
    cargo.env("CARGO_INCREMENTAL", "0");
    cargo.env("SCHEMAS", repository().join("codegen/tests/projects/formats/schemas"));
    cargo.output().expect("cargo starts")
}

#[track_caller]
pub(crate) fn expect_success(output: &Output) {
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    assert!(output.status.success(), "{stdout}{stderr}");
}
