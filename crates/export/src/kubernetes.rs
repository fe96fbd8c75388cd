//! Renders Kubernetes resources: a workload for each service, and the infrastructure that they need.
//!
//! * `strimzi`: the Kafka cluster, topics and users.
//! * `connect`: the Kafka Connect workers and the connectors.
//! * `workload`: Deployments and `StatefulSets`.
//! * `scaling`: autoscaling on consumer lag with KEDA.
//! * `registry`: a schema registry, unless the environment has an external one.
//! * `network`: namespaces and network policies.
//! * `console`: the web console.
//! * `pod`, `scheduling`: what all pods have in common, and where they run.
//! * `secrets`: the variables of a container, and the Secrets that they refer to.
//! * `kustomization`: the list of the files.
//! * `upgrade`: the steps from the previous export.

mod strimzi;
mod connect;
mod workload;
mod scaling;
mod registry;
mod network;
mod console;
mod pod;
mod scheduling;
mod secrets;
mod kustomization;
mod upgrade;

use serde_json::{Value as Json, json};
use topology::internal::ir::{Cluster, Environment, Topology};
use topology::yaml::{Document, comment};

use self::connect::KafkaConnect;
pub use self::kustomization::{KUSTOMIZATION, is_generated, is_kustomization};
pub use self::network::{Namespace, Placement};
use self::strimzi::Kafka;
use self::upgrade::Previous;
use crate::connect::Workers;
use crate::deployment::Deployment;
use crate::image::ImagePattern;
use crate::resources::Resources;
use crate::{Console, Credentials, Error, Exported, File, Upgrade, login, name, service, text};

/// The inputs shared by all resources.
struct System<'t> {
    topology: &'t Topology,
    environment: &'t Environment,
    resources: &'t Resources,
    image: Option<&'t ImagePattern>,
    credentials: Credentials,
    console: Option<Console<'t>>,
    placement: Placement<'t>,
    /// The Kafka cluster, if Strimzi manages it.
    kafka: Option<Kafka>,
    /// The Connect cluster, if there are connectors.
    connect: Option<KafkaConnect<'t>>,
}

/// The comment at the top of a file, and its resources.
#[derive(Default)]
struct Content {
    header: String,
    documents: Vec<Document>,
}

const SERVICES: &str = "services.yaml";

type Render<'t> = fn(&System<'t>) -> Result<Content, Error>;

/// Every file that an export can have, in the order in which they are applied.
fn files<'t>() -> [(&'static str, Render<'t>); 10] {
    [
        ("kafka.yaml", |system| Ok(system.kafka_file())),
        ("topics.yaml", |system| Ok(system.topics_file())),
        ("users.yaml", System::users_file),
        ("registry.yaml", System::registry_file),
        ("schemas.yaml", System::schemas_file),
        (SERVICES, System::services_file),
        ("connect.yaml", System::connect_file),
        ("scaling.yaml", System::scaling_file),
        ("network.yaml", |system| Ok(system.network_file())),
        ("console.yaml", System::console_file),
    ]
}

/// The names of all resource files that an export can contain.
pub fn file_names() -> impl Iterator<Item = &'static str> {
    files().into_iter().map(|(name, _)| name)
}

/// Renders the resources of a deployment. A file without resources is omitted.
pub fn export(deployment: Deployment<'_>, placement: Placement<'_>) -> Result<Exported, Error> {
    export_over(deployment, placement, Upgrade::default())
}

