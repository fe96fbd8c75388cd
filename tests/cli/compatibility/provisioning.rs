//! Checks what the provisioning commands of each release stored, and the JSON that they printed.
//!
//! `provisioning.tar.gz` is a project with its cluster, which has ownership records and runs. Beside it are a saved plan,
//! exported offsets, a backup of the registry, and the files of the console.

mod console_files;
mod site;

use std::fs;
use std::path::Path;

use serde_json::Value;
use topology_tests::json_fields::JsonSurface;
use topology_tests::released;

use self::site::Site;
use super::servers::start_registry;
use crate::folder::write;

const PRODUCE: &str = r#"topic produce orders --key o-1 {"id":"o-1"} {"id":"o-2"} {"id":"o-3"}"#;
/// The change of the last run, and those of the saved plan.
const APPLIED: (&str, &str) = ("2000000", "3000000");
const PLANNED: [(&str, &str); 2] =
    [("  rates:", "  refunds: { key: string, value: order }\n  rates:"), ("class: Copy", "class: Copy, tasks: 2")];

#[test]
fn released_ownership_runs_plans_offsets_and_console_files_are_read() {
    released::sample("provisioning.tar.gz", record, |folder| {
        let mut site = Site::open(folder);
        let last_run = site.newest_run();
        console_files::check(&site);
        check_ownership(&mut site);
        check_saved_plan(&site);

        site.expect(&format!("undo {last_run} --yes"), 0, &[]);
        site.edit(APPLIED.1, APPLIED.0);
        site.expect("plan --detailed-exitcode", 0, &[]);

        site.expect("offsets import --file offsets.json", 0, &[]);
        let offsets = site.run("offsets export").expect_code(0).json();
        assert_eq!(offsets["groups"], read_json(&folder.join("offsets.json"))["groups"]);

        let empty = start_registry(&site.cluster, "_copies");
        site.expect(&format!("registry import --registry-url {} --yes backup", empty.url), 0, &[]);
        assert_eq!(empty.get("/schemas/ids/1")["schema"], site.registry.get("/schemas/ids/1")["schema"]);
    });
}

fn record(folder: &Path) {
    let site = Site::create(folder);
    site.expect("apply --yes", 0, &[]);
    site.edit(APPLIED.0, APPLIED.1);
    for command in [
        "apply --yes",
        PRODUCE,
        "offsets reset billing --to latest",
        "offsets export --output offsets.json",
        "offsets reset billing --to earliest",
        &format!("registry export --registry-url {} backup", site.registry.url),
    ] {
        site.expect(command, 0, &[]);
    }
    console_files::record(&site);
    for (old, new) in PLANNED {
        site.edit(old, new);
    }
    site.expect("plan --output plan.json", 0, &[]);
    for (old, new) in PLANNED {
        site.edit(new, old);
    }
    site.close();
}

fn check_ownership(site: &mut Site) {
    site.expect("plan --detailed-exitcode", 0, &[]);
    site.expect("drift --detailed-exitcode", 0, &[]);
    let secret = std::mem::replace(&mut site.secret, "another password");
    site.expect("plan --detailed-exitcode", 2, &["copy", "password"]);
    site.secret = secret;

    // Only the ownership records say that these resources belong to the manifest, and that `ledger` is protected.
    let manifest = fs::read_to_string(site.folder.join("topology.yaml")).expect("the archive has a manifest");
    write(&site.folder, "topology.yaml", manifest.split_once("schemas:").expect("the manifest has schemas").0);
    site.expect("plan", 0, &["would be deleted", "topic notes", "subject orders-value", "no longer depends on rates"]);
    site.expect("plan --delete", 1, &["`ledger`", "protected"]);
    write(&site.folder, "topology.yaml", &manifest);
}

fn check_saved_plan(site: &Site) {
    for (old, new) in PLANNED {
        site.edit(old, new);
    }
    let mut plan = read_json(&site.folder.join("plan.json"));
    // The registry has another port now.
    plan["registry"] = site.registry.url.as_str().into();
    write(&site.folder, "plan.json", &plan.to_string());
    site.expect("apply plan.json", 0, &[]);
    site.expect("plan --detailed-exitcode", 0, &[]);
}

fn read_json(file: &Path) -> Value {
    fs::read_to_string(file).expect("the file exists").parse().expect("valid JSON")
}

#[test]
fn provisioning_and_connectors_keep_their_released_fields() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let site = Site::create(folder.path());
    let mut fields = JsonSurface::default();
    let mut run = |name: &str, more: &str| fields.add(name, &site.run(&format!("{name} {more} --format json")));
    run("plan", "");
    run("apply", "--yes");
    run("runs show", &site.newest_run());
    for command in [PRODUCE, "offsets reset billing --to latest", "offsets export --output offsets.json"] {
        site.expect(command, 0, &[]);
    }
    run("offsets import", "--file offsets.json");
    for name in ["doctor", "env billing", "connectors status", "connectors offsets copy"] {
        run(name, "");
    }
    for verb in ["pause", "resume", "restart", "reset", "stop"] {
        run(&format!("connectors {verb} copy"), "--dry-run");
    }
    run("topic elect", "--dry-run");
    run("topic reassign", "--dry-run");

    let console = site.console();
    released::assert_eventually_present("connectors.txt", || {
        let mut fields = JsonSurface::default();
        let routes = "/api/acls /api/connectors /api/connectors/copy /api/connectors/copy/offsets /metrics";
        fields.get("console", &console.address, routes);
        fields.0
    });
    drop(console);

    site.edit(APPLIED.0, APPLIED.1);
    run("apply", "--yes");
    run("undo", &format!("{} --yes", site.newest_run()));
    run("release", "--all --yes");
    run("adopt", "notes --yes");
    run("destroy", "--yes");
    released::assert_still_present("provisioning.txt", &fields.0);
}
