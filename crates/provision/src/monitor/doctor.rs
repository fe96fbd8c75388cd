//! Checks whether a connection can be used to plan and apply a topology. It changes nothing.
//!
//! A failed check does not stop those that do not depend on it, so that one run shows all problems.

mod acls;
mod reachability;
mod version;

use std::time::{Duration, SystemTime};

use auth::{Credentials, TrustFile};

use crate::client::cluster::Cluster;
use crate::client::connection::{Connection, RegistryEndpoint};
use crate::client::registry::Client;
use crate::client::registry::wire::Listing;
use crate::model::check::{Check, CheckStatus};
use crate::resource::connector;
use crate::resource::state::Desired;

/// A certificate that expires within this time gets a warning.
const RENEWAL_NOTICE: Duration = Duration::from_hours(7 * 24);

/// Checks the credentials, the brokers, their version, the principal's ACLs, the registry and Kafka Connect.
pub async fn diagnose(connection: &Connection, desired: &Desired) -> Vec<Check> {
    let (own, subjects) = (connection.clone(), desired.subjects.len());
    let registry = blocking(move || match &own.registry {
        Some(endpoint) => registry(endpoint, &own),
        None if subjects == 0 => Vec::new(),
        None => vec![Check::warning("registry", "not checked: there is no address", "pass `--registry-url`")],
    });
    let ((cluster, id), registry) = tokio::join!(cluster(connection, desired), registry);
    let (own, desired) = (connection.clone(), desired.clone());
    let workers = blocking(move || Vec::from_iter(connector::diagnosis::check(&own, &desired, id.as_deref()))).await;
    [cluster, registry, workers].concat()
}

/// The checks of the brokers, and the cluster id if they respond.
async fn cluster(connection: &Connection, desired: &Desired) -> (Vec<Check>, Option<String>) {
    let own = connection.credentials().clone();
    let mut checks = blocking(move || credentials(&own, ["certificate", "token"])).await;
    checks.extend(connection.ca_file().and_then(|file| authority("CA certificate", file)));
    if has_error(&checks) {
        return (checks, None);
    }
    let connected = Cluster::connect(connection).await;
    let id = connected.as_ref().ok().map(Cluster::id);
    match connected {
        Err(error) => checks.push(Check::failed("connection", &error)),
        Ok(cluster) => {
            checks.push(Check::ok(
                "connection",
                format!("cluster {}, over {}", cluster.id(), connection.security_protocol()),
            ));
            let (principal, origin) = match cluster.reported_principal().await {
                Some(reported) => (reported, "reported by a broker"),
                None => (cluster.principal.clone(), "derived from the credentials; the brokers may map it to another"),
            };
            checks.push(Check::ok("principal", format!("{principal} ({origin})")));
            checks.extend([brokers(&cluster, connection, desired).await, version(&cluster).await]);
            checks.extend(
                acls::check(&cluster, desired, &principal)
                    .await
                    .unwrap_or_else(|error| vec![Check::failed("ACLs for plan", &error)]),
            );
        }
    }
    (checks, id)
}

fn credentials(credentials: &Credentials, [of_certificate, of_token]: [&'static str; 2]) -> Vec<Check> {
    let certificate = credentials.certificate().transpose().map(|loaded| match loaded {
        Ok(it) if it.expires < SystemTime::now() + RENEWAL_NOTICE => {
            Check::warning(of_certificate, it.to_string(), "renew the certificate, unless that is automated")
        }
        Ok(it) => Check::ok(of_certificate, it.to_string()),
        Err(error) => Check::failed(of_certificate, &error.into()),
    });
    let token = credentials.token().transpose().map(|fetched| match fetched {
        Ok(token) => Check::ok(of_token, token.claims().unwrap_or_else(|| "an opaque token".to_owned())),
        Err(error) => Check::failed(of_token, &error.into()),
    });
    certificate.into_iter().chain(token).collect()
}

/// Checks the CA certificate that expires next. Bundles retain expired and superseded certificates, so those count only
/// if there are no others.
fn authority(name: &'static str, file: &str) -> Option<Check> {
    let (all, now) = (TrustFile::new(file).authorities(), SystemTime::now());
    let newest =
        all.iter().filter(|it| !all.iter().any(|other| other.subject == it.subject && other.expires > it.expires));
    let fix =
        format!("renew the CA, and replace `{file}`; running services use the new file for their next connections");
    Some(match newest.filter(|it| it.expires > now).min_by_key(|it| it.expires) {
        Some(next) if next.expires < now + RENEWAL_NOTICE => Check::warning(name, next.to_string(), fix),
        Some(next) => Check::ok(name, next.to_string()),
        None => Check::error(name, all.iter().max_by_key(|it| it.expires)?.to_string(), fix),
    })
}

async fn brokers(cluster: &Cluster, connection: &Connection, desired: &Desired) -> Check {
    let silent: Vec<String> = reachability::silent(cluster, connection).await.iter().map(ToString::to_string).collect();
    if !silent.is_empty() {
        let fix = "start these brokers, or make their `advertised.listeners` reachable from this machine";
        return Check::error("brokers", silent.join("; "), fix);
    }
    let count = cluster.broker_count();
    match desired.topics.iter().find(|(_, topic)| topic.replication_factor as usize > count) {
        Some((name, topic)) => Check::error(
            "brokers",
            format!("{count} reachable, but topic `{name}` has {} replicas", topic.replication_factor),
            "start the missing brokers, or lower `replication_factor` in this environment",
        ),
        None => Check::ok("brokers", format!("{count} reachable")),
    }
}

async fn version(cluster: &Cluster) -> Check {
    match cluster.minimum_version().await {
        Some(release) => Check::ok("version", format!("Kafka {release} or later")),
        None => Check::warning(
            "version",
            "the brokers lack APIs of Kafka 3.0",
            "upgrade them; until then, producers need the ACL IdempotentWrite on the cluster",
        ),
    }
}

fn registry(endpoint: &RegistryEndpoint, connection: &Connection) -> Vec<Check> {
    let own = connection.registry_credentials(endpoint);
    let mut checks = credentials(&own, ["registry certificate", "registry token"]);
    let ca_file =
        own.ca_file().filter(|file| endpoint.url.starts_with("https:") && Some(*file) != connection.ca_file());
    checks.extend(ca_file.and_then(|file| authority("registry CA", file)));
    if has_error(&checks) {
        return checks;
    }
    let listed = Client::of(endpoint, connection).and_then(|client| {
        client.subjects(Listing::default()).map_err(|refusal| client.error("list its subjects", refusal))
    });
    checks.push(match listed {
        Ok(subjects) => {
            Check::ok("registry", format!("readable, subjects: {}; write access is not checked", subjects.len()))
        }
        Err(error) => Check::failed("registry", &error),
    });
    checks
}

fn has_error(checks: &[Check]) -> bool {
    checks.iter().any(|check| check.status == CheckStatus::Error)
}

async fn blocking(checks: impl FnOnce() -> Vec<Check> + Send + 'static) -> Vec<Check> {
    tokio::task::spawn_blocking(checks).await.expect("a check neither panics nor is cancelled while it is awaited")
}
