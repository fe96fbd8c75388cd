//! Stands in for the scheduler and the kubelet: runs the pods of a namespace as local processes.
//!
//! It restarts a process that exits, reports its readiness, and stops it with SIGTERM. Volumes are directories that
//! outlast their pods. There are no liveness probes, limits or network policies.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use rustix::process::Signal;
use serde_json::{Value, json};

use super::ControlPlane;
use crate::deployed::{Process, Specification, items, text};
use crate::ports;

const SYNC_INTERVAL: Duration = Duration::from_millis(500);
const RESTART_DELAY: Duration = Duration::from_secs(5);

/// What runs in place of an image.
#[derive(Clone, Debug)]
pub struct Image {
    /// The entrypoint.
    pub program: PathBuf,
    /// The working directory, if the entrypoint reads files of the image.
    pub directory: Option<PathBuf>,
}

/// The pods are killed when it is dropped.
#[derive(Debug)]
pub struct Kubelet {
    node: Arc<Mutex<Node>>,
    running: Option<(Sender<()>, JoinHandle<()>)>,
}

#[derive(Debug)]
struct Node {
    /// The URL of the pods, behind `kubectl proxy`.
    url: String,
    _proxy: Process,
    directory: PathBuf,
    secret: String,
    images: BTreeMap<String, Image>,
    /// The pods by their uid.
    pods: BTreeMap<String, Pod>,
    /// The output of the processes that have ended.
    earlier_output: String,
    exits: usize,
}

#[derive(Debug, Default)]
struct Pod {
    name: String,
    process: Option<Process>,
    restarts_at: Option<Instant>,
    is_terminating: bool,
    reported: Option<bool>,
}

impl Kubelet {
    /// Every key of a Secret has the value `secret`. `targets.json` lists the pods for Prometheus.
    pub fn start(control_plane: &ControlPlane, namespace: &str, secret: &str) -> Self {
        let [port] = ports::free();
        let node = Arc::new(Mutex::new(Node {
            url: format!("http://127.0.0.1:{port}/api/v1/namespaces/{namespace}/pods"),
            _proxy: Process::spawn(&mut control_plane.shell(&format!("exec kubectl proxy --port {port}")), port),
            directory: control_plane.directory().to_owned(),
            secret: secret.to_owned(),
            images: BTreeMap::new(),
            pods: BTreeMap::new(),
            earlier_output: String::new(),
            exits: 0,
        }));
        let ((stop, stopped), shared) = (mpsc::channel(), Arc::clone(&node));
        let thread = thread::spawn(move || {
            while stopped.recv_timeout(SYNC_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                // The next round repeats a request that has failed.
                drop(shared.lock().expect("no thread has panicked").sync());
            }
        });
        Self { node, running: Some((stop, thread)) }
    }

    /// Makes an image available under a name.
    pub fn push(&self, name: &str, image: Image) {
        self.node().images.insert(name.to_owned(), image);
    }

    /// The response of each running pod whose name begins with `prefix`; empty if its request fails.
    pub fn get(&self, prefix: &str, path: &str) -> Vec<String> {
        let node = self.node();
        let processes = node.pods.values().filter(|pod| pod.name.starts_with(prefix)).flat_map(|pod| &pod.process);
        processes.map(|process| process.get(path, &node.secret).unwrap_or_default()).collect()
    }

    /// How often a process has exited without being asked to.
    pub fn exits(&self) -> usize {
        self.node().exits
    }

    /// The output of all processes so far.
    pub fn output(&self) -> String {
        let node = self.node();
        let running = node.pods.values().flat_map(|pod| &pod.process).map(Process::log);
        [node.earlier_output.clone()].into_iter().chain(running).collect()
    }

    fn node(&self) -> MutexGuard<'_, Node> {
        self.node.lock().expect("no thread has panicked")
    }
}

impl Drop for Kubelet {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.running.take() {
            drop(stop);
            drop(thread.join());
        }
    }
}

