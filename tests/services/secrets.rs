//! Puts a marker in every secret setting, and asserts that it appears in no output, file, HTTP response or log.

mod interfaces;

use std::fs;
use std::path::Path;
use std::time::Duration;

use broker::{Cluster, Listener, Protocol};
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};
use topology_tests::{poll, ports, project};

use crate::process::Service;
use crate::refusing_server::{MARKER, RefusingServer};
use crate::{accounts, admin, outbox};

/// `ada:` and the marker in Base64.
const BASIC: &str = "YWRhOnMzY3JldC1tYXJrZXI=";

const MANIFEST: &str = r#"topology: shop
version: 1
package: { version: 1.0.0, python: {} }
defaults: { topics: { replication_factor: 1, partitions: 1 } }
schemas: { order: order.avsc }
topics: { sales: { key: string, value: order, traffic: { rate: 1/s, size: 100B } } }
producers:
  web: { topics: [sales], command: [sh, -c, 'test "$TOPOLOGY_SCHEMA_REGISTRY_PASSWORD" && exec sleep 600', "postgres://ada:MARKER@db"] }
consumers:
  log:
    topics: [sales]
    command: [sleep, "600"]
    settings: { salt: { type: secret }, database: none, jdbc: none, cache: "redis://:MARKER@cache" }
connectors:
  copy: { class: Copy, reads: [sales], environments: [workers], config: { value.converter: ByteArray, db.secret: "${SECRET}" } }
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
    registry: { url: "${REFUSING_URL}", headers: { X-Api-Key: "${SECRET}", X-Token: "${SHORT}" } }
    services: { log: { settings: { salt: "${SECRET}" } } }
  proxied:
    cluster: *cluster
    registry: { url: "http://registry.invalid", username: ada, password: MARKER, headers: { X-Api-Key: "MARKER${SECRET}" } }
  oidc:
    cluster: *cluster
    registry:
      url: http://REFUSING/?api_key=MARKER
      token: { endpoint: "http://ada:MARKER@REFUSING/token?client_secret=MARKER", client_id: ada, client_secret: MARKER }
  command:
    cluster: *cluster
    registry: { url: "http://REFUSING/", headers: { X-Upstream: "http://ada:MARKER@up", X-Other: "${REFUSING_URL}" }, token: { command: ["false", "http://ada:MARKER@idp"] } }
  workers:
    cluster: *cluster
    registry: { url: "http://ada:MARKER@REGISTRY" }
    connect: { url: "http://ada:MARKER@REFUSING/", headers: { X-Connect-Key: MARKER } }
    services: *services
  local:
    cluster: { provider: embedded, brokers: 1, ephemeral: true }
    registry: { url: "${REGISTRY_URL}" }
    services: *services
"#;

/// The commands that run in every environment.
const RESOLVING: &str = "lint --emit resolved; doctor; plan --output plan.json; graph; env log; env log --format java; \
    env log --format json; env log --format dotenv; export kubernetes --console; export compose; export systemd; export asyncapi";
/// The commands that run in the environments whose registry responds.
const CONNECTING: &str = "plan --format json; plan --format markdown; apply --yes; drift; runs --format json; runs show none; \
    undo none; release sales --yes; adopt sales --yes; access why log; access who-can read sales; \
    topic list; topic describe sales; \
    topic produce sales --key a {\"id\":1}; topic tail sales --from earliest --until-end; topic elect --dry-run; \
    topic reassign --dry-run; topic reassignments; offsets reset log --to earliest; offsets show log; offsets skip log sales:0:0 --dry-run; \
    offsets export log --file offsets.json; offsets import --file offsets.json --dry-run; dlq list log; dlq show log; \
    dlq replay log --dry-run; dlq purge log --yes; replay log --from earliest; \
    schema check order.avsc --against registry --subject sales-value";
/// These commands fail early, because running them in full would require compiling a processor.
const PROCESSING: &str = "processors describe log; processors reset log; processors repartition log; migrate log; processors query log; \
    aggregates send log a {}; aggregates verify log; aggregates rebuild log; aggregates history log a; processors adopt log --to latest";
const CONNECTORS: &str = "connectors status; connectors schemas; connectors offsets copy; connectors pause copy; connectors resume copy; \
    connectors restart copy; connectors snapshot copy; connectors stop copy; connectors set-offsets copy --yes; \
    connectors reset copy --yes";
