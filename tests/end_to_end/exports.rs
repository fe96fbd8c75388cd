//! Starts the shop from each deployment export. An embedded cluster and the built-in registry replace the images of Kafka
//! and of Confluent's registry.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use rdkafka::ClientConfig;
use rdkafka::admin::{NewTopic, TopicReplication};
use serde_json::Value;
use tempfile::TempDir;
use topology_tests::admin::create_topics;
use topology_tests::deployed::{Process, Specification, items, text};
use topology_tests::registry::Registry;
use topology_tests::{binary, poll};

use crate::scenario::Scenario;

const PROGRAMS: [&str; 6] = ["checkout", "revenue", "report", "billing", "board", "console"];
/// The value of every secret.
const TOKEN: &str = "0123456789abcdef0123456789abcdef";

/// An empty cluster and registry.
struct Infrastructure {
    registry: Registry,
    cluster: broker::Cluster,
    shop: PathBuf,
    /// The working directory of the console's image.
    project: TempDir,
}

pub(crate) fn the_shop_starts_from_its_kubernetes_export(scenario: &mut Scenario) {
    let infrastructure = Infrastructure::start(scenario);
    let exported = scenario.run(&["export", "kubernetes", "--namespace", "shop", "--console"]).expect_code(0).stdout;
    let all: Vec<Value> = exported.split("\n---\n").skip(1).map(yaml).collect();
    for topic in all.iter().filter(|resource| resource["kind"] == "KafkaTopic") {
        let (spec, plain) = (&topic["spec"], |value: &Value| value.to_string().replace('"', ""));
        let name = spec.get("topicName").unwrap_or(&topic["metadata"]["name"]);
        let config =
            spec["config"].as_object().into_iter().flatten().map(|(key, value)| format!("{key}={}", plain(value)));
        infrastructure
            .create_topic([name, &spec["partitions"], &spec["replicas"]].map(plain).into_iter().chain(config));
    }
    let container = |name: &str| {
        let mut workloads = all.iter().filter(|resource| resource["spec"]["template"].is_object());
        let workload = workloads.find(|resource| resource["metadata"]["labels"]["app.kubernetes.io/name"] == name);
        Specification::of_workload(workload.expect("the service is exported"), &all, &|secret, key| {
            assert!(exported.contains(&format!("create secret generic {secret} --from-literal={key}=")), "{secret}");
            TOKEN.to_owned()
        })
    };
    let hosts = ["shop-kafka-bootstrap:9092", "shop-registry:8081"];
    // Kubernetes starts pods in any order, so the services must wait for their schemas.
    let processes = infrastructure.run_all(|name| (name.to_owned(), container(name)), hosts);
    infrastructure.register(&container("schemas"), hosts);
    infrastructure.assert_orders_flow(&processes);
}

pub(crate) fn the_shop_starts_from_its_compose_export(scenario: &mut Scenario) {
    let infrastructure = Infrastructure::start(scenario);
    let file = yaml(&scenario.run(&["export", "compose", "--console"]).expect_code(0).stdout);
    let config = |name: &str| text(&file["configs"][name]["content"]).replace("$$", "$");
    for line in config("topics").lines().filter_map(|line| line.strip_prefix("create ")) {
        infrastructure.create_topic(line.split(' ').step_by(2).map(str::to_owned));
    }
    let container = |name: &str| {
        let (service, mut container) = (&file["services"][name], Specification::default());
        container
            .arguments
            .extend(items(&service["command"]).iter().map(text).filter(|word| *word != "sh").map(str::to_owned));
        for (name, value) in service["environment"].as_object().expect("the service has variables") {
            let value = if text(value).starts_with("${") { TOKEN } else { text(value) };
            container.variables.insert(name.clone(), value.to_owned());
        }
        for (_, target) in items(&service["volumes"]).iter().filter_map(|volume| text(volume).split_once(':')) {
            container.directories.insert(target.to_owned(), Vec::new());
        }
        for mount in items(&service["configs"]) {
            let (directory, name) = text(&mount["target"]).rsplit_once('/').expect("the path is absolute");
            container
                .directories
                .entry(directory.to_owned())
                .or_default()
                .push((name.to_owned(), config(text(&mount["source"]))));
        }
        container
    };
    let hosts = ["kafka-1:9092,kafka-2:9092,kafka-3:9092", "registry:8081"];
    infrastructure.register(&container("schemas"), hosts);
    infrastructure.assert_orders_flow(&infrastructure.run_all(|name| (name.to_owned(), container(name)), hosts));
}

pub(crate) fn the_shop_starts_from_its_systemd_export(scenario: &mut Scenario) {
    let infrastructure = Infrastructure::start(scenario);
    let exported = scenario.run(&["export", "systemd", "--console"]).expect_code(0).stdout;
    infrastructure.topology(&["apply", "--yes"]);
    let unit = |name: &str| {
        let unit =
            exported.split("# /etc/systemd/system/").find(|unit| unit.starts_with(&format!("shop-{name}.service")));
        let values = |key: &'static str| {
            unit.expect("the service is exported").lines().filter_map(move |line| line.strip_prefix(key))
        };
        let mut arguments = values("ExecStart=/usr/local/lib/shop/").flat_map(|line| line.split(' '));
        let program = arguments.next().expect("the unit has a command");
        let secrets = values("# This file must define ").flat_map(|line| line.split(", "));
        let secrets = secrets.filter(|name| name.starts_with("TOPOLOGY_")).map(|name| (name, TOKEN));
        let variables = values("Environment=").filter_map(|line| line.split_once('=')).chain(secrets);
        let unit = Specification {
            arguments: arguments.map(str::to_owned).collect(),
            variables: variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            directories: values("StateDirectory=").map(|path| (format!("/var/lib/{path}"), Vec::new())).collect(),
        };
        (program.to_owned(), unit)
    };
    infrastructure.assert_orders_flow(&infrastructure.run_all(unit, ["localhost:9092", "localhost:8081"]));
}

