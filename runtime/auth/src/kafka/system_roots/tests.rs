//! Checks which clients search for the system's CA certificates.

use super::{LOCATION, Path, probe_unless_in};

#[test]
fn only_a_client_without_its_own_ca_searches_the_system() {
    for (name, expected) in [("client.id", Some("probe")), (LOCATION, Some("own")), ("ssl.ca.pem", None)] {
        let mut properties = rdkafka::ClientConfig::new();
        probe_unless_in(Path::new("/nonexistent"), properties.set(name, "own"));
        assert_eq!(properties.get(LOCATION), expected);
    }
}