const OTHERS: &str = "lint --format json; lint --format sarif; lint --format github; lint --fix; generate; build; test; package; cost; \
    graph --format html; export grafana monitoring; export dockerfile; explain cluster::written-password; manifest-schema; \
    schema diff order.avsc order.avsc; schema fmt order.avsc --check; schema canonical order.avsc; schema fingerprint order.avsc; \
    schema pull; schema draft; schema explain; registry user ada; completions bash; man; help plan; new other; lsp; destroy --yes; upgrade";
const RUNNING: &str =
    "up --detach --wait; status; status --format json; plan; logs; stop log; start log; restart log; scale log=1; down";
const FAULTS: &str = "move-leader sales 0; forget-coordinator group a; delay 1ms; fail NOT_CONTROLLER; disconnect; lose-answer; \
    list; clear; fill-disk; free-disk; jump-clock 1s; clean; freeze 1; thaw 1; isolate 1; rejoin 1; stop 1; start 1";
/// The console pages that need a query string to show their content.
const QUERIES: [&str; 4] =
    ["/search?q=a", "/follow?key=a", "/actions/move?name=shop-log&to=earliest", "/actions/restart?name=log"];

/// A project, and a shell with secrets in its environment variables.
struct Shell {
    folder: TempDir,
    variables: Vec<(&'static str, String)>,
    /// The command lines that have run, each with a trailing space.
    lines: Vec<String>,
}

impl Shell {
    fn variables(&self) -> Vec<(&str, &str)> {
        self.variables.iter().map(|(name, value)| (*name, value.as_str())).collect()
    }

    fn run(&mut self, line: &str) -> Outcome {
        let arguments: Vec<&str> = line.split_whitespace().collect();
        self.lines.push(arguments.join(" ") + " ");
        let outcome = binary::run_with(self.folder.path(), &arguments, &self.variables());
        assert!(!outcome.stderr.contains("try '--help'"), "`{line}`: {}", outcome.stderr);
        assert_clean(line, &outcome.transcript());
        // Check the files now, because some commands remove files that others have written.
        if ["plan", "status", "destroy"].contains(&arguments[0]) {
            assert_files_clean(self.folder.path());
        }
        outcome
    }

    fn run_all(&mut self, lines: &str, environment: &str) -> Vec<Outcome> {
        let option = |line: &str| if line.contains("help") { String::new() } else { format!("--env {environment}") };
        lines.split(';').map(|line| self.run(&format!("{line} {}", option(line)))).collect()
    }

    fn start(&mut self, line: &str) -> Service {
        let arguments: Vec<&str> = line.split(' ').collect();
        self.lines.push(arguments.join(" ") + " ");
        let mut command = binary::command();
        Service::start_command(
            command.args(&arguments).current_dir(self.folder.path()),
            &String::new(),
            &self.variables(),
        )
    }

    /// Also checks the help of every command for secrets, because it can show the values of variables.
    fn assert_every_command_has_run(&mut self) {
        let mut lines = std::mem::take(&mut self.lines);
        lines.retain(|line| !line.contains("--help"));
        let mut missing = interfaces::commands(|command| self.run(&format!("{command} --help")).expect_code(0).stdout);
        assert!(missing.iter().any(|command| command == "cluster fault list"), "the help is misread: {missing:?}");
        missing.retain(|command| !lines.iter().any(|line| line.starts_with(&format!("{command} "))));
        assert!(missing.is_empty(), "this test does not run {missing:?}");
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        binary::run(self.folder.path(), &["down"]);
        binary::run(self.folder.path(), &["cluster", "down", "--data", "standalone"]);
    }
}

pub(crate) fn no_secret_appears_in_any_output() {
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
    let manifest = manifest.replace("REGISTRY\"", &format!("{registry}\""));
    let manifest = manifest.replace("REFUSING/", &format!("{}/", refusing.address));
    let variables = vec![
        ("SECRET", MARKER.to_owned()),
        ("SHORT", MARKER[..6].to_owned()),
        ("REGISTRY_URL", with_login(&registry)),
        ("REFUSING_URL", with_login(&refusing.address)),
        ("http_proxy", with_login(&refusing.address)),
        ("no_proxy", "none.invalid".to_owned()),
        ("TOPOLOGY_LOG", "trace".to_owned()),
        ("TOPOLOGY_ANY_PORT", "1".to_owned()),
        ("TOPOLOGY_CLUSTER_DATA", "standalone".to_owned()),
        ("TOPOLOGY_CONSOLE_TOKEN", MARKER.repeat(3)),
        ("TOPOLOGY_HTTP_TOKEN", MARKER.repeat(3)),
    ];
    let mut shell = Shell { folder: project::manifest(&manifest), variables, lines: Vec::new() };
    let schema = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}"#;
    fs::write(shell.folder.path().join("order.avsc"), schema).expect("the directory is writable");
    let server =
        shell.start(&format!("registry serve --bootstrap-servers {} --listen {registry}", cluster.bootstrap_servers()));
    poll::until("the registry is ready", 60, || {
        let response = request(&registry, "GET /health/ready", "").ok();
        response.filter(|response| response.starts_with("200")).ok_or_else(|| server.output())
    });

