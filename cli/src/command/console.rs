//! `console`: serves a web interface for a running system, with data from `operate`'s backend.

mod adapter;
mod actions;
mod listener;
mod muted_groups;

use operate::internal::console::{ActionTracker, Backend, Config, Loaded};
use operate::internal::monitor::ServiceAddress;
use topology::internal::ir::Topology;

use self::adapter::Adapter;
use crate::args::{ConsoleArgs, Endpoints};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::session::{self, Session};

const WRITES_NOTICE: &str = "anyone with access can reset offsets, reassign partitions, restart services, \
                             operate connectors, produce records, replay dead letters and elect leaders";

pub(crate) fn run(args: &ConsoleArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    release_memory_eagerly();
    let access = listener::access(args)?;
    let external_url = listener::external_url(args)?;
    let Endpoints { bootstrap_servers, registry_url } = args.endpoints.clone();
    let is_named = |address: &String| !address.is_empty();
    let endpoints = Endpoints {
        bootstrap_servers: bootstrap_servers.filter(is_named),
        registry_url: registry_url.filter(|url| !url.address().is_empty()),
    };
    let open = if args.login_from_env { Session::open_as_service } else { Session::open };
    let Session { project, target, context } = open(scope, &endpoints)?;
    let loaded = Loaded::new(context, project, scope.global.manifest.clone(), scope.global.env.as_deref())?;
    let (allows_writes, actions) = (args.allow_writes, ActionTracker::default());
    let config = Config {
        target: target.recorded(),
        is_overridden: endpoints.bootstrap_servers.is_some(),
        service_addresses: service_addresses(&args.services, operate::internal::context::manifest_of(&loaded.context))?,
        actions: actions.clone(),
    };
    let served = interrupt::block_on(async {
        let listener = listener::listen(args.listen, args.port).await?;
        let address = listener
            .local_addr()
            .map_err(|error| Failure::environment("cannot read the listening address").because(&error))?;
        let scheme = if access.tls.is_some() { "https" } else { "http" };
        scope.terminal.result(&format!("{scheme}://{address}\n"));
        let audience = match (&access.token, external_url.origin()) {
            (Some(_), _) => "clients with the token".to_owned(),
            (None, Some(_)) => format!("this machine, and without a token to every client of {external_url}"),
            (None, None) => "this machine only".to_owned(),
        };
        scope.terminal.step("Serving", &format!("the console to {audience}; press Ctrl-C to stop"));
        if access.tls.is_none() && !args.listen.is_loopback() {
            scope.terminal.report("warning: without `--tls-cert`, the token is sent unencrypted");
        }
        if allows_writes {
            scope.terminal.info(WRITES_NOTICE);
        }
        let adapter = Adapter { backend: Backend::new(loaded, config)?, endpoints, allows_writes };
        let served = console::internal::serve_at(listener, access, external_url, adapter).await;
        served.map_err(|error| Failure::environment("the console server failed").because(&error))
    });
    // An action that has stopped a service must start it again before the process exits.
    actions.wait();
    match served {
        // Ctrl-C is the normal way to stop.
        Err(failure) if !failure.is_interrupt() => Err(failure),
        _ => Ok(ExitStatus::Clean),
    }
}

/// Makes the allocator return freed memory at once. By default it returns it during a later allocation, so an idle
/// console would keep the memory of its last poll.
fn release_memory_eagerly() {
    mimalloc::option_set(mimalloc::sys::mi_option_purge_delay, 0);
}

/// Parses the values of `--service`. Each must name a service of the manifest.
fn service_addresses(values: &[String], topology: Option<&Topology>) -> Result<Vec<ServiceAddress>, Failure> {
    let parse = |(index, value): (usize, &str)| {
        let address: ServiceAddress = value.parse().map_err(|why| {
            Failure::usage(format!("cannot use address {} of `--service`: {why}", index + 1))
                .help("write NAME=URL, such as `billing=http://billing.internal:8080`")
        })?;
        let topology = topology.ok_or_else(|| {
            Failure::usage("`--service` needs the manifest that declares the service").help("pass it with `--manifest`")
        })?;
        session::find("service", topology.services.iter().collect(), address.service()).map(|_| address.clone())
    };
    values.iter().map(|value| value.trim()).filter(|value| !value.is_empty()).enumerate().map(parse).collect()
}
