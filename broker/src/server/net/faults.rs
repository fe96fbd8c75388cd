//! Applies faults in the network layer: admits or blocks requests, and propagates changes of the active faults.

use std::sync::atomic::Ordering;

use kafka_protocol::messages::{ApiKey, ResponseKind};

use super::shared::Shared;
use crate::api::fault::gate::{self, Gate, RequestInfo};
use crate::api::machine::dispatch::Request;
use crate::api::machine::{Connection, Machine};
use crate::api::status::Status;

/// Whether and how a request is handled.
#[derive(Debug)]
pub(crate) enum Admission {
    Handle,
    /// Handle the request, then close the connection without a response.
    HandleAndDropResponse,
    /// Send this response without handling the request.
    Respond(Box<ResponseKind>),
    /// Close the connection without handling the request.
    Close,
}

impl Shared {
    /// Runs `work`, which changes faults or performs an action, and waits until the listeners have opened or closed
    /// accordingly.
    pub(crate) fn fault<T>(&self, work: impl FnOnce(&mut Machine) -> T) -> T {
        let result = self.with(|machine| {
            let result = work(machine);
            self.faulty.store(!machine.faults.is_empty(), Ordering::Release);
            result
        });
        self.changes.send_modify(|count| *count += 1);
        self.acceptors.wait_for_desired_state();
        result
    }

    /// Applies the active faults to a request, and waits while they delay or block it.
    pub(crate) async fn admit(&self, connection: &Connection, api: ApiKey, request: &Request) -> Admission {
        if !self.faulty.load(Ordering::Acquire) {
            return Admission::Handle;
        }
        let mut changes = self.changes.subscribe();
        loop {
            let (client_id, version) = (request.client_id.as_str(), request.version);
            let info = RequestInfo { broker: connection.broker, client_id, api, version, body: &request.body };
            match self.with(|machine| gate::gate(machine, info)) {
                Gate::Pass => return Admission::Handle,
                Gate::DropResponse => return Admission::HandleAndDropResponse,
                Gate::Respond(response) => return Admission::Respond(response),
                Gate::Close => return Admission::Close,
                Gate::Delay(time) => {
                    tokio::time::sleep(time).await;
                    return Admission::Handle;
                }
                Gate::Hold if changes.changed().await.is_err() => return Admission::Close,
                Gate::Hold => {}
            }
        }
    }

    /// Waits while a broker is frozen.
    pub(crate) async fn wait_while_frozen(&self, broker: i32) {
        if !self.faulty.load(Ordering::Acquire) {
            return;
        }
        let mut changes = self.changes.subscribe();
        while self.with(|machine| gate::is_blocked(machine, broker)) {
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    pub(crate) fn status(&self) -> Status {
        let status = self.with(|machine| crate::api::status::of(machine));
        Status { uptime_ms: u64::try_from(self.since.elapsed().as_millis()).unwrap_or(u64::MAX), ..status }
    }

    pub(crate) fn request_stop(&self) {
        self.stop.notify_one();
    }

    pub(crate) async fn stop_requested(&self) {
        self.stop.notified().await;
    }
}
