//! Renders the containers of the services and the console.

use codegen::internal::crates::ServiceCrates;
use serde_json::{Value as Json, json};
use topology::internal::ir::{Service, Workload};

use super::{System, literal};
use crate::console::{self, Console};
use crate::image::{image, named};
use crate::internal::dockerfile;
use crate::login::Client;
use crate::service;

impl System<'_> {
    pub(super) fn service(&mut self, service: &Service, crates: Option<&ServiceCrates>) {
        let mut container = json!({ "image": image(self.image, self.topology, service) });
        if let Some(crates) = crates {
            container["build"] = json!({
                "context": self.build.context,
                "dockerfile": literal(&self.build.project.join("Dockerfile").to_string_lossy()),
                "args": { "SERVICE": crates.binary },
            });
        } else if let Some(language) = service.language() {
            let dockerfile = dockerfile::name(language);
            container["build"] =
                json!({ "context": ".", "dockerfile": dockerfile, "args": { "SERVICE": service.name } });
        }
        if service::has_sqlite(service) {
            container["working_dir"] = service::STATE.into();
        }
        self.connect(&mut container, &Client::of(self.topology, service));
        let is_replicated = service.instances.get() > 1;
        if !service.workload.ports.is_empty() {
            // Replicas cannot share a port of the host.
            let publish = |port| if is_replicated { format!("127.0.0.1::{port}") } else { self.publish(port) };
            container["ports"] =
                service.workload.ports.values().map(|port| u32::from(port.value.number)).map(publish).collect();
        }
        if is_replicated {
            container["deploy"]["replicas"] = service.instances.get().into();
        }
        add_resources(&mut container, &service.workload);
        container["stop_grace_period"] = "1m".into();
        // A producer may finish and exit successfully.
        container["restart"] = if service.reading().is_none() { "on-failure" } else { "unless-stopped" }.into();
        self.services.insert(service.name.to_string(), container);
    }

    pub(super) fn console(&mut self, options: Console<'_>) {
        let client = console::client(self.topology);
        let mut container = json!({
            "image": named(self.image, self.topology, &client.name),
            "command": options.arguments(self.environment, "0.0.0.0").iter().map(|word| literal(word)).collect::<Json>(),
            "ports": [self.publish(console::PORT.into())],
            "restart": "unless-stopped",
        });
        self.connect(&mut container, &client);
        self.services.insert(client.name, container);
    }

    /// Adds the variables, the dependencies and the volumes of a client.
    pub(super) fn connect(&mut self, container: &mut Json, client: &Client<'_>) {
        container["environment"] = self.environment_of(client);
        let mut waits = self.after_kafka();
        let schemas = self.other("schemas");
        if self.services.contains_key(&schemas) {
            waits[schemas] = json!({ "condition": "service_completed_successfully" });
        }
        if waits.as_object().is_some_and(|waits| !waits.is_empty()) {
            container["depends_on"] = waits;
        }
        let mut volumes = self.mounts(client);
        if client.service.is_some_and(service::has_volume) {
            volumes.insert(0, json!(format!("{}:{}", client.name, service::STATE)));
            self.volumes.insert(client.name.clone(), json!({}));
        }
        if !volumes.is_empty() {
            container["volumes"] = volumes.into();
        }
    }
}

/// Adds the declared CPU and memory. Docker reserves CPU only in a swarm, so a request becomes 1024 shares per core.
pub(super) fn add_resources(container: &mut Json, workload: &Workload) {
    let [cpu, cpu_limit] = workload.cpu.amounts();
    if let Some(cpu) = cpu {
        container["cpu_shares"] = (cpu.0.saturating_mul(1024) / 1000).clamp(2, 262_144).into();
    }
    if let Some(cpu) = cpu_limit {
        container["deploy"]["resources"]["limits"]["cpus"] = format!("{}.{:03}", cpu.0 / 1000, cpu.0 % 1000).into();
    }
    for (section, memory) in ["reservations", "limits"].into_iter().zip(workload.memory.amounts()) {
        if let Some(bytes) = memory {
            container["deploy"]["resources"][section]["memory"] = format!("{}b", bytes.0).into();
        }
    }
}
