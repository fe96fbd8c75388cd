//! The state machine of the whole cluster. It takes a request and the current time, and returns a response and effects.
//!
//! It owns all state and uses no sockets and no clock. Tests can therefore drive groups, transactions and logs in
//! simulated time, and reproduce any failure. It accesses the disk only through [`Logs`] and the [`Journal`].
//!
//! A handler that cannot respond yet parks the request under its [`RequestId`], like a delayed operation in Kafka's
//! purgatory, and responds later with [`Machine::reply`]. Each component registers its deadlines with
//! [`Machine::wake_at`], and checks them in its `tick` function.

pub(crate) mod commit;
pub(crate) mod context;
pub(crate) mod dispatch;
pub(crate) mod outcome;
#[cfg(test)]
mod fixtures;

use std::net::IpAddr;

pub(crate) use context::{Connection, ConnectionId, Context};
pub(crate) use outcome::{Effect, Outcome, RequestId};

use crate::api::admin::Admin;
use crate::api::controller::Controller;
use crate::api::data::Data;
use crate::api::fault::Faults;
use crate::api::group::Groups;
use crate::api::log_cleaner::Cleaner;
use crate::api::quota::Quotas;
use crate::api::schema_validation::Schemas;
use crate::api::security::Security;
use crate::api::security::sasl::Exchange;
use crate::api::share::Shares;
use crate::api::transaction::Transactions;
use crate::protocol::Timestamp;
use crate::storage::config::{ClusterConfig, Settings};
use crate::storage::log::Logs;
use crate::storage::metadata::Metadata;
use crate::storage::metadata::journal::Journal;

/// The state of the cluster.
#[derive(Debug)]
pub(crate) struct Machine {
    pub(crate) settings: Settings,
    pub(crate) metadata: Metadata,
    pub(crate) journal: Journal,
    pub(crate) logs: Logs,
    pub(crate) cleaner: Cleaner,
    pub(crate) admin: Admin,
    pub(crate) data: Data,
    pub(crate) groups: Groups,
    pub(crate) shares: Shares,
    pub(crate) transactions: Transactions,
    pub(crate) quotas: Quotas,
    pub(crate) security: Security,
    pub(crate) faults: Faults,
    pub(crate) controller: Controller,
    pub(crate) schemas: Schemas,
    now: Timestamp,
    /// How far the cluster's clock is ahead of the wall clock.
    shift: Timestamp,
    deadline: Option<Timestamp>,
    effects: Vec<Effect>,
}

impl Machine {
    /// Creates a state machine from opened storage. Call [`recover`](Machine::recover) before the first request.
    pub(crate) fn new(settings: Settings, metadata: Metadata, journal: Journal, logs: Logs, now: Timestamp) -> Self {
        let security = Security::new(&settings);
        let quotas = Quotas::new(&settings.configs);
        Self {
            settings,
            metadata,
            journal,
            logs,
            cleaner: Cleaner::default(),
            admin: Admin::default(),
            data: Data::default(),
            groups: Groups::default(),
            shares: Shares::default(),
            transactions: Transactions::default(),
            quotas,
            security,
            faults: Faults::default(),
            controller: Controller::default(),
            schemas: Schemas::default(),
            now,
            shift: 0,
            deadline: None,
            effects: Vec::new(),
        }
    }

    /// Restores the state of the controller, and loads the coordinators' state from the internal topics.
    pub(crate) fn recover(&mut self) {
        crate::api::log_cleaner::recover(self);
        crate::api::controller::recover(self);
        crate::api::transaction::recover(self);
        crate::api::group::recover(self);
        crate::api::share::recover(self);
    }

    /// Returns a view of the effective configs.
    pub(crate) fn config(&self) -> ClusterConfig<'_> {
        ClusterConfig { metadata: &self.metadata, settings: &self.settings }
    }

    /// Returns the time of the current request or tick.
    pub(crate) fn now(&self) -> Timestamp {
        self.now
    }

    /// Advances the cluster's clock to the wall-clock time plus the shift. This never moves the clock backwards.
    pub(crate) fn advance_time(&mut self, wall: Timestamp) {
        self.now = self.now.max(wall + self.shift);
        self.logs.set_now(self.now);
    }

    /// Shifts the cluster's clock forward or back, and schedules a tick for the timers that become due.
    pub(crate) fn shift_clock(&mut self, by: Timestamp) {
        self.shift += by;
        self.now += by;
        if by < 0 {
            self.controller.reset_timers();
        }
        self.logs.set_now(self.now);
        self.wake_at(self.now);
    }

    /// Returns how far the cluster's clock is ahead of the wall clock.
    pub(crate) fn clock_shift(&self) -> Timestamp {
        self.shift
    }

    /// Advances the clock, and lets every component process its expired deadlines. Returns the wall-clock time of the
    /// next tick.
    pub(crate) fn tick(&mut self, wall: Timestamp) -> Option<Timestamp> {
        self.advance_time(wall);
        self.deadline = None;
        crate::api::controller::tick(self);
        crate::api::transaction::tick(self);
        crate::api::group::tick(self);
        crate::api::share::tick(self);
        crate::api::data::tick(self);
        crate::api::quota::tick(self);
        crate::api::log_cleaner::tick(self);
        self.deadline()
    }

    /// Returns the earliest deadline, in wall-clock time.
    pub(crate) fn deadline(&self) -> Option<Timestamp> {
        self.deadline.map(|at| at - self.shift)
    }

    /// Requests a tick no later than `at`. Every tick clears the deadline, so a component's `tick` must renew it.
    pub(crate) fn wake_at(&mut self, at: Timestamp) {
        self.deadline = Some(self.deadline.map_or(at, |current| current.min(at)));
    }

    /// Responds to a parked request. The server discards the response if the connection has closed.
    pub(crate) fn reply(&mut self, request_id: RequestId, response: impl Into<kafka_protocol::messages::ResponseKind>) {
        let mut response = Box::new(response.into());
        crate::api::quota::enforce::end_parked(self, request_id, &mut response);
        self.effects.push(Effect::Reply(request_id, response));
    }

    /// Queues an effect for the server to perform.
    pub(crate) fn effect(&mut self, effect: Effect) {
        self.effects.push(effect);
    }

    pub(crate) fn take_effects(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.effects)
    }

    /// Drops the state of a closed connection, including its parked requests.
    pub(crate) fn disconnected(&mut self, connection: ConnectionId) {
        crate::api::admin::disconnected(self, connection);
        crate::api::data::disconnected(self, connection);
        crate::api::share::disconnected(self, connection);
        crate::api::quota::disconnected(self, connection);
    }

    /// Rejects all further writes, so that the data on disk stays consistent during shutdown.
    pub(crate) fn close(&mut self) {
        self.logs.set_full(|_| true);
        self.journal.close();
    }

    /// Creates the state of a connection that a broker's listener has accepted.
    pub(crate) fn connected(&mut self, id: ConnectionId, broker: i32, listener: &str, peer: IpAddr) -> Connection {
        let mut connection = Connection::new(id, broker, listener, peer);
        if self.security.sasl(listener).is_some() {
            connection.sasl = Exchange::required();
        }
        connection
    }
}