    let findings = shell.run("lint --verbose").expect_code(0).stderr;
    assert!(findings.contains("the secret of setting `salt`"), "{findings}");
    assert!(findings.contains("the default of setting `cache`"), "{findings}");
    assert!(findings.contains("the `command` of `web`"), "{findings}");
    assert!(shell.run("export systemd").stdout.contains(" ${TOPOLOGY_ARGUMENT_3}\n"));
    for outcome in shell.run_all(RESOLVING, "written") {
        outcome.expect_code(0);
    }
    shell.run_all(RESOLVING, "variables");
    refusing.wait_for(&["GET /", &format!("authorization: Basic {BASIC}"), &format!("x-api-key: {MARKER}")]);
    shell.run_all(RESOLVING, "proxied");
    refusing.wait_for(&["CONNECT registry.invalid:80", &format!("Proxy-Authorization: Basic {BASIC}")]);
    shell.run_all(RESOLVING, "oidc");
    refusing.wait_for(&[&format!("POST /token?client_secret={MARKER}")]);
    shell.run_all(RESOLVING, "command");
    let dotenv = shell.run("env log --format dotenv --env command").expect_code(0).stdout;
    assert!(
        dotenv.contains("SALT yourself: it is required") && dotenv.contains("CACHE yourself: its value"),
        "{dotenv}"
    );
    shell.run_all(RESOLVING, "workers");
    shell.run_all(CONNECTORS, "workers");
    refusing.wait_for(&["GET /connectors", &format!("x-connect-key: {MARKER}")]);
    shell.run_all(CONNECTING, "variables");
    shell.run_all(CONNECTING, "written");
    shell.run_all(PROCESSING, "written");
    assert!(shell.run("runs").stdout.contains("shop"), "the plan was applied");

    console_prints_no_secret(&mut shell, "written", &registry);
    console_prints_no_secret(&mut shell, "workers", &registry);
    console_prints_no_secret(&mut shell, "variables", &refusing.address);
    for outcome in shell.run_all(RUNNING, "local") {
        outcome.expect_code(0);
    }
    shell.run("cluster up --detach --ephemeral --brokers 1 --port 0").expect_code(0);
    for fault in FAULTS.split(';') {
        shell.run(&format!("cluster fault {fault}"));
    }
    shell.run("cluster status");
    shell.run("cluster down").expect_code(0);

    let redirecting = RefusingServer::start(302);
    for address in [&registry, &refusing.address, &redirecting.address] {
        shell.variables.push(("TOPOLOGY_SCHEMA_REGISTRY_URL", format!("{}/?api_key={MARKER}", with_login(address))));
        shell.run_all("plan; schema check; registry export backup; registry import backup --dry-run", "variables");
        shell.variables.pop();
    }
    redirecting.wait_for(&["GET /"]);
    shell.run(&format!(
        "import imported --bootstrap-servers {} --registry-url {}",
        cluster.bootstrap_servers(),
        with_login(&registry)
    ));
    shell.run_all(OTHERS, "written");
    assert_clean("the registry's log", &server.output());
    for (old, new) in [
        ("password:", "pasword:"),
        ("password: ", "password: *"),
        ("password: ", "password: a,"),
        ("    registry: { url", "    registry: ] url"),
        ("{ type: secret }", "{ type: secrt }"),
    ] {
        fs::write(shell.folder.path().join("topology.yaml"), manifest.replacen(old, new, 1))
            .expect("the file is writable");
        shell.run("lint").expect_code(1);
    }

    shell.variables.push(("TOPOLOGY_SCHEMA_REGISTRY_URL", with_login(&registry)));
    shell.assert_every_command_has_run();
}

