//! Checks for `doctor` that the workers can run the declared connectors.

use super::client::ConnectClient;
use super::model::DesiredConnector;
use super::observe::NO_WORKERS;
use crate::client::connection::Connection;
use crate::model::check::Check;
use crate::model::error::Error;
use crate::resource::state::Desired;

const NAME: &str = "connect";

/// `None` if no connector is declared. `cluster_id` is that of the brokers, if they have responded.
pub(crate) fn check(connection: &Connection, desired: &Desired, cluster_id: Option<&str>) -> Option<Check> {
    let checked = || match ConnectClient::of(connection)? {
        Some(client) => workers(&client, desired, cluster_id),
        None => Ok(Check::warning(NAME, format!("not checked: {NO_WORKERS}"), "run `topology up`")),
    };
    (!desired.connectors.is_empty()).then(|| checked().unwrap_or_else(|error| Check::failed(NAME, &error)))
}

fn workers(client: &ConnectClient, desired: &Desired, cluster_id: Option<&str>) -> Result<Check, Error> {
    let (theirs, classes) = (client.kafka_cluster_id()?, client.classes()?);
    let is_redirected = desired.connectors.values().all(DesiredConnector::is_redirected);
    if let Some((own, theirs)) =
        cluster_id.zip(theirs).filter(|(own, theirs)| *own != theirs.as_str() && !is_redirected)
    {
        let detail = format!("the workers use Kafka cluster `{}`, but this is cluster `{own}`", theirs.escape_debug());
        return Ok(Check::error(NAME, detail, "correct `connect.url`"));
    }
    let mut declared = desired.connectors.values().filter_map(|it| Some(it.config.get("connector.class")?.written()));
    Ok(match declared.find(|class| !classes.iter().any(|known| known.is_named(class))) {
        Some(class) => Check::error(
            NAME,
            format!("the workers do not have the class `{class}`"),
            "install its plugin on the workers; `up` installs those that `plugins` lists",
        ),
        None => Check::ok(NAME, format!("{} has every declared class; write access is not checked", client.url())),
    })
}