impl Node {
    fn sync(&mut self) -> Result<(), ureq::Error> {
        let list = ureq::get(&self.url).call()?.body_mut().read_to_string()?;
        let list: Value = serde_json::from_str(&list).expect("the server answers with JSON");
        let listed = items(&list["items"]);
        let is_listed = |uid: &String| listed.iter().any(|pod| pod["metadata"]["uid"] == *uid);
        for (_, pod) in self.pods.extract_if(.., |uid, _| !is_listed(uid)) {
            self.earlier_output.extend(pod.process.map(|process| process.log()));
        }
        self.write_targets();
        listed.iter().try_for_each(|resource| {
            let uid = text(&resource["metadata"]["uid"]);
            let mut pod = self.pods.remove(uid).unwrap_or_default();
            let outcome = self.sync_pod(resource, &mut pod);
            self.pods.insert(uid.to_owned(), pod);
            outcome
        })
    }

    fn sync_pod(&mut self, resource: &Value, pod: &mut Pod) -> Result<(), ureq::Error> {
        let metadata = &resource["metadata"];
        text(&metadata["name"]).clone_into(&mut pod.name);
        let url = format!("{}/{}", self.url, pod.name);
        if resource["spec"]["nodeName"].is_null() {
            let binding = json!({ "metadata": { "name": pod.name }, "target": { "name": "local" } });
            return ureq::post(format!("{url}/binding"))
                .content_type("application/json")
                .send(binding.to_string())
                .map(drop);
        }
        if let Some(process) = pod.process.take_if(Process::has_exited) {
            self.earlier_output += &process.log();
            self.exits += usize::from(!pod.is_terminating);
            pod.restarts_at = Some(Instant::now() + RESTART_DELAY);
        }
        match (&pod.process, metadata["deletionTimestamp"].is_null()) {
            (None, false) => return ureq::delete(format!("{url}?gracePeriodSeconds=0")).call().map(drop),
            (Some(process), false) if !pod.is_terminating => {
                process.signal(Signal::TERM);
                pod.is_terminating = true;
            }
            (None, true) if pod.restarts_at.is_none_or(|due| due <= Instant::now()) => {
                pod.process = Some(self.start(resource));
            }
            _ => {}
        }
        // A TCP probe becomes a request for the metrics.
        let path =
            resource["spec"]["containers"][0]["readinessProbe"]["httpGet"]["path"].as_str().unwrap_or("/metrics");
        let is_ready = pod.process.as_ref().is_some_and(|process| process.get(path, &self.secret).is_ok());
        if pod.reported != Some(is_ready) {
            let condition = json!({ "type": "Ready", "status": if is_ready { "True" } else { "False" } });
            let status = json!({ "status": { "phase": "Running", "conditions": [condition] } });
            let request = ureq::patch(format!("{url}/status")).content_type("application/merge-patch+json");
            request.send(status.to_string())?;
            pod.reported = Some(is_ready);
        }
        Ok(())
    }

    fn start(&self, resource: &Value) -> Process {
        let name = text(&resource["metadata"]["name"]);
        let workload = json!({ "metadata": resource["metadata"], "spec": { "template": resource } });
        let mut specification = Specification::of_workload(&workload, &[], &|_, _| self.secret.clone());
        let volume = self.directory.join("volumes").join(name);
        fs::create_dir_all(&volume).expect("the directory is writable");
        // There is no DNS for the console to find the services with.
        specification.variables.remove("TOPOLOGY_CONSOLE_SERVICES");
        for (variable, value) in &mut specification.variables {
            if variable == "TOPOLOGY_INSTANCE" {
                name.clone_into(value);
            } else if specification.directories.contains_key(value) {
                ".".clone_into(value);
            }
        }
        let image = &self.images[text(&resource["spec"]["containers"][0]["image"])];
        specification.start(&image.program, image.directory.as_ref().unwrap_or(&volume), &[])
    }

    fn write_targets(&self) {
        let target = |pod: &Pod| {
            Some(json!({ "targets": [pod.process.as_ref()?.address()], "labels": { "instance": pod.name } }))
        };
        let targets = self.pods.values().filter_map(target).collect::<Value>().to_string();
        let (file, staged) = (self.directory.join("targets.json"), self.directory.join("targets.new"));
        if fs::read_to_string(&file).is_ok_and(|written| written == targets) {
            return;
        }
        fs::write(&staged, targets).and_then(|()| fs::rename(&staged, &file)).expect("the directory is writable");
    }
}
