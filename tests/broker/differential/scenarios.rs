//! Lists the scenarios by subject, in the order in which they run.

mod admin;
mod alter_configs;
mod authorization;
mod clients;
mod cluster;
mod configs;
mod consumer_groups;
mod coordinators;
mod fetch;
mod group_admin;
mod groups;
mod migration;
mod offsets;
mod produce;
mod quotas;
mod reassignments;
mod sasl;
mod share;
mod topics;
mod transactions;

use crate::Scenario;

/// The scenarios that need a SASL listener.
const WITH_SASL: [&[Scenario]; 5] = [
    sasl::SCENARIOS,
    authorization::topics::SCENARIOS,
    authorization::groups::SCENARIOS,
    authorization::transactions::SCENARIOS,
    authorization::cluster::SCENARIOS,
];

pub(crate) fn all() -> impl Iterator<Item = Scenario> {
    let before = [
        cluster::SCENARIOS,
        configs::SCENARIOS,
        alter_configs::SCENARIOS,
        admin::SCENARIOS,
        reassignments::SCENARIOS,
        quotas::SCENARIOS,
    ];
    let after = [
        topics::SCENARIOS,
        produce::SCENARIOS,
        fetch::SCENARIOS,
        coordinators::SCENARIOS,
        groups::SCENARIOS,
        group_admin::SCENARIOS,
        consumer_groups::SCENARIOS,
        migration::SCENARIOS,
        offsets::SCENARIOS,
        share::SCENARIOS,
        transactions::begin::SCENARIOS,
        transactions::offsets::SCENARIOS,
        transactions::end::SCENARIOS,
        transactions::admin::SCENARIOS,
        clients::SCENARIOS,
    ];
    before.into_iter().chain(WITH_SASL).chain(after).flatten().copied()
}

pub(crate) fn need_sasl(name: &str) -> bool {
    WITH_SASL.into_iter().flatten().any(|(known, _)| *known == name)
}
