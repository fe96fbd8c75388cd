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
    Mute,
    /// Wait until the active faults change, then check again.
    Hold,
    /// Handle the request after this delay.
    Delay(Duration),
    /// Send this response without handling the request.
    Answer(Box<ResponseKind>),
    /// Close the connection without handling the request.
    Close,
}

/// The attributes of a request that faults match on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Asked<'a> {
    pub(crate) broker: i32,
    pub(crate) client_id: &'a str,
    pub(crate) api: ApiKey,
    pub(crate) version: i16,
    pub(crate) body: &'a RequestKind,
}

/// Decides what happens to a request, and counts a hit for the fault that matches it.
pub(crate) fn gate(machine: &mut Machine, asked: Asked<'_>) -> Gate {
    if is_held(machine, asked.broker) {
        return Gate::Hold;
    }
    if machine.faults.is_isolated(asked.broker) && isolation::needs_controller(asked.body) {
        return Gate::Hold;
    }
    let api = format!("{:?}", asked.api);
    let meets = |fault: &Fault| match fault {
        Fault::Requests(chosen) => matches(chosen, asked, &api),
        _ => false,
    };
    let Some(known) = machine.faults.standing.values_mut().find(|known| meets(&known.fault)) else { return Gate::Pass };
    known.hits += 1;
    let (id, hits) = (known.id, known.hits);
    let Fault::Requests(chosen) = known.fault.clone() else { return Gate::Pass };
    if chosen.times.is_some_and(|times| hits >= u64::from(times)) {
        // Lifting a request fault changes no metadata, so it cannot fail.
        drop(inject::clear(machine, id));
    }
    match chosen.mishap {
        FaultEffect::Delay { millis } => Gate::Delay(Duration::from_millis(millis)),
        FaultEffect::Disconnect => Gate::Close,
        FaultEffect::LoseAnswer => Gate::Mute,
        FaultEffect::Fail { error } => error_response::error(&error)
            .and_then(|error| error_response::refuse(asked.body, asked.version, error))
            .map_or(Gate::Close, |response| Gate::Answer(Box::new(response))),
    }
}

/// Whether a broker currently holds back all responses.
pub(crate) fn is_held(machine: &Machine, broker: i32) -> bool {
    machine.faults.is_frozen(broker)
}

fn matches(chosen: &RequestFault, asked: Asked<'_>, api: &str) -> bool {
    chosen.api.as_ref().is_none_or(|chosen| chosen == api)
        && chosen.broker.is_none_or(|chosen| chosen == asked.broker)
        && chosen.client_id.as_ref().is_none_or(|chosen| chosen == asked.client_id)
}
