//! Renders systemd units, for deployments without containers.
//!
//! * `environment`: the variables and files of a unit.
//! * `upgrade`: the steps from the previous export.

mod environment;
mod upgrade;

use std::collections::{BTreeMap, BTreeSet};

use codegen::internal::crates::service_crates;
use codegen::internal::languages::layout;
use topology::internal::ir::{Command, ConnectProvider, Environment, Language, Port, Service, Topology};

use crate::connect::{self, Workers};
use crate::deployment::Deployment;
use crate::login::{self, Client};
use crate::service::{self, SecretScope, Variable};
use crate::upgrade::{Inventory, outboxes};
use crate::{Console, Credentials, Error, Exported, File, Upgrade, console, text};

/// The HTTP port of the first instance; the others use consecutive ports.
const FIRST_PORT: u16 = 18_080;
/// The directory in which units are installed.
const UNITS: &str = "/etc/systemd/system";
/// Where the units expect the brokers and the registry of a local environment.
const BROKERS: &str = "localhost:9092";
const REGISTRY: &str = "http://localhost:8081";
/// Characters that systemd interprets at the start of a program: execution prefixes, `$` and the separator `;`.
const PREFIXES: [char; 8] = ['+', '!', '-', '@', ':', '|', '$', ';'];

/// The inputs and directories shared by all units.
struct System<'t> {
    topology: &'t Topology,
    environment: &'t Environment,
    credentials: Credentials,
    /// The directory of the executables.
    programs: String,
    /// The directory of the environment files and certificates that the operator provides.
    config_dir: String,
}

/// Renders a unit for each service instance, and a target that groups them.
pub fn export(deployment: Deployment<'_>) -> Result<Exported, Error> {
    export_over(deployment, Upgrade::default())
}

/// Like [`export`], but the warnings include the upgrade steps from a previous export.
pub fn export_over(deployment: Deployment<'_>, upgrade: Upgrade<'_>) -> Result<Exported, Error> {
    let Deployment { topology, environment, credentials, console, .. } = deployment;
    let topology = &*topology.with_environment(Some(environment.name.as_str()));
    text::check(Deployment { topology, ..deployment })?;
    let name = &topology.name.value;
    let (programs, config_dir) = (format!("/usr/local/lib/{name}"), format!("/etc/{name}"));
    let system = System { topology, environment, credentials, programs, config_dir };
    let mut files = vec![system.target(&Inventory::of(topology, environment, deployment.resources))];
    files[0].text += &outboxes::comment(topology);
    let listeners = listeners(topology, console);
    let mut free = (FIRST_PORT..=u16::MAX).filter(|port| !listeners.contains_key(port));
    let crates = service_crates(topology);
    let mut scraped = Vec::new();
    for service in topology.deployed_services() {
        let binary = crates.iter().find(|crates| crates.service == service.name).map(|crates| &crates.binary);
        let start = match (service.command(), service.language(), binary) {
            (Some(command), ..) => check_command(service, command).map(|()| system.command(command))?,
            (None, Some(language), _) => system.package(service, language),
            (None, None, Some(binary)) => format!("ExecStart={}/{binary}", system.programs),
            (None, None, None) => continue,
        };
        for number in 1..=service.instances.get() {
            let declared = declared_ports(service, number).find(|(name, _)| *name == Port::HTTP);
            let port = declared.map(|(_, port)| port).or_else(|| free.next()).unwrap_or(u16::MAX);
            files.push(system.instance(service, &start, (number, port)));
            scraped.extend(service.serves_metrics().then(|| (service, "127.0.0.1".to_owned(), port)));
        }
    }
    files.extend(console.map(|console| system.console(console, console::addresses(scraped))));
    let mut names = BTreeSet::new();
    if let Some(twice) = files.iter().find(|file| !names.insert(&file.name)) {
        return Err(Error::NameCollision(twice.name.clone()));
    }
    let mut warnings = login::notes(Deployment { topology, ..deployment });
    warnings.extend(service::missing_settings(topology, environment));
    warnings.extend(console.and_then(|_| console::acl_note(topology)));
    warnings.extend(listeners.iter().filter(|(_, units)| units.len() > 1).map(|(port, units)| {
        format!("several units listen on port {port}: {}\n    help: run them on different hosts", units.join(", "))
    }));
    warnings.extend(system.upgrade_warnings(&files, deployment.resources, upgrade));
    let skipped = Workers::of(topology, environment).map(|_| {
        "the connectors and their workers, because only services get units\n    \
         help: run the workers yourself, name them in `connect.url`, and create the connectors with `topology apply`"
            .to_owned()
    });
    Ok(Exported { files, skipped: Vec::from_iter(skipped), warnings })
}

