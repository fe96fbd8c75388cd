//! `registry`: `serve` runs the schema registry, and `user` prints an entry for its user file. [`transfer`] exports and
//! imports the contents of a registry.

mod transfer;

use std::io::Read as _;

use operate::internal::connect;
use registry::{ApiLevel, HttpSettings, Role, TlsFiles};
use tracing_subscriber::EnvFilter;

use crate::args::{HttpArgs, RegistryCommand, ServeArgs, UserArgs, UserRole};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt::{self, Signals};
use crate::terminal::Terminal;

pub(crate) fn run(command: RegistryCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    match command {
        RegistryCommand::Serve(args) => serve(args),
        RegistryCommand::User(args) => user(scope.terminal, &args),
        RegistryCommand::Export(args) => transfer::export(&args, scope),
        RegistryCommand::Import(args) => transfer::import(&args, scope),
    }
}

fn serve(args: ServeArgs) -> Result<ExitStatus, Failure> {
    let filter = EnvFilter::try_from_env("TOPOLOGY_LOG").unwrap_or_else(|_| EnvFilter::new("info"));
    // At the level `trace`, the HTTP client logs the bytes of requests, including their credentials.
    let filter = filter.add_directive("ureq_proto=off".parse().expect("the directive is valid"));
    // The level of this target decides whether it logs the queries of URLs.
    let filter = filter.add_directive("ureq::util=off".parse().expect("the directive is valid"));
    tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr).with_ansi(false).init();

    let connection = args.login_from_env.then(|| connect::named(&args.bootstrap_servers, None)).transpose()?;
    let mut config = registry::Config::new(args.bootstrap_servers);
    config.client_properties.extend(connection.iter().flat_map(operate::internal::context::properties));
    let credentials = connection.map_or_default(|connection| connection.credentials().clone());
    credentials.certificate().and_then(|_| credentials.token()).map_err(provision::Error::from)?;
    config.listen = args.listen;
    config.topic = args.topic;
    config.http = http(args.http);
    config.advertise = args.advertise;
    config.authorities = args.tls_ca;
    // A leader must be able to write what other instances forward.
    config.leader_eligible = !args.follow && !config.http.read_only;
    if let Some(file) = args.command_config {
        let name = file.display();
        let text = worktree::Files::TRUSTED
            .open(&file)
            .and_then(std::io::read_to_string)
            .map_err(|error| Failure::usage(format!("{name} cannot be read")).because(&error))?;
        let properties = registry::properties::parse(&text);
        config
            .client_properties
            .extend(properties.map_err(|error| Failure::usage(format!("{name} cannot be used")).because(&error))?);
    }
    interrupt::runtime()?.block_on(async {
        let mut signals = Signals::listen()?;
        let shutdown = async move {
            signals.next().await;
        };
        registry::serve_with_credentials(config, credentials, shutdown)
            .await
            .map_err(|error| Failure::environment("the schema registry stopped with an error").because(&error))
    })?;
    Ok(ExitStatus::Clean)
}

fn http(args: HttpArgs) -> HttpSettings {
    let number = |number: std::num::NonZeroU32| usize::try_from(number.get()).unwrap_or(usize::MAX);
    HttpSettings {
        tls: args.tls_cert.zip(args.tls_key).map(|(certificate, key)| TlsFiles { certificate, key }),
        users: args.auth,
        read_only: args.read_only,
        api_level: if args.api_level == 7 { ApiLevel::Seven } else { ApiLevel::Eight },
        max_body: args.max_body,
        max_connections: number(args.max_connections),
        rate_limit: args.rate_limit,
        max_waiting_checks: usize::from(args.max_waiting_checks),
        idle_timeout: args.idle_timeout,
        ..HttpSettings::default()
    }
}

fn user(terminal: Terminal, args: &UserArgs) -> Result<ExitStatus, Failure> {
    let unread = |error: std::io::Error| Failure::environment("the password could not be read").because(&error);
    let mut password = String::new();
    // The limit exceeds the longest valid password and its line break, so a longer password is still rejected.
    std::io::stdin().take(128).read_to_string(&mut password).map_err(unread)?;
    let role = match args.role {
        UserRole::Read => Role::Read,
        UserRole::Write => Role::Write,
        UserRole::Admin => Role::Admin,
    };
    let line = registry::user_line(&args.name, password.trim_end_matches(['\r', '\n']), role);
    terminal.result(&format!("{}\n", line.map_err(Failure::usage)?));
    Ok(ExitStatus::Clean)
}
