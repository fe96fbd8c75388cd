//! Reads the connectors of an import, whose secrets become variables.

use std::collections::BTreeMap;

use provision::Connection;
use provision::connect::ConnectClient;
use topology::import::Details;

use crate::failure::Failure;
use crate::terminal::Terminal;

/// Adds the connectors of the connection's Connect cluster, if it has one.
pub(super) fn read(connection: &Connection, details: &mut Details) -> Result<(), Failure> {
    let Some(client) = ConnectClient::of(connection)? else { return Ok(()) };
    details.connectors = client.connectors()?;
    details.connect = Some((client.url().to_owned(), client.has_password()));
    Ok(())
}

/// Names the variables that the new manifest needs, and returns a connection that has their current values.
pub(super) fn with_secrets(connection: Connection, details: &Details, terminal: Terminal) -> Connection {
    let secrets = details.connectors.iter().flat_map(|(name, connector)| connector.secrets(name));
    let secrets: BTreeMap<String, String> = secrets.map(|(variable, value)| (variable, value.to_owned())).collect();
    if !secrets.is_empty() {
        let names: Vec<&str> = secrets.keys().map(String::as_str).collect();
        terminal
            .report(&format!("the secrets of connectors were not copied; set these variables: {}", names.join(", ")));
    }
    connection.with_connector_variables(secrets)
}
