//! What `build` and the commands of the Python image install, with pip and with uv.

use std::fs;
use std::path::Path;
use std::process::Command;

use topology_tests::binary::{self, assert_contains};
use topology_tests::project;

use crate::folder::write;
use crate::new_projects::create;
use crate::toolchains::python;
use crate::workflows::{bash, run};

/// Creates the package `libs/NAME`.
fn library(root: &Path, name: &str) {
    let metadata = format!(
        "[build-system]\nrequires = ['flit_core']\nbuild-backend = 'flit_core.buildapi'\n\
         [project]\nname = '{name}'\nversion = '1'\ndescription = 'A library.'\n"
    );
    write(root, &format!("libs/{name}/pyproject.toml"), &metadata);
    write(root, &format!("libs/{name}/{name}.py"), "RATE = 1\n");
}

/// The `PATH` with the tests' uv.
fn path_with_uv() -> String {
    let uv = Path::new(&python()).with_file_name("uv");
    assert!(uv.exists(), "{} is missing", uv.display());
    format!("{}:{}", std::env::var("PATH").expect("there is a PATH"), uv.with_file_name("").display())
}

#[test]
fn the_image_has_copies_of_editable_packages_and_checks_the_imports() {
    let (home, root) = create("shop", "python");
    library(&root, "rates");
    write(&root, "services/billing/requirements.txt", "-e ./libs/rates\n");
    write(&root, "services/billing/main.py", "import shop.topics\nimport rules\nraise SystemExit(9)\n");
    write(&root, "services/billing/rules.py", "from rates import RATE\n");
    binary::run(&root, &["generate"]).expect_code(0);
    let dockerfile = binary::run(&root, &["export", "dockerfile"]).expect_code(0).stdout.replace("\\\n", "");
    let instruction = |index: usize, directory: &Path| {
        let line = dockerfile.lines().filter_map(|line| line.strip_prefix("RUN ")).nth(index).expect("it exists");
        let words: Vec<&str> = line.split_whitespace().filter(|word| !word.starts_with("--mount")).collect();
        let script = format!("PATH=/opt/venv/bin:$(dirname '{}'):$PATH; {}", python(), words.join(" "));
        let script = script.replace("/opt/venv", "$OPT/venv").replace("/opt/tools", "$OPT/tools");
        run(Command::new("sh")
            .args(["-c", &script])
            .current_dir(directory)
            .env("OPT", home.path())
            .env("SERVICE", "billing"))
    };
    instruction(0, &root).expect_code(0);
    write(&root, ".python-version", "3.99\n");
    assert_contains(&instruction(0, &root).expect_code(1).stderr, &["topology export dockerfile"]);

    run(bash("mv generated/python/tools services/billing ..").current_dir(&root)).expect_code(0);
    fs::remove_dir_all(&root).expect("the project can be removed");
    let service = home.path().join("billing");
    instruction(1, &service).expect_code(0);
    for (code, expected) in [("import absent\n", "`import absent` in rules.py"), ("RATE = (\n", "does not compile")] {
        run(bash("rm -rf __pycache__").current_dir(&service)).expect_code(0);
        write(&service, "rules.py", code);
        assert_contains(&instruction(1, &service).expect_code(1).stderr, &[expected]);
    }
}

#[test]
fn uv_installs_the_sources_of_a_service_again_after_a_change() {
    let (_home, root) = create("shop", "python");
    library(&root, "rates");
    let metadata = "[project]\nname = 'revenue'\nversion = '1'\ndependencies = ['rates']\n\
                    [tool.uv.sources]\nrates = { path = '../../libs/rates' }\n";
    write(&root, "services/revenue/pyproject.toml", metadata);
    for rate in ["1", "22"] {
        write(&root, "libs/rates/rates.py", &format!("RATE = {rate}\n"));
        binary::run_with(&root, &["build"], &[("PATH", &path_with_uv())]).expect_code(0);
        let printed = run(bash("target/venv/bin/python -c 'import rates; print(rates.RATE)'").current_dir(&root));
        assert_eq!(printed.expect_code(0).stdout.trim(), rate);
    }
}

#[test]
fn a_lock_file_pins_everything_but_the_dependencies_of_the_generated_package() {
    let (_home, root) = create("shop", "python");
    let locked = [("confluent-kafka", "2.99.0"), ("iniconfig", "2.0.0")].map(|(name, version)| {
        format!("[[package]]\nname = '{name}'\nversion = '{version}'\nsource = {{ registry = 'index' }}\n")
    });
    write(&root, "uv.lock", &locked.concat());
    binary::run_with(&root, &["build"], &[("PATH", &path_with_uv())]).expect_code(0);
    let installed = run(bash("ls target/venv/lib/*/site-packages").current_dir(&root));
    assert_contains(&installed.stdout, &["iniconfig-2.0.0", "confluent_kafka"]);
}

#[test]
fn the_files_of_another_application_do_not_stop_the_build() {
    let (_home, root) = create("shop", "python");
    write(&root, "pyproject.toml", "[project]\nname = 'web'\nversion = '1'\ndependencies = ['confluent-kafka<2']\n");
    for version in ["3.9", "system", "web-env", "3.99"] {
        write(&root, ".python-version", version);
        // The shims of pyenv would refuse these versions themselves.
        let path = Path::new(&python()).with_file_name("").display().to_string();
        let built = binary::run_with(&root, &["build"], &[("PATH", &path)]).expect_code(0);
        assert_contains(&built.stderr, &["the services do not use pyproject.toml"]);
    }
    assert!(root.join("target/venv/bin/pip").exists());
}

#[test]
fn uv_uses_the_index_of_pip() {
    let (_home, root) = create("shop", "python");
    write(&root, "empty/index.html", "");
    write(&root, "pip.conf", &format!("[global]\nindex-url = file://{}/empty\n", root.display()));
    let path = path_with_uv();
    let variables =
        [("PATH", path.as_str()), ("PIP_CONFIG_FILE", "pip.conf"), ("PIP_INDEX_URL", ""), ("PIP_FIND_LINKS", "")];
    assert_contains(&binary::run_with(&root, &["build"], &variables).expect_code(3).stderr, &["No solution found"]);
}

#[test]
fn the_runtime_is_not_taken_from_the_public_index() {
    let (_home, root) = create("shop", "python");
    let runtime =
        format!("version: 2\npackage: {{ version: 1.0.0 }}\nruntime: {{ version: {} }}\n", env!("CARGO_PKG_VERSION"));
    project::edit(&root.join("topology.yaml"), "version: 2\n", &runtime);
    let variables = [("PIP_CONFIG_FILE", "/dev/null"), ("PIP_INDEX_URL", ""), ("PIP_FIND_LINKS", "")];
    assert_contains(&binary::run_with(&root, &["build"], &variables).expect_code(3).stderr, &["PIP_FIND_LINKS"]);

    binary::run(&root, &["package"]).expect_code(0);
    let wheels = root.join("dist/python").display().to_string();
    binary::run_with(&root, &["build"], &[("PIP_FIND_LINKS", &wheels), ("PATH", &path_with_uv())]).expect_code(0);
    run(bash("target/venv/bin/python -c 'import topology_runtime, shop.topics'").current_dir(&root)).expect_code(0);
}
