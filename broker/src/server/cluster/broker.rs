//! Injects faults into a single broker of a running cluster.

use crate::api::fault::{Fault, inject};
use crate::error::FaultError;
use crate::server::net::shared::Shared;

/// A handle to one broker of a running cluster. Each method returns after its change has taken effect.
#[derive(Clone, Copy, Debug)]
pub struct BrokerHandle<'a> {
    pub(crate) shared: &'a Shared,
    pub(crate) id: i32,
}

impl BrokerHandle<'_> {
    /// Shuts the broker down: it closes its connections, refuses new ones, and its partitions get new leaders. Its
    /// ports stay reserved.
    ///
    /// # Errors
    ///
    /// Fails if the broker does not exist or is already stopped.
    pub fn stop(&self) -> Result<(), FaultError> {
        self.inject(Fault::BrokerStopped { broker: self.id })
    }

    /// Restarts the broker on the same ports.
    ///
    /// # Errors
    ///
    /// Fails if the broker is not stopped.
    pub fn start(&self) -> Result<(), FaultError> {
        self.lift(&Fault::BrokerStopped { broker: self.id })
    }

    /// Makes the broker hang: it accepts connections and requests, but sends no responses.
    ///
    /// # Errors
    ///
    /// Fails if the broker does not exist or is already frozen.
    pub fn freeze(&self) -> Result<(), FaultError> {
        self.inject(Fault::BrokerFrozen { broker: self.id })
    }

    /// Resumes a frozen broker, which then responds to the requests that it received while frozen.
    ///
    /// # Errors
    ///
    /// Fails if the broker is not frozen.
    pub fn thaw(&self) -> Result<(), FaultError> {
        self.lift(&Fault::BrokerFrozen { broker: self.id })
    }

    /// Simulates a network partition between this broker and the other brokers. Clients can still reach it.
    ///
    /// # Errors
    ///
    /// Fails if the broker does not exist or is already isolated.
    pub fn isolate(&self) -> Result<(), FaultError> {
        self.inject(Fault::BrokerIsolated { broker: self.id })
    }

    /// Reconnects an isolated broker to the other brokers.
    ///
    /// # Errors
    ///
    /// Fails if the broker is not isolated.
    pub fn rejoin(&self) -> Result<(), FaultError> {
        self.lift(&Fault::BrokerIsolated { broker: self.id })
    }

    /// Simulates a full disk, so that the broker's appends fail.
    ///
    /// # Errors
    ///
    /// Fails if the broker does not exist or its disk is already full.
    pub fn fill_disk(&self) -> Result<(), FaultError> {
        self.inject(Fault::DiskFull { broker: Some(self.id) })
    }

    /// Reverts [`fill_disk`](Self::fill_disk).
    ///
    /// # Errors
    ///
    /// Fails if the broker's disk is not full.
    pub fn free_disk(&self) -> Result<(), FaultError> {
        self.lift(&Fault::DiskFull { broker: Some(self.id) })
    }

    fn inject(&self, fault: Fault) -> Result<(), FaultError> {
        self.shared.fault(|machine| inject::inject(machine, fault).map(drop))
    }

    fn lift(&self, fault: &Fault) -> Result<(), FaultError> {
        self.shared.fault(|machine| inject::lift(machine, fault))
    }
}
