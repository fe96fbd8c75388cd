//! Derives what the console needs in any deployment: its command line, variables and ACLs.
//!
//! An exported console is read-only and always requires a token, because it shows the content of records.

use topology::internal::access::{self, Acl, DeclaredAcl, Operation, Pattern, Resource, Right};
use topology::internal::ir::{Environment, Registry, Service, Topology};

use crate::Credentials;
use crate::login::{self, Client};
use crate::resources::Resources;
use crate::service::{self, SecretScope, Variable};

pub(crate) const PORT: u16 = 8090;

/// The console of a deployment.
#[derive(Clone, Copy, Debug)]
pub struct Console<'a> {
    /// The file name of the manifest, which is in the console's working directory.
    pub manifest: &'a str,
}

impl Console<'_> {
    /// The arguments of `topology`.
    pub(crate) fn arguments(self, environment: &Environment, listen: &str) -> Vec<String> {
        let options = [("manifest", self.manifest), ("env", environment.name.as_str()), ("listen", listen)];
        let options = options.map(|(name, value)| format!("--{name}={value}"));
        ["console", "--login-from-env"]
            .map(str::to_owned)
            .into_iter()
            .chain(options)
            .chain([format!("--port={PORT}")])
            .collect()
    }
}

pub(crate) fn client(topology: &Topology) -> Client<'static> {
    let name = service::free_name(topology, "console");
    let principal = format!("User:{}-{name}", crate::name::system(topology)).parse();
    Client { name, principal: principal.expect("letters, digits and `-` are allowed"), service: None, workers: None }
}

/// The console's variables, which override the manifest's addresses and credentials.
pub(crate) fn variables(
    topology: &Topology,
    environment: &Environment,
    (brokers, registry): (&str, &str),
) -> Vec<Variable> {
    let mut variables = login::cluster(environment, brokers);
    if service::has_schemas(topology) || matches!(environment.registry, Registry::External { .. }) {
        variables.extend(login::registry(environment, registry));
    }
    variables.push(Variable::external("CONSOLE_TOKEN", SecretScope::Service, "token"));
    variables
}

/// The services whose metrics the console reads, each with the HTTP port of its container.
pub(crate) fn scraped(topology: &Topology) -> impl Iterator<Item = (&Service, u16)> {
    let generated = topology.deployed_services().filter(|service| service.serves_metrics());
    generated.filter_map(|service| Some((service, service::http_port(service)?)))
}

/// The variable that lists the addresses of the service instances; `None` if there are none.
pub(crate) fn addresses<'t>(instances: impl IntoIterator<Item = (&'t Service, String, u16)>) -> Option<Variable> {
    let entry = |(service, host, port): (&Service, String, u16)| format!("{}=http://{host}:{port}", service.name);
    let entries: Vec<String> = instances.into_iter().map(entry).collect();
    (!entries.is_empty()).then(|| Variable::text("CONSOLE_SERVICES", entries.join(",")))
}

/// The variables with which a console in a container reaches the services. `host` resolves to all instances of one.
pub(crate) fn service_variables(
    topology: &Topology,
    credentials: Credentials,
    host: impl Fn(&Service) -> String,
) -> impl Iterator<Item = Variable> {
    let mut stateful = scraped(topology).filter(|(service, _)| service::has_state(service));
    let token = stateful.find_map(|(service, _)| credentials.http_token(topology, service));
    addresses(scraped(topology).map(|(service, port)| (service, host(service), port))).into_iter().chain(token)
}

/// The console's ACLs, which let it read the topology's own topics and change nothing.
pub(crate) fn acls(topology: &Topology, resources: &Resources) -> Vec<DeclaredAcl> {
    use Operation::{Describe, DescribeConfigs, Read};
    let (principal, mut acls) = (client(topology).principal, Vec::new());
    let mut allow = |resource, name: &str, pattern, operations: &[Operation]| {
        acls.extend(operations.iter().map(|&operation| DeclaredAcl {
            acl: Acl::granted(principal.as_str(), Right { resource, name: name.to_owned(), pattern, operation }),
            reason: "the console shows it".to_owned(),
            place: topology.name.location,
        }));
    };
    allow(Resource::Cluster, "kafka-cluster", Pattern::Literal, &[Describe, DescribeConfigs]);
    for name in resources.topics.iter().map(|topic| topic.name.as_str()).chain(["__topology_claims"]) {
        allow(Resource::Topic, name, Pattern::Literal, &[Read, DescribeConfigs]);
    }
    for topic in topology.existing_topics().filter(|topic| topic.external.is_some()) {
        allow(Resource::Topic, topic.name.as_str(), Pattern::Literal, &[Describe, DescribeConfigs]);
    }
    // A prefixed ACL also covers the group that tracks which dead letters were replayed.
    for group in topology.services.iter().filter_map(Service::group) {
        allow(Resource::Group, group.as_str(), Pattern::Prefixed, &[Describe]);
    }
    for (_, group) in topology.sinks() {
        allow(Resource::Group, group.as_str(), Pattern::Literal, &[Describe]);
    }
    acls
}

/// A warning if the manifest manages ACLs but grants the console none.
pub(crate) fn acl_note(topology: &Topology) -> Option<String> {
    let principal = client(topology).principal;
    let has_acls = access::declared(topology).iter().any(|known| known.acl.principal == principal.as_str());
    (topology.access.is_some() && !has_acls).then(|| {
        format!(
            "the console needs ACLs, and `access` has none for `{principal}`\n    help: under `access.acls`, allow \
             `read` on the topics, `describe` on the groups and the cluster, and `describe_configs` on the topics and the cluster"
        )
    })
}
