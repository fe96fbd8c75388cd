//! A production site: a checkout, the control plane with its pods, Prometheus, and traffic.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use rdkafka::Offset;
use serde_json::{Value, json};
use topology_tests::deployed::{Process, items, text};
use topology_tests::kubernetes::{ControlPlane, Image, Kubelet};
use topology_tests::{binary, poll, ports};

use super::super::rollbacks::{bad, good};
use super::super::rollouts::SHOPS;
use super::traffic::Traffic;
use crate::admin::{self, Servers};
use crate::previous_release;

const TOKEN: &str = "0123456789abcdef0123456789abcdef";
const PARTITIONS: i32 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Release {
    /// The good flow, built with the previous release.
    Released,
    Good,
    /// It has more fields, and fails on a sale of 0 cents.
    Bad,
}

/// The program and the manifest of each release.
pub(super) struct Releases(BTreeMap<Release, (PathBuf, String)>);

pub(super) struct Site<'c> {
    pub(super) release: Release,
    pub(super) pods: usize,
    pub(super) traffic: Traffic,
    pub(super) kubelet: Kubelet,
    prometheus: Process,
    control_plane: ControlPlane,
    cluster: &'c dyn Servers,
    releases: Releases,
    builds: usize,
}

impl Release {
    pub(super) fn build_all() -> Releases {
        let [good, bad] = [good(), bad()].map(|version| {
            let manifest = fs::read_to_string(version.0.join("topology.yaml")).expect("the project has a manifest");
            let (first_processor, _) = manifest.split_once("\n  grouped:").expect("`grouped` follows `summed`");
            let lines = first_processor.lines().filter(|line| !line.starts_with("runtime:"));
            (version.program("summed"), lines.flat_map(|line| [line, "\n"]).collect::<String>())
        });
        let released = (previous_release::fixture().join("summed"), good.1.clone());
        Releases([(Self::Released, released), (Self::Good, good), (Self::Bad, bad)].into())
    }
}

impl<'c> Site<'c> {
    pub(super) fn start(cluster: &'c dyn Servers, releases: Releases) -> Self {
        let mut control_plane = ControlPlane::start();
        control_plane.start_controllers();
        control_plane.run("kubectl create namespace till");
        fs::copy(good().0.join("figures.avsc"), control_plane.directory().join("figures.avsc"))
            .expect("the directory is writable");
        write_manifest(&control_plane, cluster, &releases.0[&Release::Good].1, 1);
        control_plane.run(&with_cli("topology apply --env prod\ntopology export grafana monitoring --env prod"));
        let job = json!({
            "job_name": "pods",
            "authorization": { "credentials": TOKEN },
            "file_sd_configs": [{ "files": ["targets.json"] }],
        });
        let global = json!({ "scrape_interval": "5s", "evaluation_interval": "5s" });
        let config = json!({ "global": global, "rule_files": ["monitoring/alerts.yaml"], "scrape_configs": [job] });
        control_plane.write("prometheus.yml", &config.to_string());
        let [port] = ports::free();
        let prometheus = format!("exec prometheus --web.listen-address 127.0.0.1:{port}");
        Self {
            release: Release::Good,
            pods: 0,
            traffic: Traffic::start(cluster),
            kubelet: Kubelet::start(&control_plane, "till", TOKEN),
            prometheus: Process::spawn(&mut control_plane.shell(&prometheus), port),
            control_plane,
            cluster,
            releases,
            builds: 0,
        }
    }

    /// Exports a release, and runs the printed steps. Only a change of `pods` keeps the images.
    pub(super) fn deploy(&mut self, release: Release, pods: usize) {
        self.builds += usize::from(release != self.release || pods == self.pods);
        (self.release, self.pods) = (release, pods);
        let ((program, manifest), tag) = (&self.releases.0[&release], self.builds);
        let directory = self.control_plane.directory();
        write_manifest(&self.control_plane, self.cluster, manifest, pods);
        self.kubelet.push(&format!("summed:{tag}"), Image { program: program.clone(), directory: None });
        let console = Image { program: binary::path(), directory: Some(directory.to_owned()) };
        self.kubelet.push(&format!("console:{tag}"), console);
        let command =
            format!("export kubernetes --env prod --namespace till --console --image {{service}}:{tag} -o deploy");
        let messages = binary::run(directory, &command.split(' ').collect::<Vec<_>>()).expect_code(0).stderr;
        let steps = messages.split_once("run these steps in order:").map(|(_, rest)| {
            let lines = rest.lines().skip(1).take_while(|line| line.starts_with("    "));
            lines.filter(|line| !line.trim().starts_with("Wrote")).collect::<Vec<_>>().join("\n")
        });
        self.control_plane.run(&with_cli(steps.as_deref().unwrap_or("kubectl apply -k deploy")));
    }

    pub(super) fn evict(&self, pods: &str) {
        self.control_plane.run(&format!("kubectl -n till delete pod {pods} --timeout 2m"));
    }

