//! Renders systemd units, for deployments without containers.

use std::fmt::Write as _;

use codegen::crates::service_crates;
use topology::Topology;
use topology::ir::{Cluster, Command, Environment, Service};

use crate::service::{self, Value, Variable};
use crate::{Error, File};

/// The HTTP port of the first instance; the others use consecutive ports.
const FIRST_PORT: u16 = 18_080;

/// The inputs and directories shared by all units.
struct System<'t> {
    topology: &'t Topology,
    environment: &'t Environment,
    /// The directory of the executables.
    programs: String,
    /// The directory of the environment files with external values.
    given: String,
}

/// Renders a unit for each service instance, and a target that groups them.
pub fn files(topology: &Topology, environment: &Environment) -> Result<Vec<File>, Error> {
    let topology = &*topology.with_environment(Some(environment.name.as_str()));
    let name = &topology.name.value;
    let (programs, given) = (format!("/usr/local/lib/{name}"), format!("/etc/{name}"));
    let system = System { topology, environment, programs, given };
    let mut files = vec![system.target()];
    let mut port = FIRST_PORT;
    let crates = service_crates(topology);
    for service in topology.deployed_services() {
        let binary = crates.iter().find(|crates| crates.service == service.name).map(|crates| &crates.binary);
        let start = match (service.command(), binary) {
            (Some(command), _) => system.command(command),
            (None, Some(binary)) => format!("ExecStart={}/{binary}", system.programs),
            (None, None) => continue,
        };
        for number in 1..=service.instances.get() {
            let unit = system.unit(service, &start, (number, port));
            if files.iter().any(|known| known.name == unit.name) {
                return Err(Error::NameCollision(unit.name));
            }
            files.push(unit);
            port = port.saturating_add(1);
        }
    }
    Ok(files)
}

impl System<'_> {
    fn target(&self) -> File {
        let (name, programs) = (&self.topology.name.value, &self.programs);
        let text = format!(
            "# /etc/systemd/system/{name}.target\n\
             # All services of `{name}`. Build them with `cargo build --release`, and install them in {programs}.\n\
             [Unit]\nDescription=The services of {name}\n\n[Install]\nWantedBy=multi-user.target\n"
        );
        File { name: format!("{name}.target"), text }
    }

    /// The lines that start a service with `command`.
    fn command(&self, command: &Command) -> String {
        let directory = format!("{}/{}", self.programs, command.directory);
        let directory = directory.trim_end_matches("/.").trim_end_matches('/');
        let word = |(position, word): (usize, &String)| {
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

    /// The unit of one instance, which the lines of `start` start. Instances are numbered from 1.
    fn unit(&self, service: &Service, start: &str, (number, port): (u32, u16)) -> File {
        let (system, name) = (&self.topology.name.value, &service.name);
        let suffix = Self::suffix(service, number);
        let unit = format!("{system}-{name}{suffix}.service");
        let doc = service.doc.as_ref().map(|doc| format!(": {}", doc.split_whitespace().collect::<Vec<_>>().join(" ")));
        let mut text = format!(
            "# /etc/systemd/system/{unit}\n[Unit]\nDescription={} {name}{suffix} of {system}{}\n\
             Wants=network-online.target\nAfter=network-online.target\nPartOf={system}.target\n\n[Service]\nType=exec\n",
            capital(service.noun()),
            doc.unwrap_or_default().replace('%', "%%").replace('\\', r"\\"),
        );
        let mut add = |line: &str| writeln!(text, "{line}").expect("a String takes everything");
        add(start);
        let (known, given) = self.variables(service, number, port);
        for (name, value) in known {
            add(&format!("Environment={}", quoted(&format!("{name}={value}").replace('%', "%%"))));
        }
        if !given.is_empty() {
            add(&format!("# This file must define {}, one per line, and be readable only by root.", given.join(", ")));
            add(&format!("EnvironmentFile={}/{name}.env", self.given));
        }
        if service::has_state(service) {
            add(&format!("StateDirectory={system}/{name}{suffix}"));
        }
        if service::has_sqlite(service) {
            // A dynamic user with a fixed name lets the instances share the database.
            let user = crate::name::user(&format!("{system}-{name}"));
            add("# Give the SQLite database a relative path, so that it is stored in the state directory.");
            add(&format!("User={user}\nStateDirectory={system}/{name}\nWorkingDirectory=%S/{system}/{name}"));
        }
        // A producer may finish and exit successfully.
        add(if service.reading().is_none() { "Restart=on-failure" } else { "Restart=always" });
        text += SANDBOX;
        text += &format!("\n[Install]\nWantedBy={system}.target\n");
        File { name: unit, text }
    }

    /// The literal variables of an instance, and the names of the external ones.
    fn variables(&self, service: &Service, number: u32, port: u16) -> (Vec<(String, String)>, Vec<String>) {
        let brokers = match &self.environment.cluster {
            Cluster::External(cluster) => cluster.bootstrap_servers.value.join(","),
            Cluster::Embedded(_) | Cluster::Kafka(_) => "localhost:9092".to_owned(),
        };
        let addresses = (&*brokers, "http://localhost:8081");
        let mut variables = service::variables(self.topology, self.environment, service, addresses);
        if let Some(file) = service::ca_file(self.environment) {
            variables.push(Variable::text("SSL_CA_FILE", file));
        }
        if service::ready_path(service).is_some() {
            variables.push(Variable::text("HTTP_LISTEN", format!("127.0.0.1:{port}")));
        }
        variables.push(Variable::text("INSTANCE", (number - 1).to_string()));
        if service::has_state(service) {
            let folder =
                format!("/var/lib/{}/{}{}", self.topology.name.value, service.name, Self::suffix(service, number));
            variables.push(Variable::state_dir(folder));
        }
        let (mut known, mut given) = (Vec::new(), Vec::new());
        for Variable { name, value } in variables {
            match value {
                Value::Literal(text) => known.push((name, text)),
                Value::Address(..) | Value::External(..) => given.push(name),
            }
        }
        (known, given)
    }

    /// The instance suffix in unit and directory names.
    fn suffix(service: &Service, number: u32) -> String {
        if service.instances.get() == 1 { String::new() } else { format!("-{number}") }
    }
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
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}

/// Quotes a value for systemd if necessary.
fn quoted(word: &str) -> String {
    let is_plain = |character: char| character.is_ascii_graphic() && !matches!(character, '"' | '\'' | '\\');
    if word.chars().all(is_plain) {
        return word.to_owned();
    }
    format!("\"{}\"", word.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n"))
}
