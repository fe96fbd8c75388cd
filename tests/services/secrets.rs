//! A marker in every place that takes a secret appears in no output, no file, no route and no log.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use broker::{Cluster, Listener, Protocol};
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};
use topology_tests::{poll, ports, project};

use crate::process::Service;
use crate::refusing_server::RefusingServer;
use crate::{admin, outbox};

const MARKER: &str = "s3cret-marker";
/// `ada:` and the marker in Base64.
const BASIC: &str = "YWRhOnMzY3JldC1tYXJrZXI=";

const MANIFEST: &str = r#"topology: shop
version: 1
defaults: { topics: { replication_factor: 1, partitions: 1 } }
schemas: { order: order.avsc }
topics: { sales: { key: string, value: order } }
producers:
  web: { topics: [sales], command: [sh, -c, 'test "$TOPOLOGY_SCHEMA_REGISTRY_PASSWORD" && exec sleep 600'] }
consumers:
  log:
    topics: [sales]
    command: [sleep, "600"]
    settings: { salt: { type: secret }, database: none, jdbc: none, cache: "redis://:MARKER@cache" }
environments:
  written:
    cluster: &cluster
      provider: external
      bootstrap_servers: BROKERS
      security: { protocol: sasl_plaintext, mechanism: plain, username: ada, password: MARKER }
    registry: { url: "http://ada:MARKER@REGISTRY", headers: { X-Api-Key: MARKER } }
    services: &services { log: { settings: { salt: MARKER, database: "postgres://ada:MARKER@db/shop", jdbc: "jdbc:postgresql://db/shop?password=MARKER" } } }
  variables:
    cluster: *cluster
    registry: { url: "${REFUSING_URL}", headers: { X-Api-Key: "${SECRET}" } }
    services: { log: { settings: { salt: "${SECRET}" } } }
  proxied:
    cluster: *cluster
    registry: { url: "http://registry.invalid", username: ada, password: MARKER, headers: { X-Api-Key: "${SECRET}" } }
  oidc:
    cluster: *cluster
    registry:
      url: http://REGISTRY
      token: { endpoint: "http://ada:MARKER@REFUSING/token", client_id: ada, client_secret: MARKER }
  local:
    cluster: { provider: embedded, brokers: 1, ephemeral: true }
    registry: { url: "${REGISTRY_URL}" }
    services: *services
"#;

/// For every environment.
const RESOLVING: &str = "lint --emit resolved; doctor; plan --output plan.json; graph; env log; env log --format java; \
    env log --format json; env log --format dotenv; export kubernetes --console; export compose; export systemd; export asyncapi";
/// For the environments whose registry responds.
const CONNECTING: &str = "plan --format json; plan --format markdown; apply --yes; drift; runs --format json; undo none; \
    release sales --yes; adopt sales --yes; access why log; topic produce sales --key a {\"id\":1}; \
    topic tail sales --from earliest --until-end; offsets show log; dlq list log; replay log --from earliest; \
    schema check; processors describe log; query log; aggregates verify log; history log a";
const OTHERS: &str = "lint --format json; lint --format sarif; lint --format github; lint --fix; generate; build; test; cost; \
    graph --format html; export grafana monitoring; export dockerfile; explain cluster::written-password; manifest-schema; \
    completions bash; man; help plan; new other; lsp; cluster status; destroy --yes";
const RUNNING: &str =
    "up --detach --wait; status; status --format json; plan; logs; stop log; start log; restart log; scale log=1; down";
const PAGES: &str = "/ /acls /brokers /cost /dead-letters /drift /graph /groups /metrics /schemas /schemas/sales-value /services \
    /services/log /processors /topics /topics/sales /topics/sales/produce /search?q=a /api/acls /api/brokers /api/cost \
    /api/dead-letters /api/plan /api/drift /api/graph /api/groups /api/system /api/schemas /api/services /api/services/log";

/// A project, and a shell with secrets in its variables.
struct Shell {
    folder: TempDir,
    variables: Vec<(&'static str, String)>,
    commands: BTreeSet<String>,
}

impl Shell {
    fn variables(&self) -> Vec<(&str, &str)> {
        self.variables.iter().map(|(name, value)| (*name, value.as_str())).collect()
    }

    fn run(&mut self, line: &str) -> Outcome {
        let words: Vec<&str> = line.split_whitespace().collect();
        self.commands.insert(words[0].to_owned());
        let outcome = binary::run_with(self.folder.path(), &words, &self.variables());
        assert!(!outcome.stderr.contains("try '--help'"), "`{line}`: {}", outcome.stderr);
        assert_clean(line, &outcome.transcript());
        // Some commands remove what others have written.
        if ["plan", "status", "destroy"].contains(&words[0]) {
            assert_files_clean(self.folder.path());
        }
        outcome
    }