/// Fails for a command that a unit cannot run as it is written.
fn check_command(service: &Service, Command { words, directory, .. }: &Command) -> Result<(), Error> {
    let place = || format!("the `command` of `{}`", service.name);
    words.value.iter().try_for_each(|word| text::check_value(word, place))?;
    let Some(program) = words.value.first() else { return Ok(()) };
    // A program with a `/` cannot start with a prefix: it is an absolute path, or gets the directory prepended.
    if let Some(prefix) = program.chars().next().filter(|first| PREFIXES.contains(first) && !program.contains('/')) {
        return Err(Error::UnsupportedProgram(service.name.clone(), prefix));
    }
    // systemd rejects these in the path of a program, and `WorkingDirectory=` has no escapes.
    let is_special = |character: &char| matches!(character, '"' | '\'' | '\\');
    text::check_line(program, place)?;
    text::refuse(program.chars().find(is_special), place)?;
    let place = || format!("the directory of the file that declares `{}`", service.name);
    text::check_line(directory, place)?;
    let is_in_program = program.contains('/') && !program.starts_with('/');
    let last = directory.chars().last().filter(|last| matches!(last, ' ' | '\\'));
    text::refuse(last.or(directory.chars().find(is_special).filter(|_| is_in_program)), place)
}

/// The declared ports of an instance. Only `http` can differ between instances, because the unit sets it.
fn declared_ports(service: &Service, number: u32) -> impl Iterator<Item = (&str, u16)> {
    service.workload.ports.iter().map(move |(name, port)| {
        let offset = if name == Port::HTTP { u16::try_from(number - 1).unwrap_or(u16::MAX) } else { 0 };
        (name.as_str(), port.value.number.saturating_add(offset))
    })
}

/// The instances that listen on each declared port.
fn listeners(topology: &Topology, console: Option<Console<'_>>) -> BTreeMap<u16, Vec<String>> {
    let mut listeners = BTreeMap::from_iter(console.map(|_| (console::PORT, vec![console::client(topology).name])));
    for service in topology.deployed_services() {
        for number in 1..=service.instances.get() {
            for (_, port) in declared_ports(service, number) {
                listeners.entry(port).or_default().push(format!("{}{}", service.name, suffix(service, number)));
            }
        }
    }
    listeners
}

