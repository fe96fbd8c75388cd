//! Registers schemas.

use super::subjects::{SubjectResponse, Versions};
use crate::desired::DesiredSubject;
use crate::plan::{PlannedReference, RegisterSchema};
use crate::registry::{Client, Refusal, SchemaReference, request};

/// Registers a schema. Each reference gets the version from the plan, or else the version that this run has registered.
pub(super) fn register(
    change: RegisterSchema,
    known: &Versions,
) -> impl FnOnce(&Client) -> Result<SubjectResponse, Refusal> + use<> {
    let version = |to: &PlannedReference| to.version.or_else(|| known.get(&to.subject).copied());
    let versions: Vec<Option<u32>> = change.contract.references.iter().map(version).collect();
    move |client| {
        let RegisterSchema { subject, schema, contract, .. } = change;
        let mut references = Vec::with_capacity(versions.len());
        for (to, version) in contract.references.into_iter().zip(versions) {
            let version = match version {
                Some(version) => Some(version),
                // Old registries return only the id of a registered schema, not its version.
                None => client.latest(to.subject.as_str())?.map(|latest| latest.version),
            };
            let version = version.and_then(|version| i32::try_from(version).ok()).unwrap_or(-1);
            references.push(SchemaReference { name: to.name, subject: to.subject.into(), version });
        }
        let wanted = DesiredSubject {
            metadata: contract.metadata,
            rules: contract.rules,
            ..DesiredSubject::new(contract.format, schema)
        };
        let normalize = contract.normalize.unwrap_or(false);
        let registered = client.register(subject.as_str(), &request(&wanted, references), normalize)?;
        Ok(SubjectResponse::Registered { id: registered.id, version: registered.version })
    }
}