fn yaml(text: &str) -> Value {
    serde_yaml::from_str(text).expect("the export is YAML")
}

impl Infrastructure {
    fn start(scenario: &mut Scenario) -> Self {
        // This builds the services, unless an earlier test has.
        scenario.up();
        let (shop, project) = (scenario.shop(), tempfile::tempdir().expect("a temporary directory can be created"));
        let dockerfile = scenario.run(&["export", "dockerfile", "--console"]).expect_code(0).stdout;
        let copy = dockerfile.split_once("cd /context && ").and_then(|(_, rest)| rest.split_once("/project\n"));
        let script = format!("{} \"$0\"", copy.expect("the Dockerfile copies the project").0);
        let copied = Command::new("sh").args(["-c", &script]).arg(project.path()).current_dir(&shop).status();
        assert!(copied.is_ok_and(|status| status.success()), "{script}");
        let cluster = broker::Cluster::builder().brokers(3).config("auto.create.topics.enable", "false");
        let cluster = cluster.start().expect("a cluster starts");
        let registry = Registry::spawn(&cluster.bootstrap_servers(), &[]);
        registry.wait_for("/health/ready", 90);
        Self { registry, cluster, shop, project }
    }

    /// Creates a topic from its name, partition count and replication factor, followed by `key=value` configs.
    fn create_topic(&self, fields: impl Iterator<Item = String>) {
        let fields: Vec<String> = fields.collect();
        let [partitions, replicas] = [1, 2].map(|index| fields[index].parse().expect("the value is a number"));
        let mut topic = NewTopic::new(&fields[0], partitions, TopicReplication::Fixed(replicas));
        topic.config.extend(fields[3..].iter().filter_map(|pair| pair.split_once('=')));
        create_topics(ClientConfig::new().set("bootstrap.servers", self.cluster.bootstrap_servers()), &[topic]);
    }

    fn run(&self, name: &str, specification: &Specification, [brokers, registry]: [&str; 2]) -> Process {
        let program = match name {
            "sh" => PathBuf::from(name),
            "console" => binary::path(),
            _ => Path::new(&binary::target()).join("debug").join(name),
        };
        let hosts = [(brokers, &*self.cluster.bootstrap_servers()), (registry, &*self.registry.address.to_string())];
        specification.start(&program, self.project.path(), &hosts)
    }

    /// Starts every program. The console starts last, because its configuration needs the actual addresses of the
    /// services.
    fn run_all(
        &self,
        exported: impl Fn(&str) -> (String, Specification),
        hosts: [&str; 2],
    ) -> BTreeMap<&'static str, Process> {
        let mut processes: BTreeMap<&str, Process> = BTreeMap::new();
        for name in PROGRAMS {
            let (program, mut specification) = exported(name);
            if let Some(addresses) = specification.variables.get_mut("TOPOLOGY_CONSOLE_SERVICES") {
                let services = addresses.split(',').filter_map(|entry| Some(entry.split_once('=')?.0));
                let local = services.map(|service| format!("{service}=http://{}", processes[service].address()));
                *addresses = local.collect::<Vec<_>>().join(",");
            }
            processes.insert(name, self.run(if name == "console" { name } else { &program }, &specification, hosts));
        }
        processes
    }

    fn register(&self, job: &Specification, hosts: [&str; 2]) {
        let mut job = self.run("sh", job, hosts);
        assert!(job.succeeds(), "{}", job.log());
    }

    fn topology(&self, arguments: &[&str]) -> String {
        let servers = self.cluster.bootstrap_servers();
        let arguments = [arguments, &["--bootstrap-servers", &servers, "--registry-url", &self.registry.url]].concat();
        binary::run(&self.shop, &arguments).expect_code(0).stdout
    }

    fn assert_orders_flow(&self, processes: &BTreeMap<&str, Process>) {
        for (_, service) in processes.iter().filter(|(name, _)| **name != "console") {
            service.wait_for("/ready", "", |_| true);
            service.wait_for("/health", "", |_| true);
        }
        poll::until("an order is invoiced", 60, || {
            let log = processes["billing"].log();
            if log.contains("invoice to") { Ok(()) } else { Err(log) }
        });
        processes["report"].wait_for("/state/counts", TOKEN, |rows| rows.contains("\"key\""));
        let console = &processes["console"];
        console.wait_for("/api/topics/payments/records?from=earliest", TOKEN, |records| records.contains("order_id"));
        console.wait_for("/api/services/report?stage=counts", TOKEN, |report| {
            report.contains("\"rows\":[{") && report.contains("\"ready\":true")
        });
        assert!(matches!(console.get("/api/system", "wrong"), Err(ureq::Error::StatusCode(401))));
        // The export has created everything that `apply` would.
        let plan = self.topology(&["plan"]);
        assert!(!plan.lines().any(|line| line.trim_start().starts_with(['+', '~'])), "{plan}");
        assert!(!fs::exists(self.project.path().join(".topology")).unwrap_or(true), "the console writes to its image");
    }
}