/// Like [`export`], but the warnings include the upgrade steps. An export to a directory also gets a kustomization.
pub fn export_over(
    deployment: Deployment<'_>,
    placement: Placement<'_>,
    upgrade: Upgrade<'_>,
) -> Result<Exported, Error> {
    let Deployment { topology, environment, resources, image, credentials, console } = deployment;
    let topology = &*topology.with_environment(Some(environment.name.as_str()));
    text::check(Deployment { topology, ..deployment })?;
    let previous = Previous::read(upgrade, Deployment { topology, ..deployment }, placement.namespace);
    let resources = &previous.keep_partitions(topology, resources);
    let kafka = Kafka::of(topology, environment, placement.namespace)?;
    let mut system =
        System { topology, environment, resources, image, credentials, console, placement, kafka, connect: None };
    system.connect =
        Workers::of(topology, environment).map(|workers| KafkaConnect::of(workers, &system)).transpose()?;
    let rendered = system.render(upgrade)?;
    let mut skipped: Vec<String> = system.skipped_scaling().into_iter().chain(system.skipped_schemas()).collect();
    skipped.extend(system.skipped_settings());
    let mut warnings = login::notes(Deployment { topology, ..deployment });
    warnings.extend(service::missing_settings(topology, environment));
    warnings.extend(login::local_registry_note(topology, environment));
    if let Some(KafkaConnect { workers, .. }) = system.connect {
        skipped.extend(workers.skipped("Strimzi does not manage both the topics and the workers"));
        warnings.extend(workers.warnings((&system.bootstrap_servers(), &system.registry_url())));
        warnings.extend(system.worker_version_warning().filter(|_| workers.are_deployed()));
    }
    match (&system.kafka, &environment.cluster) {
        (Some(kafka), Cluster::External(_)) => {
            skipped.extend(kafka.skipped_cluster().into_iter().chain(kafka.skipped_access(topology)));
            warnings.extend(kafka.principal_note(topology));
        }
        (Some(_), _) => {}
        (None, _) => warnings.extend(console.and_then(|_| crate::console::acl_note(topology))),
    }
    warnings.extend(previous.warnings.iter().cloned());
    warnings.extend(system.upgrade_warnings(&previous, &rendered, upgrade)?);
    let mut files: Vec<File> = rendered.into_iter().map(|(name, content)| content.into_file(name)).collect();
    if let Some(file) = files.iter_mut().min_by_key(|file| file.name != SERVICES) {
        file.text.extend(system.inventory().map(|inventory| inventory.comment()));
        file.text += &crate::upgrade::Flows::of(topology, environment).comment();
        file.text += &crate::upgrade::outboxes::comment(topology);
    }
    if upgrade.output.is_some() && !files.is_empty() {
        files.push(kustomization::file(environment, &files));
    }
    Ok(Exported { files, skipped, warnings })
}

impl Content {
    fn new(header: &str, documents: impl IntoIterator<Item = Document>) -> Self {
        Self { header: header.to_owned(), documents: documents.into_iter().collect() }
    }

    fn into_file(self, name: &str) -> File {
        let header = self.header.lines().map(|line| comment(line) + "\n");
        let text: String = header.chain(self.documents.iter().map(|document| format!("---\n{document}"))).collect();
        File::new(name, text)
    }
}

