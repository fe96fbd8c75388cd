//! Applies a series of exports, the first from release 0.2.0-beta, by running the upgrade steps that each prints.
//!
//! The controllers for workloads, volumes and garbage collection run, so pods and claims behave as in a real cluster.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use topology_tests::binary::run;
use topology_tests::deployed::{items, text};
use topology_tests::kubernetes::ControlPlane;
use topology_tests::{poll, project};

use super::super::upgrades::{CHANGES, KUBERNETES, documents, edit, released, steps};
use super::{ApiServer, assert_references_resolve, output_of};

const KINDS: &str = "deployments,statefulsets,services,pdb,scaledobjects,triggerauthentications,kafkatopics,kafkausers";
/// Stubs `topology`, which the steps also call, because this test has no Kafka cluster.
const NO_KAFKA: &str = "topology() { :; }";

#[test]
fn every_export_replaces_the_previous_one_through_its_steps() {
    let mut server = ApiServer(ControlPlane::start());
    server.install_crds();
    server.start_controllers();
    let project = server.directory().to_owned();
    project::copy(released().path(), &project);
    let header = fs::read_to_string(project.join("kubernetes/services.yaml")).expect("the file exists");
    let setup: Vec<&str> = header.lines().filter_map(|line| line.strip_prefix("#   ")).collect();
    server.run(&format!("{}\nkubectl apply -f kubernetes", setup.join("\n")));
    let database = server.bound_claim("state-shop-web-0")["spec"]["volumeName"].clone();
    server.bound_claim("state-shop-count-0");

    for (change, replacements) in CHANGES {
        edit(&project, replacements);
        let steps = steps(&run(&project, &KUBERNETES).expect_code(0).stderr);
        if ["stateful", "on disk", "another class"].contains(&change) {
            let (_, errors) = output_of(&mut server.shell("! kubectl apply -k kubernetes --dry-run=server"));
            assert!(errors.contains("is invalid"), "{change} needs its steps: {errors}");
        }
        // Without steps, the command of release 0.2.0-beta still applies.
        server.run(&format!("{NO_KAFKA}\n{}", if steps.is_empty() { "kubectl apply -f kubernetes" } else { &steps }));
        server.assert_matches(&project.join("kubernetes"), change);
        let claim = |name| server.bound_claim(name)["spec"].clone();
        match change {
            "on disk" => assert_eq!(claim("state-shop-count-0")["resources"]["requests"]["storage"], "20Gi"),
            "another class" => assert_eq!(claim("state-shop-count-0")["storageClassName"], "fast"),
            "a larger database" => assert_eq!(claim("state-shop-web-0")["resources"]["requests"]["storage"], "8Gi"),
            "renamed services" => assert_eq!(claim("state-shop-site-0")["volumeName"], database),
            _ => {}
        }
    }

    // Without the previous export, the command in the header removes the old workload.
    edit(&project, &[("  pick:\n", "  choose:\n    was: pick\n")]);
    let export = run(&project, &KUBERNETES[..4]).expect_code(0).stdout;
    server.write("export.yaml", &export);
    let prune = export.lines().find(|line| line.contains("--prune")).expect("the header has it");
    server.run(&format!("kubectl apply -f export.yaml\n{}", prune[1..].replace("<FILE>", "export.yaml")));
    let workloads = server.get("deployments,statefulsets -n shop");
    let names: Vec<&str> =
        items(&workloads["items"]).iter().map(|workload| text(&workload["metadata"]["name"])).collect();
    assert_eq!(names, ["shop-choose", "shop-count", "shop-site"]);
}

impl ApiServer {
    /// Starts the controllers, and provides namespaces, volumes and the Secrets that Strimzi would create.
    fn start_controllers(&mut self) {
        self.0.start_controllers();
        let object = |kind: &str, metadata: Value| json!({ "apiVersion": "v1", "kind": kind, "metadata": metadata });
        let mut objects = Vec::from(["shop", "kafka"].map(|name| object("Namespace", json!({ "name": name }))));
        for user in ["web", "site", "pick", "count", "log", "audit"] {
            let mut secret = object("Secret", json!({ "name": format!("shop-{user}"), "namespace": "kafka" }));
            secret["stringData"] = json!({ "password": user });
            objects.push(secret);
        }
        for class in ["standard", "fast"] {
            let is_default =
                json!({ "storageclass.kubernetes.io/is-default-class": (class == "standard").to_string() });
            objects.push(json!({
                "apiVersion": "storage.k8s.io/v1",
                "kind": "StorageClass",
                "metadata": { "name": class, "annotations": is_default },
                "provisioner": "kubernetes.io/no-provisioner",
                "allowVolumeExpansion": true,
            }));
            objects.extend((0..5).map(|number| {
                let mut volume = object("PersistentVolume", json!({ "name": format!("{class}-{number}") }));
                volume["spec"] = json!({
                    "storageClassName": class,
                    "capacity": { "storage": "100Gi" },
                    "accessModes": ["ReadWriteOnce"],
                    "csi": { "driver": "example.com", "volumeHandle": format!("{class}-{number}") },
                });
                volume
            }));
        }
        self.write("cluster.json", &json!({ "apiVersion": "v1", "kind": "List", "items": objects }).to_string());
        self.run("kubectl create -f cluster.json");
    }

    fn bound_claim(&self, name: &str) -> Value {
        poll::until("the claim is bound", 60, || {
            let claim = self.get(&format!("pvc {name} -n shop"));
            if claim["status"]["phase"] == "Bound" { Ok(claim) } else { Err(format!("{claim}\n{}", self.log())) }
        })
    }

    /// Asserts that the cluster has exactly the exported resources, with their immutable fields and their Secrets.
    fn assert_matches(&self, directory: &Path, change: &str) {
        let kustomization = fs::read_to_string(directory.join("Kustomization")).expect("part of the export");
        let files = kustomization.lines().filter_map(|line| line.strip_prefix("  - "));
        let exported: Vec<Value> = files.flat_map(|name| documents(&directory.join(name))).collect();
        let live = self.get(&format!("{KINDS},secrets --all-namespaces"));
        let (secrets, live): (Vec<Value>, Vec<Value>) =
            items(&live["items"]).iter().cloned().partition(|object| object["kind"] == "Secret");
        let summary = |objects: &[Value]| -> BTreeSet<String> {
            let own = objects.iter().filter(|object| object["metadata"]["namespace"] != "default");
            own.map(|object| {
                let (spec, claim) = (&object["spec"], &object["spec"]["volumeClaimTemplates"][0]["spec"]);
                let state = json!([claim["resources"], claim["storageClassName"], spec["clusterIP"] == "None"]);
                format!("{} {} {state}", object["kind"], object["metadata"]["name"])
            })
            .collect()
        };
        assert_eq!(summary(&live), summary(&exported), "{change}");
        let secrets: Vec<Value> =
            secrets.into_iter().filter(|secret| secret["metadata"]["namespace"] == "shop").collect();
        assert_references_resolve(&exported, &secrets);
        if change == "renamed services" {
            assert!(
                secrets.iter().any(|secret| secret["metadata"]["name"] == "shop-audit"),
                "Strimzi's Secret is copied"
            );
        }
    }
}
