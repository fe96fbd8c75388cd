//! Where records are written: `sink`, with `choose` and `partition`.

use super::super::declared::Declared;
use super::super::fields::{Field, Fields};
use super::mapping;
use crate::findings::Findings;
use crate::ir::{Sink, TopicId};
use crate::source::Spanned;
use crate::syntax::Kind;

/// Reads a topic, or a list of them with what chooses one.
pub(super) fn resolve<'t>(
    fields: &Fields<'t>,
    operation: &Field<'t>,
    declared: &Declared<'t, TopicId>,
    findings: &mut Findings,
) -> Option<Sink> {
    let (topics, choice) = match (operation.value.kind(), fields.get("choose")) {
        (Kind::Sequence(_), _) | (_, Some(_)) => {
            let choice = fields.require("choose", "EXPRESSION", findings);
            (
                listed(operation, declared, findings),
                choice.and_then(|field| mapping::expression(&field, findings)).map(Some),
            )
        }
        _ => (declared.find(operation, findings).map(|topic| vec![topic]), Some(None)),
    };
    let partition = fields.get("partition").map_or(Some(None), |field| mapping::expression(&field, findings).map(Some));
    Some(Sink { topics: topics?, choice: choice?, partition: partition? })
}

fn listed<'t>(
    operation: &Field<'t>,
    declared: &Declared<'t, TopicId>,
    findings: &mut Findings,
) -> Option<Vec<Spanned<TopicId>>> {
    const EXPECTED: &str = "a list of two different topics or more";
    let items = operation.items(EXPECTED, findings)?;
    // Each is looked up, so that all mistakes are reported.
    let found: Vec<_> = items.iter().map(|value| declared.find(&Field { value, ..*operation }, findings)).collect();
    let topics: Vec<Spanned<TopicId>> = found.into_iter().collect::<Option<_>>()?;
    let repeats = |place: usize| topics[..place].iter().any(|earlier| earlier.value == topics[place].value);
    if topics.len() < 2 || (0..topics.len()).any(repeats) {
        return operation.mismatch(EXPECTED, findings);
    }
    Some(topics)
}