    fn run_all(&mut self, lines: &str, environment: &str) -> Vec<Outcome> {
        let option = |line: &str| if line.contains("help") { String::new() } else { format!("--env {environment}") };
        lines.split(';').map(|line| self.run(&format!("{line} {}", option(line)))).collect()
    }

    fn start(&mut self, line: &str) -> Service {
        let words: Vec<&str> = line.split(' ').collect();
        self.commands.insert(words[0].to_owned());
        let mut command = binary::command();
        Service::start_command(command.args(&words).current_dir(self.folder.path()), &String::new(), &self.variables())
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        binary::run(self.folder.path(), &["down"]);
    }
}

pub(crate) fn a_marker_appears_nowhere() {
    let [open, secured] = [Protocol::Plaintext, Protocol::SaslPlaintext].map(Listener::new);
    let builder = Cluster::builder().brokers(1).listener(open).listener(secured).user("ada", MARKER);
    let cluster = builder.start().expect("a cluster starts");
    commands_print_no_secret(&cluster);
    services_print_no_secret(&cluster);
}

fn commands_print_no_secret(cluster: &Cluster) {
    let (refusing, registry) = (RefusingServer::start(401), ports::free_address().to_string());
    let manifest =
        MANIFEST.replace("MARKER", MARKER).replace("BROKERS", &cluster.bootstrap_servers_of("SASL_PLAINTEXT"));
    let manifest =
        manifest.replace("REGISTRY\"", &format!("{registry}\"")).replace("REGISTRY\n", &format!("{registry}\n"));
    let manifest = manifest.replace("REFUSING/", &format!("{}/", refusing.address));
    let variables = vec![
        ("SECRET", MARKER.to_owned()),
        ("REGISTRY_URL", with_login(&registry)),
        ("REFUSING_URL", with_login(&refusing.address)),
        ("http_proxy", with_login(&refusing.address)),
        ("no_proxy", "none.invalid".to_owned()),
        ("TOPOLOGY_LOG", "trace".to_owned()),
        ("TOPOLOGY_ANY_PORT", "1".to_owned()),
    ];
    let mut shell = Shell { folder: project::manifest(&manifest), variables, commands: BTreeSet::new() };
    let schema = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}"#;
    fs::write(shell.folder.path().join("order.avsc"), schema).expect("the directory is writable");
    let server =
        shell.start(&format!("registry serve --bootstrap-servers {} --listen {registry}", cluster.bootstrap_servers()));
    poll::until("the registry is ready", 60, || get(&registry, "/health/ready").map_err(|_| server.said()));

    let findings = shell.run("lint").expect_code(0).stderr;
    assert!(findings.contains("the secret of setting `salt`"), "{findings}");
    assert!(findings.contains("the default of setting `cache`"), "{findings}");
    for outcome in shell.run_all(RESOLVING, "written") {
        outcome.expect_code(0);
    }
    shell.run_all(RESOLVING, "variables");
    refusing.wait_for(&["GET /", &format!("authorization: Basic {BASIC}"), &format!("x-api-key: {MARKER}")]);
    shell.run_all(RESOLVING, "proxied");
    refusing.wait_for(&["CONNECT registry.invalid:80", &format!("Proxy-Authorization: Basic {BASIC}")]);
    shell.run_all(RESOLVING, "oidc");
    refusing.wait_for(&["POST /token"]);
    shell.run_all(CONNECTING, "variables");
    shell.run_all(CONNECTING, "written");
    assert!(shell.run("runs").stdout.contains("shop"), "the plan was applied");

    let address = ports::free_address();
    let console = shell.start(&format!("console --port {}", address.port()));
    poll::until("the console has read the registry", 60, || {
        get(&address.to_string(), "/schemas").ok().filter(|page| page.contains(&registry)).ok_or_else(|| console.said())
    });
    for page in PAGES.split_whitespace() {
        assert_clean(page, &get(&address.to_string(), page).unwrap_or_else(|error| error));
    }
    assert_clean("the console's log", &console.said());
    drop(console);
    for outcome in shell.run_all(RUNNING, "local") {
        outcome.expect_code(0);
    }

