//! Resolves `sink`, with `choose` and `partition`.

use super::super::declared::Declared;
use super::super::fields::{Field, Fields};
use super::super::service::list;
use super::mapping;
use crate::findings::Findings;
use crate::internal::ir::{Sink, TopicId};
use crate::syntax::Kind;

/// Reads a sink's topic or list of topics. For a list without `choose`, the type of each record selects its topic.
pub(super) fn resolve<'t>(
    fields: &Fields<'t>,
    operation: &Field<'t>,
    declared: &Declared<'t, TopicId>,
    findings: &mut Findings,
) -> Option<Sink> {
    let (topics, choice) = match (operation.value.kind(), fields.get("choose")) {
        (Kind::Sequence(_), _) | (_, Some(_)) => {
            let choice =
                fields.get("choose").map_or(Some(None), |field| mapping::expression(&field, findings).map(Some));
            (list(operation, declared, findings).filter(|topics| !topics.is_empty()), choice)
        }
        _ => (declared.find(operation, findings).map(|topic| vec![topic]), Some(None)),
    };
    let partition = fields.get("partition").map_or(Some(None), |field| mapping::expression(&field, findings).map(Some));
    Some(Sink { topics: topics?, choice: choice?, partition: partition? })
}
