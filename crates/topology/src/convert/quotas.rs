//! Converts the client quotas of other tools.

use schema::internal::CollectMap as _;

use super::draft::Draft;
use super::node::Section;
use crate::internal::ir::{Clients, Limits, Quota, Trait, Usage};

/// The camel-case quota names that some tools use. The other tools use Kafka's names.
const USAGES: [(&str, Usage); 4] = [
    ("producerByteRate", Usage::ProducerByteRate),
    ("consumerByteRate", Usage::ConsumerByteRate),
    ("requestPercentage", Usage::RequestPercentage),
    ("controllerMutationRate", Usage::ControllerMutationRate),
];

/// Converts the limits of a section to a quota for these clients. An entity without a name is Kafka's default entity.
pub(super) fn take(clients: &[(Trait, Option<String>)], section: &mut Section, draft: &mut Draft) {
    let mut limits = Limits::new();
    for (word, usage) in USAGES {
        for key in [word, usage.as_str()] {
            let Some(number) = section.take(key) else { continue };
            let limit = number.part().and_then(|text| {
                let limit = text.parse::<f64>().ok().and_then(|limit| limit.try_into().ok());
                limit.ok_or_else(|| format!("`{text}` is not a positive number"))
            });
            match limit {
                Ok(limit) => drop(limits.insert(usage, limit)),
                Err(why) => draft.unresolved(number.place, &format!("`{key}`"), &section.of, &why),
            }
        }
    }
    let quota = Quota { clients: Clients(clients.iter().cloned().collect_map()), limits };
    if !quota.limits.is_empty() && !draft.found.access.quotas.contains(&quota) {
        draft.found.access.quotas.push(quota);
    }
}