    for url in [with_login(&registry), with_login(&refusing.address)] {
        shell.variables.push(("TOPOLOGY_SCHEMA_REGISTRY_URL", url));
        shell.run_all("plan --help; plan; schema check; registry export backup; registry export --help", "variables");
    }
    shell.variables.truncate(shell.variables.len() - 2);
    shell.run(&format!(
        "import imported --bootstrap-servers {} --registry-url {}",
        cluster.bootstrap_servers(),
        with_login(&registry)
    ));
    shell.run_all(OTHERS, "written");
    assert_clean("the registry's log", &server.said());
    for (old, new) in [
        ("password:", "pasword:"),
        ("    registry: { url", "    registry: ] url"),
        ("{ type: secret }", "{ type: secrt }"),
    ] {
        fs::write(shell.folder.path().join("topology.yaml"), manifest.replacen(old, new, 1)).expect("it is writable");
        shell.run("lint").expect_code(1);
    }

    let help = shell.run("help").stdout;
    let listed = help.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let missing: Vec<&str> =
        listed.filter(|name| name.starts_with(char::is_alphabetic) && !shell.commands.contains(*name)).collect();
    assert!(missing.is_empty(), "this test does not run {missing:?}");
}

fn services_print_no_secret(cluster: &Cluster) {
    let server = RefusingServer::start(503);
    let (url, database) = (with_login(&server.address), with_login(&server.address).replace("http", "postgres"));
    let database = format!("{database}/shop?sslpassword={MARKER}");
    let variables = [
        ("TOPOLOGY_LOG", "trace"),
        ("TOPOLOGY_SECURITY_PROTOCOL", "sasl_plaintext"),
        ("TOPOLOGY_SASL_MECHANISM", "PLAIN"),
        ("TOPOLOGY_SASL_USERNAME", "ada"),
        ("TOPOLOGY_SASL_PASSWORD", MARKER),
        ("TOPOLOGY_KAFKA_SSL_KEY_PASSWORD", MARKER),
        ("TOPOLOGY_KAFKA_DEBUG", "conf,security"),
        ("TOPOLOGY_SCHEMA_REGISTRY_URL", &url),
        ("TOPOLOGY_SCHEMA_REGISTRY_HEADERS", &format!("X-Api-Key={MARKER}")),
        ("TOPOLOGY_HTTP_TOKEN", &MARKER.repeat(3)),
        ("OTEL_EXPORTER_OTLP_ENDPOINT", &url),
        ("OTEL_EXPORTER_OTLP_HEADERS", &format!("api-key={MARKER}")),
        ("OTEL_BSP_SCHEDULE_DELAY", "50"),
        (outbox::DATABASE, &database),
    ];
    admin::create(cluster, "orders", 1, &[]);
    admin::write(cluster, "orders", 0, &["traced"]);
    for (role, request) in [("till", Some("/subjects/")), ("reader", Some("POST /v1/traces")), ("bank", None)] {
        let service = Service::start(role, &cluster.bootstrap_servers_of("SASL_PLAINTEXT"), &variables);
        match request {
            Some(request) => server.wait_for(&[request, &format!("authorization: Basic {BASIC}")]),
            None => drop(service.ready_until("the database is missed", |ready| ready.to_string().contains("outbox"))),
        }
        match role {
            "till" => {
                drop(service.ready_until("the registry is missed", |ready| ready.to_string().contains("answered 503")));
            }
            "reader" => service.wait_for("cannot export spans", 1),
            _ => {}
        }
        for route in ["/health", "/ready", "/metrics", "/state", "/commands"] {
            assert_clean(route, &service.get(route).expect("the service responds"));
        }
        assert_clean(role, &service.kill());
    }
}

fn with_login(address: &str) -> String {
    format!("http://ada:{MARKER}@{address}")
}

fn get(address: &str, path: &str) -> Result<String, String> {
    let response = ureq::get(format!("http://{address}{path}")).config().proxy(None).build().call();
    response.and_then(|mut response| response.body_mut().read_to_string()).map_err(|error| error.to_string())
}

#[track_caller]
fn assert_clean(what: &str, text: &str) {
    // A renderer may wrap a line within the marker.
    let leak = text.lines().find(|line| line.contains("s3cret") || line.contains(&BASIC[..12]));
    assert!(leak.is_none(), "`{what}` has a secret: {}", leak.unwrap_or_default());
}

fn assert_files_clean(directory: &Path) {
    let mut paths = vec![directory.to_owned()];
    while let Some(path) = paths.pop() {
        paths.extend(fs::read_dir(&path).into_iter().flatten().flatten().map(|entry| entry.path()));
        if path.is_file() && path != directory.join("topology.yaml") {
            assert_clean(&path.display().to_string(), &String::from_utf8_lossy(&fs::read(&path).unwrap_or_default()));
        }
    }
}