impl System<'_> {
    fn target(&self, inventory: &Inventory) -> File {
        let (name, programs) = (&self.topology.name.value, &self.programs);
        let install = if self.topology.languages().is_empty() {
            format!("Build them with `cargo build --release`, and install them in {programs}.")
        } else {
            format!("Build them with `topology build --release`, and install them in {programs}, as their units say.")
        };
        let text = format!(
            "# {UNITS}/{name}.target\n\
             # All services of `{name}`. {install}\n\
             [Unit]\nDescription=The services of {name}\n\n[Install]\nWantedBy=multi-user.target\n\n{}",
            inventory.comment() + &crate::upgrade::Flows::of(self.topology, self.environment).comment()
        );
        File { name: format!("{name}.target"), text }
    }

    /// The lines that start a service in a language other than Rust.
    fn package(&self, service: &Service, language: Language) -> String {
        let (source, home) = (layout::service_folder(&service.name), format!("{}/{}", self.programs, service.name));
        match language {
            Language::Python => format!(
                "# Copy {source} to {home}, and run in the project:\n\
                 #   python3 -m venv {home}/.venv\n\
                 #   {home}/.venv/bin/python {} --standalone {source}\n\
                 ExecStart={home}/.venv/bin/python -u {home}/{}",
                codegen::internal::project::PYTHON_INSTALLER,
                layout::PYTHON_MAIN,
            ),
            Language::Java => format!(
                "# Copy {source}/{} and {source}/{} into {home}.\nExecStart=java -jar {home}/service.jar",
                layout::JAVA_JAR,
                layout::JAVA_LIBRARIES,
            ),
        }
    }

    /// The lines that start a service with `command`.
    fn command(&self, command: &Command) -> String {
        let directory = format!("{}/{}", self.programs, command.directory);
        let directory = directory.trim_end_matches("/.").trim_end_matches('/');
        let word = |(position, word): (usize, &String)| {
            if command.secret_arguments().any(|secret| secret == position) {
                return format!("${{TOPOLOGY_ARGUMENT_{position}}}");
            }
            let escaped = match position {
                // systemd resolves no relative paths, and expands no variables in the program.
                0 if word.contains('/') && !word.starts_with('/') => format!("{directory}/{word}"),
                0 => word.clone(),
                _ => word.replace('$', "$$"),
            };
            if word.is_empty() || word == ";" { format!("\"{word}\"") } else { quoted(&escaped.replace('%', "%%")) }
        };
        let words: Vec<String> = command.words.value.iter().enumerate().map(word).collect();
        format!(
            "# Install the project's files in {}.\nWorkingDirectory={}\nExecStart={}",
            self.programs,
            directory.replace('%', "%%"),
            words.join(" ")
        )
    }

    /// The unit of one instance. `start` holds the lines that launch the program. Instances are numbered from 1.
    fn instance(&self, service: &Service, start: &str, (number, port): (u32, u16)) -> File {
        let (system, name, suffix) = (&self.topology.name.value, &service.name, suffix(service, number));
        let listen = service::http_port(service).map(|_| Variable::text("HTTP_LISTEN", format!("127.0.0.1:{port}")));
        let mut own = Vec::from_iter(listen);
        own.push(Variable::text("INSTANCE", (number - 1).to_string()));
        for position in service.command().into_iter().flat_map(Command::secret_arguments) {
            own.push(Variable::external(&format!("ARGUMENT_{position}"), SecretScope::Service, "argument"));
        }
        let state = service::has_state_dir(service).then(|| format!("{system}/{name}{suffix}"));
        own.extend(state.iter().flat_map(|state| Variable::state_dir(&format!("/var/lib/{state}"))));
        own.extend(service::auto_migration(service));
        let client = Client::of(self.topology, service);
        let mut lines = vec![start.to_owned()];
        lines.extend(self.environment_lines(&client, own));
        lines.extend(state.map(|state| format!("StateDirectory={state}")));
        if service::has_sqlite(service) {
            // A dynamic user with a fixed name lets the instances share the database.
            let user = crate::name::user(&format!("{system}-{name}"));
            lines.push(
                "# Give the SQLite database a relative path, so that it is stored in the state directory.".to_owned(),
            );
            lines.push(format!("User={user}\nStateDirectory={system}/{name}\nWorkingDirectory=%S/{system}/{name}"));
        }
        lines.extend(resource_controls(service));
        self.unit(&client, &suffix, &lines)
    }

    fn console(&self, console: Console<'_>, addresses: Option<Variable>) -> File {
        let (client, programs) = (console::client(self.topology), &self.programs);
        let arguments = console.arguments(self.environment, "127.0.0.1");
        let words: Vec<_> = arguments.iter().map(|word| quoted(&word.replace('$', "$$").replace('%', "%%"))).collect();
        let start = format!(
            "# Install `topology`, the manifest and the files that it reads in {programs}.\n\
             WorkingDirectory={programs}\nExecStart={programs}/topology {}",
            words.join(" ")
        );
        let mut own = Vec::from_iter(addresses);
        if let Some(workers) = Workers::of(self.topology, self.environment) {
            let is_local = matches!(self.environment.connect.provider, ConnectProvider::Local);
            own.extend(workers.console_variables(is_local.then(|| format!("http://localhost:{}", connect::PORT))));
        }
        self.unit(&client, "", &[vec![start], self.environment_lines(&client, own)].concat())
    }

    /// A unit with these lines in its `[Service]` section.
    fn unit(&self, client: &Client<'_>, suffix: &str, lines: &[String]) -> File {
        let (system, name) = (&self.topology.name.value, &client.name);
        let unit = format!("{system}-{name}{suffix}.service");
        let title =
            client.service.map_or("Console".to_owned(), |own| format!("{} {name}{suffix}", capital(own.noun())));
        let doc = client.service.and_then(|service| service.doc.as_ref());
        let doc = doc.map(|doc| format!(": {}", description(doc)));
        // A producer may finish and exit successfully.
        let restart = if client.service.is_some_and(|own| own.reading().is_none()) { "on-failure" } else { "always" };
        let text = format!(
            "# {UNITS}/{unit}\n[Unit]\nDescription={title} of {system}{}\n\
             Wants=network-online.target\nAfter=network-online.target\nPartOf={system}.target\n\n\
             [Service]\nType=exec\n{}\nRestart={restart}\n{SANDBOX}\n[Install]\nWantedBy={system}.target\n",
            doc.unwrap_or_default(),
            lines.join("\n"),
        );
        File { name: unit, text }
    }
}

