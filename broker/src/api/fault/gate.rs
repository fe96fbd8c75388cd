//! Applies the active faults to a request before it is handled.

use std::time::Duration;

use kafka_protocol::messages::{ApiKey, RequestKind, ResponseKind};

use super::{Fault, FaultEffect, RequestFault, error_response, inject, isolation};
use crate::api::machine::Machine;

/// What the active faults do to a request.
#[derive(Debug)]
pub(crate) enum Gate {
    /// Handle the request normally.
    Pass,
    /// Handle the request, then close the connection without a response.
    DropResponse,
    /// Wait until the active faults change, then check again.
    Hold,
    /// Handle the request after this delay.
    Delay(Duration),
    /// Send this response without handling the request.
    Respond(Box<ResponseKind>),
    /// Close the connection without handling the request.
    Close,
}

/// The attributes of a request that faults match on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RequestInfo<'a> {
    pub(crate) broker: i32,
    pub(crate) client_id: &'a str,
    pub(crate) api: ApiKey,
    pub(crate) version: i16,
    pub(crate) body: &'a RequestKind,
}

/// Decides what happens to a request, and counts a hit for the fault that matches it.
pub(crate) fn gate(machine: &mut Machine, info: RequestInfo<'_>) -> Gate {
    if is_blocked(machine, info.broker) {
        return Gate::Hold;
    }
    if machine.faults.is_isolated(info.broker) && isolation::needs_controller(info.body) {
        return Gate::Hold;
    }
    let api = format!("{:?}", info.api);
    let applies = |fault: &Fault| match fault {
        Fault::Requests(filter) => matches(filter, info, &api),
        _ => false,
    };
    let Some(active_fault) = machine.faults.active.values_mut().find(|active_fault| applies(&active_fault.fault))
    else {
        return Gate::Pass;
    };
    active_fault.hits += 1;
    let (id, hits) = (active_fault.id, active_fault.hits);
    let Fault::Requests(filter) = active_fault.fault.clone() else { return Gate::Pass };
    if filter.times.is_some_and(|times| hits >= u64::from(times)) {
        // Lifting a request fault changes no metadata, so it cannot fail.
        drop(inject::clear(machine, id));
    }
    match filter.mishap {
        FaultEffect::Delay { millis } => Gate::Delay(Duration::from_millis(millis)),
        FaultEffect::Disconnect => Gate::Close,
        FaultEffect::LoseAnswer => Gate::DropResponse,
        FaultEffect::Fail { error } => error_response::error(&error)
            .and_then(|error| error_response::build(info.body, info.version, error))
            .map_or(Gate::Close, |response| Gate::Respond(Box::new(response))),
    }
}

/// Whether a broker currently holds back all responses.
pub(crate) fn is_blocked(machine: &Machine, broker: i32) -> bool {
    machine.faults.is_frozen(broker)
}

fn matches(filter: &RequestFault, info: RequestInfo<'_>, api: &str) -> bool {
    filter.api.as_ref().is_none_or(|filter| filter == api)
        && filter.broker.is_none_or(|filter| filter == info.broker)
        && filter.client_id.as_ref().is_none_or(|filter| filter == info.client_id)
}
