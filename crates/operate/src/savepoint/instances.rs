//! Stops and starts the instances of a processor around a change of its state.

use std::sync::atomic::Ordering;

use launch::supervisor::Action;

use super::{Paused, flow_digest};
use crate::event::Observer;
use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Group};
use crate::operations::processes;
use crate::operations::program::ServiceProgram;
use crate::{interrupt, pause};

/// The instances of a processor whose new build is `program`.
pub(crate) struct ProcessorInstances<'a> {
    context: &'a ClusterContext,
    program: &'a ServiceProgram<'a>,
    observer: &'a dyn Observer,
    group: Group,
    /// The processes of `topology up` that have been stopped.
    pub(crate) stopped: Vec<String>,
    /// Whether the instances were stopped before the change, and so do not continue if it fails.
    pub(crate) have_exited: bool,
}

impl<'a> ProcessorInstances<'a> {
    pub(crate) fn find(
        context: &'a ClusterContext,
        program: &'a ServiceProgram<'a>,
        observer: &'a dyn Observer,
    ) -> Result<Self, Failure> {
        let group = context.group(program.service.name.as_str())?;
        Ok(Self { context, program, observer, group, stopped: Vec::new(), have_exited: false })
    }

    /// Whether instances are running, and none of them belongs to `topology up`.
    pub(crate) fn are_external(&self) -> Result<bool, Failure> {
        Ok(!self.group.status.consumers.is_empty() && pause::supervised(self.context, &self.group)?.is_empty())
    }

    /// Waits until the user has stopped the external instances, and then stops those of `topology up`.
    pub(crate) fn stop_all(&mut self) -> Result<(), Failure> {
        let Self { context, observer, .. } = *self;
        let name = self.program.service.name.as_str();
        let (waited, signal) = interrupt::orderly(observer, |stop| {
            pause::wait_for_external_members(context, name, observer, || stop.load(Ordering::Relaxed))
        })?;
        waited?;
        if let Some(signal) = signal {
            return Err(Failure::interrupt(signal).help(format!("the state of `{name}` is unchanged")));
        }
        self.have_exited = true;
        self.stop_supervised()?;
        pause::wait_until_empty(context, &self.group)
    }

    pub(crate) fn stop_supervised(&mut self) -> Result<(), Failure> {
        let running = pause::supervised(self.context, &self.group)?;
        let running: Vec<String> = running.into_iter().map(|process| process.name).collect();
        self.control(Action::Stop, &running)?;
        self.stopped.extend(running);
        Ok(())
    }

    /// Stops the instances of `topology up`, and lets any other continue only if it has the new flow.
    pub(crate) fn replace(&mut self, paused: Paused) -> Result<(), Failure> {
        let stopped = self.stop_supervised();
        let ServiceProgram { topology, service, environment, .. } = *self.program;
        paused.resume(flow_digest(topology, service, Some(environment)));
        stopped
    }

    /// Whether the group had more members than `topology up` ran.
    pub(crate) fn had_external_members(&self) -> bool {
        self.group.status.consumers.len() > self.stopped.len()
    }

    /// Starts the stopped instances of `topology up` again.
    pub(crate) fn start(&self) -> Result<(), Failure> {
        self.control(Action::Start, &self.stopped)
    }

    fn control(&self, action: Action, names: &[String]) -> Result<(), Failure> {
        let Some(folder) = self.context.folder.as_ref().filter(|_| !names.is_empty()) else { return Ok(()) };
        processes::control(folder, action, names, self.observer).map(drop)
    }
}