/// The instance suffix in unit and directory names.
fn suffix(service: &Service, number: u32) -> String {
    if service.instances.get() == 1 { String::new() } else { format!("-{number}") }
}

/// The declared CPU and memory as unit settings. A request of one core maps to systemd's default weight of 100.
fn resource_controls(service: &Service) -> impl Iterator<Item = String> {
    let ([cpu, cpu_limit], [memory, memory_limit]) =
        (service.workload.cpu.amounts(), service.workload.memory.amounts());
    let lines = [
        cpu.map(|cpu| format!("CPUWeight={}", cpu.0.div_ceil(10).min(10_000))),
        cpu_limit.map(|cpu| format!("CPUQuota={}%", cpu.0.div_ceil(10))),
        memory.map(|bytes| format!("MemoryLow={}", bytes.0)),
        memory_limit.map(|bytes| format!("MemoryMax={}", bytes.0)),
    ];
    lines.into_iter().flatten()
}

/// The sandbox of every unit: a dynamic user that can write only its state directory.
const SANDBOX: &str = "\
RestartSec=5
TimeoutStopSec=60
DynamicUser=yes
ProtectSystem=strict
ProtectHome=yes
PrivateDevices=yes
ProtectKernelTunables=yes
ProtectKernelModules=yes
ProtectControlGroups=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
SystemCallFilter=@system-service
";

fn capital(word: &str) -> String {
    let mut letters = word.chars();
    letters.next().map_or_default(|first| first.to_uppercase().chain(letters).collect())
}

/// Formats text for `Description=`, which must be one line and has no backslash escapes.
fn description(text: &str) -> String {
    let words = text.split(|character: char| character.is_whitespace() || !text::is_visible(character));
    let line = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ").replace('%', "%%");
    // A trailing backslash would continue the line, so append a space, which systemd strips.
    if line.ends_with('\\') { line + " " } else { line }
}

/// Quotes a value for systemd if necessary.
fn quoted(word: &str) -> String {
    let is_plain = |character: char| character.is_ascii_graphic() && !matches!(character, '"' | '\'' | '\\');
    if word.chars().all(is_plain) {
        return word.to_owned();
    }
    let escaped = |character: char| match character {
        '"' | '\\' => format!("\\{character}"),
        '\n' => r"\n".to_owned(),
        _ if text::is_visible(character) => character.to_string(),
        _ => format!("\\U{:08x}", u32::from(character)),
    };
    format!("\"{}\"", word.chars().map(escaped).collect::<String>())
}
