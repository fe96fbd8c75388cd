//! Records which cluster an environment's data belongs to, and refuses to reuse the data for a different cluster.
//!
//! Kafka itself would start on data of another version or cluster size, and then fail in ways that are hard to
//! diagnose.

use std::io;

use serde::{Deserialize, Serialize};

use super::{ClusterSpec, Coordination};
use crate::Error;
use crate::distribution::KafkaVersion;
use crate::folder::{EnvironmentFolder, create_folder, write_atomically};
use crate::proc::identity::random;

/// The cluster that wrote the data, in `kafka/cluster.json`.
#[derive(Debug, Serialize, Deserialize)]
struct ClusterMarker {
    cluster_id: String,
    version: KafkaVersion,
    brokers: u8,
    coordination: Coordination,
}

/// Returns the cluster id of the existing data, after checking that it matches `spec`. Generates an id if there is no
/// data.
pub(super) fn check_or_write(folder: &EnvironmentFolder, spec: &ClusterSpec) -> Result<String, Error> {
    let path = folder.kafka().join("cluster.json");
    let text = match folder.files().read(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return write_new(folder, spec),
        Err(error) => return Err(Error::file("read", &path)(error)),
    };
    let marker: ClusterMarker = serde_json::from_slice(&text).map_err(|source| Error::Corrupt { path, source })?;
    let found = describe(&marker.version, marker.brokers, marker.coordination);
    let wanted = describe(&spec.version, spec.brokers, spec.coordination);
    if found == wanted {
        Ok(marker.cluster_id)
    } else {
        Err(Error::DataOfAnother { path: folder.kafka(), found, wanted })
    }
}

fn write_new(folder: &EnvironmentFolder, spec: &ClusterSpec) -> Result<String, Error> {
    let marker = ClusterMarker {
        cluster_id: new_cluster_id()?,
        version: spec.version.clone(),
        brokers: spec.brokers,
        coordination: spec.coordination,
    };
    create_folder(&folder.kafka())?;
    let path = folder.kafka().join("cluster.json");
    let text = serde_json::to_vec_pretty(&marker).map_err(|source| Error::Corrupt { path: path.clone(), source })?;
    write_atomically(&path, &text)?;
    Ok(marker.cluster_id)
}

fn describe(version: &KafkaVersion, brokers: u8, coordination: Coordination) -> String {
    let plural = if brokers == 1 { "" } else { "s" };
    format!("Apache Kafka {version} with {brokers} broker{plural} and `{}`", coordination.as_str())
}

/// Generates a cluster id as Kafka does: 16 random bytes as 22 URL-safe base64 characters, with no leading hyphen.
fn new_cluster_id() -> Result<String, Error> {
    const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    loop {
        let bits = u128::from_be_bytes(random()?);
        // 128 bits are 21 digits of 6 bits and one of 2, which base64 pads with zeros on the right.
        let digit = |index: u32| {
            let value = if index < 21 { bits >> (128 - 6 * (index + 1)) } else { bits << 4 };
            char::from(ALPHABET[(value & 0x3f) as usize])
        };
        let id: String = (0..22).map(digit).collect();
        if !id.starts_with('-') {
            return Ok(id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cluster_ids_are_22_characters_of_base64() {
        let id = new_cluster_id().unwrap();
        assert_eq!(id.len(), 22);
        assert!(!id.starts_with('-') && id.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte)));
        assert!("AQgw".contains(id.chars().last().unwrap()), "the last digit has two bits: {id}");
    }
}
