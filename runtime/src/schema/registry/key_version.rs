//! Finds the versions that a local schema can stand for: the one that keys are pinned to, or one in another notation.

use std::collections::HashSet;

use serde_json::Value;
use topology_codec::internal::{SchemaText, encode_identically};
use topology_codec::{Contract, SchemaFormat};

use super::writer::Fetched;
use super::{Registry, RegistryError, encoded, id_of};
use crate::schema::key_version::KeyVersion;

impl Registry {
    /// The id that records of a schema are written with: that of the `pinned` version, or else its own in `subject`.
    pub(crate) async fn writer_id(
        &self,
        subject: &str,
        contract: &'static Contract,
        pinned: Option<&KeyVersion>,
    ) -> Result<u32, RegistryError> {
        let Some(pinned) = pinned else { return self.look_up(subject, contract).await };
        let wanted = pinned.clone();
        let compare =
            move |this: &Self| this.compare_version(this.version_or_only(&wanted)?, &wanted.subject, contract);
        let (id, is_identical) = self.on_blocking_thread(compare).await?;
        if is_identical {
            return Ok(id);
        }
        // A registry can store the same schema in a notation that the comparison does not recognise.
        match self.look_up(&pinned.subject, contract).await {
            Ok(own) if own == id => Ok(id),
            Ok(_) | Err(RegistryError::NotFound { .. }) => Err(unusable(
                pinned,
                "encodes keys differently from the service's key schema; build the service with that version's schema",
            )),
            Err(error) => Err(error),
        }
    }

    /// The id of the newest version of `subject` that encodes records like `contract`. The id of a key selects its
    /// partition, so a key subject must have only one such version.
    pub(super) fn newest_identical(&self, subject: &str, contract: &Contract) -> Result<Option<u32>, RegistryError> {
        let path = format!("/subjects/{}/versions", encoded(subject));
        let mut found = None;
        for version in self.request(&path, None)?.as_array().into_iter().flatten().rev() {
            let body = self.request(&format!("{path}/{version}"), None)?;
            match self.compare_version(body, subject, contract)? {
                (id, true) if !subject.ends_with("-key") => return Ok(Some(id)),
                (_, true) if found.is_some() => return Ok(None),
                (id, true) => found = Some(id),
                (_, false) => {}
            }
        }
        Ok(found)
    }

    /// The id of a version, and whether it encodes records like `contract`.
    fn compare_version(&self, body: Value, subject: &str, contract: &Contract) -> Result<(u32, bool), RegistryError> {
        let fetched = Fetched { body, subject: subject.to_owned() };
        let mut references = Vec::new();
        self.references(&fetched, &mut HashSet::new(), &mut references)?;
        let body = fetched.body;
        let text = self.text(&body)?;
        let own_references: Vec<String> = contract.references.iter().map(|one| one.text.to_owned()).collect();
        let own = match contract.format {
            SchemaFormat::Avro => SchemaText { text: contract.definition, references: &[] },
            SchemaFormat::Protobuf | SchemaFormat::Json => {
                SchemaText { text: contract.text, references: &own_references }
            }
        };
        let is_identical = body["schemaType"].as_str().unwrap_or("AVRO") == contract.format.as_str()
            && encode_identically(
                contract.format,
                contract.name,
                own,
                SchemaText { text: &text, references: &references },
            );
        Ok((id_of(&body).ok_or_else(|| self.unexpected("an id"))?, is_identical))
    }

    /// The pinned version, even if it is soft-deleted. If it does not exist, the subject's only version stands in.
    fn version_or_only(&self, pinned: &KeyVersion) -> Result<Value, RegistryError> {
        let path = format!("/subjects/{}/versions", encoded(&pinned.subject));
        match self.request(&format!("{path}/{}?deleted=true", pinned.version), None) {
            Err(RegistryError::NotFound { .. }) => {}
            found => return found,
        }
        let versions = self.request(&path, None)?;
        if let Some([only]) = versions.as_array().map(Vec::as_slice) {
            return self.request(&format!("{path}/{only}"), None);
        }
        Err(unusable(pinned, "does not exist; override it for this environment, which sets TOPOLOGY_KEY_VERSIONS"))
    }
}

fn unusable(pinned: &KeyVersion, problem: &'static str) -> RegistryError {
    RegistryError::KeyVersion { subject: pinned.subject.clone(), version: pinned.version, problem }
}