    /// Waits until the rollout has finished, the pods have equal shares of the state, and the output has caught up.
    #[track_caller]
    pub(super) fn expect_healthy(&self) {
        let status = "kubectl -n till rollout status statefulset/till-summed --timeout 4m";
        let output = self.control_plane.shell(status).output().expect("the shell starts");
        assert!(output.status.success(), "{}\n{}", String::from_utf8_lossy(&output.stdout), self.output());
        let rounds = self.traffic.rounds();
        poll::until("the pods share the state, and process", 150, || {
            let metrics = self.kubelet.get("till-summed", "/metrics");
            let shares: Vec<usize> =
                metrics.iter().map(|text| text.matches("\ntopology_state_keys{").count()).collect();
            let is_balanced = shares == vec![PARTITIONS.unsigned_abs() as usize / self.pods; self.pods];
            let rows = self.rows();
            let count = |row: &String| row.rsplit(' ').next().and_then(|count| count.parse().ok());
            if is_balanced && rows.len() == SHOPS.len() && rows.iter().all(|row| count(row) >= Some(rounds)) {
                return Ok(());
            }
            Err(format!("shares {shares:?}; {rounds} sales for each shop: {rows:?}\n{}", self.output()))
        });
        self.truncate_source();
    }

    /// Deletes the sales that the processor has read.
    pub(super) fn truncate_source(&self) {
        for partition in 0..PARTITIONS {
            let read = admin::committed_offset(self.cluster, "till-summed", "till-sales", partition);
            admin::truncate(self.cluster, "till-sales", partition, Offset::Offset(read.unwrap_or_default()));
        }
    }

    #[track_caller]
    pub(super) fn expect_exact_results(&mut self) {
        let expected = self.traffic.finish();
        poll::until("the results equal those of SQL", 90, || {
            let rows = self.rows();
            if rows == expected { Ok(()) } else { Err(format!("{rows:?} instead of {expected:?}\n{}", self.output())) }
        });
    }

    /// The names of the warnings and critical alerts that have fired so far.
    pub(super) fn fired_alerts(&self) -> Vec<String> {
        assert!(!self.query("max_over_time(kminion_exporter_up[1h])").is_empty(), "{}", self.prometheus.log());
        let fired = self.query(r#"max_over_time(ALERTS{alertstate="firing",severity!="info"}[1h])"#);
        fired.iter().map(|series| text(&series["metric"]["alertname"]).to_owned()).collect()
    }

    /// Gives another Prometheus the job that the export prints, with the local paths of its token and its target.
    pub(super) fn expect_printed_job_to_scrape(&self) {
        let header = self.control_plane.run("grep -rh -A 2 'job_name' deploy");
        let job: Vec<&str> = header.lines().map(|line| line.trim_start_matches('#')).collect();
        let port = &self.control_plane.get("-n till service till-console")["spec"]["ports"][0]["port"];
        let targets: Value = serde_json::from_str(&self.control_plane.run("cat targets.json")).expect("it is JSON");
        let console = items(&targets).iter().find(|it| text(&it["labels"]["instance"]).starts_with("till-console"));
        let address = text(&console.expect("the console runs")["targets"][0]);
        let job = job.join("\n").replace(&format!("till-console.till.svc:{port}"), address);
        assert!(job.contains(address), "the job does not name the console's Service: {job}");
        let job = job.replace("/etc/prometheus/till-console/", "");
        self.control_plane.write("token", TOKEN);
        self.control_plane.write("printed.yml", &format!("global: {{ scrape_interval: 5s }}\nscrape_configs:\n{job}"));
        let [port] = ports::free();
        let command = format!(
            "exec prometheus --config.file printed.yml --storage.tsdb.path printed --web.listen-address 127.0.0.1:{port}"
        );
        let prometheus = Process::spawn(&mut self.control_plane.shell(&command), port);
        prometheus.wait_for("/api/v1/query?query=kminion_exporter_up", "", |body| body.contains("till-console"));
    }

    /// The end of the output of the pods.
    pub(super) fn output(&self) -> String {
        let output = self.kubelet.output();
        let lines: Vec<&str> = output.lines().collect();
        lines[lines.len().saturating_sub(200)..].join("\n")
    }

    fn query(&self, expression: &str) -> Vec<Value> {
        let request = ureq::get(format!("http://{}/api/v1/query", self.prometheus.address()));
        let body = request.query("query", expression).call().and_then(|mut it| it.body_mut().read_to_string());
        let answer: Value = serde_json::from_str(&body.expect("Prometheus answers")).expect("the answer is JSON");
        items(&answer["data"]["result"]).to_vec()
    }

    fn rows(&self) -> Vec<String> {
        let rows = BTreeMap::from_iter(admin::committed_pairs(self.cluster, "till-totals")).into_iter();
        rows.map(|(shop, row)| format!("{} {}", String::from_utf8_lossy(&shop), String::from_utf8_lossy(&row)))
            .collect()
    }
}

fn write_manifest(control_plane: &ControlPlane, cluster: &dyn Servers, manifest: &str, pods: usize) {
    let environment = json!({
        "cluster": { "provider": "external", "bootstrap_servers": cluster.servers() },
        "kubernetes": { "autoscaling": false },
    });
    let manifest = manifest.replace("environments:\n", &format!("environments:\n  prod: {environment}\n"));
    control_plane
        .write("topology.yaml", &manifest.replace("  summed:\n", &format!("  summed:\n    instances: {pods}\n")));
}

/// Defines `topology` for a script. It answers the prompt of `apply`.
fn with_cli(script: &str) -> String {
    let program = binary::path().display().to_string();
    format!("topology() {{ '{program}' \"$@\" $([ $1 != apply ] || echo --yes); }}\n{script}")
}