fn console_prints_no_secret(shell: &mut Shell, environment: &str, registry: &str) {
    let address = ports::free_address();
    let console = shell.start(&format!("console --allow-writes --env {environment} --port {}", address.port()));
    let address = address.to_string();
    poll::until("the registry is shown", 60, || {
        request(&address, "GET /schemas", "")
            .ok()
            .filter(|page| page.contains(registry))
            .ok_or_else(|| console.output())
    });
    assert_routes_clean(&address, interfaces::routes("crates/console").into_iter().chain(QUERIES.map(str::to_owned)));
    assert_clean("the console's log", &console.kill());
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
        ("TOPOLOGY_SCHEMA_REGISTRY_URL", &format!("{url}?api_key={MARKER}")),
        ("TOPOLOGY_SCHEMA_REGISTRY_HEADERS", &format!("X-Api-Key={MARKER}")),
        ("TOPOLOGY_HTTP_TOKEN", &MARKER.repeat(3)),
        ("OTEL_EXPORTER_OTLP_ENDPOINT", &format!("{url}?token={MARKER}")),
        ("OTEL_EXPORTER_OTLP_HEADERS", &format!("api-key={MARKER}")),
        ("OTEL_BSP_SCHEDULE_DELAY", "50"),
        (outbox::DATABASE, &database),
    ];
    admin::create(cluster, "orders", 1, &[]);
    admin::write(cluster, "orders", 0, &["traced"]);
    for (role, request) in
        [("till", Some("/subjects/")), ("reader", Some("POST /v1/traces?token=s3cret")), ("bank", None)]
    {
        let service = Service::start(role, &cluster.bootstrap_servers_of("SASL_PLAINTEXT"), &variables);
        match request {
            Some(request) => server.wait_for(&[request, &format!("authorization: Basic {BASIC}")]),
            None => drop(service.ready_until("the outage is reported", |ready| ready.to_string().contains("outbox"))),
        }
        match role {
            "till" => {
                drop(service.ready_until("the 503 is reported", |ready| {
                    ready.to_string().contains("responded with status 503")
                }));
            }
            "reader" => service.wait_for("cannot export spans", 1),
            _ => {}
        }
        assert_routes_clean(&service.address().expect("the service listens"), interfaces::routes("runtime"));
        assert_clean(role, &service.kill());
    }

    accounts::create_aggregate_topics(cluster);
    let account = Service::start("account", &cluster.bootstrap_servers_of("SASL_PLAINTEXT"), &variables);
    account.wait_ready();
    let address = account.address().expect("the service listens");
    let reply = request(&address, "POST /commands?key=ada", "\"deposit 1\"").expect("the service responds");
    assert!(reply.starts_with("200"), "{reply}");
    assert_clean("the reply to a command", &reply);
    assert_routes_clean(&address, interfaces::routes("runtime"));
    assert_clean("account", &account.kill());
}

fn with_login(address: &str) -> String {
    format!("http://ada:{MARKER}@{address}")
}

/// The status, the headers and the body of the response to a line such as `GET /ready`, whatever its status.
fn request(address: &str, line: &str, body: &str) -> Result<String, ureq::Error> {
    let (method, path) = line.split_once(' ').expect("the line has a method and a path");
    let config = ureq::Agent::config_builder().proxy(None).http_status_as_error(false).max_redirects(0);
    let agent: ureq::Agent = config.timeout_global(Some(Duration::from_mins(1))).build().into();
    let request = ureq::http::Request::builder().method(method).uri(format!("http://{address}{path}"));
    let request = request.header("Authorization", format!("Bearer {}", MARKER.repeat(3)));
    let mut response = agent.run(request.header("Content-Type", "application/json").body(body.to_owned())?)?;
    let text = response.body_mut().read_to_string()?;
    Ok(format!("{} {:?}\n{text}", response.status(), response.headers()))
}

fn assert_routes_clean(address: &str, paths: impl IntoIterator<Item = String>) {
    for line in paths.into_iter().flat_map(|path| [format!("GET {path}"), format!("POST {path}")]) {
        assert_clean(&line, &request(address, &line, "").unwrap_or_else(|error| panic!("`{line}`: {error}")));
    }
}

#[track_caller]
fn assert_clean(what: &str, text: &str) {
    // A renderer may wrap a line within the marker.
    let leak = text.lines().find(|line| line.contains("s3cret") || line.contains(&BASIC[..12]));
    assert!(leak.is_none(), "`{what}` has a secret: {}", leak.unwrap_or_default());
}

fn assert_files_clean(directory: &Path) {
    for path in interfaces::files(directory).iter().filter(|path| **path != directory.join("topology.yaml")) {
        assert_clean(&path.display().to_string(), &String::from_utf8_lossy(&fs::read(path).unwrap_or_default()));
    }
}