impl System<'_> {
    /// Renders the non-empty files. The setup commands go into the header of `services.yaml`, or else of the first
    /// file.
    fn render(&self, upgrade: Upgrade<'_>) -> Result<Vec<(&'static str, Content)>, Error> {
        let rendered = files().into_iter().map(|(name, render)| Ok((name, render(self)?)));
        let mut rendered = rendered.collect::<Result<Vec<_>, Error>>()?;
        rendered.retain(|(_, content)| !content.documents.is_empty());
        if let Some((name, content)) = rendered.iter_mut().min_by_key(|(name, _)| *name != SERVICES) {
            content.header += &self.setup()?;
            if *name == SERVICES {
                content.header += &self.pruning(upgrade);
            }
        }
        Ok(rendered)
    }

    /// The comment on pruning workloads without the previous export. Its selector matches no topic, user or volume.
    fn pruning(&self, upgrade: Upgrade<'_>) -> String {
        format!(
            "\n\nAn upgrade can need further steps, which `topology export` prints if it has the previous export. Otherwise, apply \
             this one,\nand then delete the workloads that it no longer has:\n  \
             {} apply {} --prune --prune-allowlist apps/v1/Deployment --prune-allowlist apps/v1/StatefulSet \
             -l 'app.kubernetes.io/part-of={},app.kubernetes.io/component in (producer,consumer,processor,aggregate)'",
            self.kubectl(),
            if upgrade.output.is_some() { "-k <DIRECTORY>" } else { "-f <FILE>" },
            self.part_of(),
        )
    }

    /// `kubectl`, with the `-n` option for the services' namespace if that is set.
    fn kubectl(&self) -> String {
        self.placement.namespace.map_or("kubectl".to_owned(), |own| format!("kubectl -n {}", own.as_str()))
    }

    fn kafka_file(&self) -> Content {
        let header = "The Kafka cluster, for the Strimzi operator (https://strimzi.io).";
        Content::new(header, self.kafka.iter().flat_map(|kafka| kafka.cluster(self.topology)))
    }

    fn topics_file(&self) -> Content {
        let header = "The topics, for the Strimzi Topic Operator. An alternative to `topology apply`, except that it copies no \
             renamed topic\nand checks no change; `topology plan` shows the risks.";
        Content::new(header, self.kafka.iter().flat_map(|kafka| kafka.topics(self.topology, &self.resources.topics)))
    }

    fn users_file(&self) -> Result<Content, Error> {
        let Some(kafka) = &self.kafka else { return Ok(Content::default()) };
        let header = "The users and their ACLs, for the Strimzi User Operator. It stores each password or certificate in a \
             Secret named after the user.";
        let console = self.console.map_or_default(|_| crate::console::acls(self.topology, self.resources));
        Ok(Content::new(header, kafka.users(self.topology, &console)?))
    }

    /// A Deployment with one pod, and the Service for its port `http`.
    fn single_replica(&self, (part, kind): (&str, &str), pod: &Json, port: u16) -> [Document; 2] {
        let (metadata, selector) = (self.metadata(part, kind), self.selector(part));
        let mut template = json!({ "metadata": { "labels": self.labels(part, kind) }, "spec": pod });
        if pod["containers"][0]["name"] == "console" {
            template["metadata"]["annotations"] = pod::scrape_annotations(Some(port));
        }
        let spec = json!({ "replicas": 1, "selector": { "matchLabels": selector }, "template": template });
        let address =
            json!({ "selector": selector, "ports": [{ "name": "http", "port": port, "targetPort": "http" }] });
        [
            Document::new(json!({ "apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec })),
            Document::new(json!({ "apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": address })),
        ]
    }

    /// The resource name of a service or another component.
    fn name(&self, part: &str) -> String {
        name::workload(&format!("{}-{part}", name::system(self.topology)))
    }

    /// The label `app.kubernetes.io/part-of`.
    fn part_of(&self) -> String {
        name::label(&name::system(self.topology))
    }

    /// The name, namespace and labels of a resource.
    fn metadata(&self, part: &str, kind: &str) -> Json {
        let mut metadata = json!({ "name": self.name(part) });
        if let Some(namespace) = self.placement.namespace {
            metadata["namespace"] = namespace.as_str().into();
        }
        metadata["labels"] = self.labels(part, kind);
        metadata
    }

    fn labels(&self, part: &str, kind: &str) -> Json {
        let mut labels = self.selector(part);
        labels["app.kubernetes.io/component"] = kind.into();
        labels
    }

    /// The labels that select the pods of one component.
    fn selector(&self, part: &str) -> Json {
        json!({
            "app.kubernetes.io/name": name::label(part),
            "app.kubernetes.io/part-of": self.part_of(),
        })
    }

    /// `host:port` of the brokers.
    fn bootstrap_servers(&self) -> String {
        match (&self.environment.cluster, &self.kafka) {
            (Cluster::External(cluster), _) => cluster.bootstrap_servers.value.join(","),
            (_, Some(kafka)) => kafka.bootstrap_servers(),
            (_, None) => String::new(),
        }
    }
}
