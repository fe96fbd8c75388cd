//! The input of the exports that run services.

use topology::internal::ir::{Environment, Topology};

use crate::resources::Resources;
use crate::{Console, Credentials, ImagePattern};

/// A topology as it is to be deployed in one environment.
#[derive(Clone, Copy, Debug)]
pub struct Deployment<'a> {
    /// The topology.
    pub topology: &'a Topology,
    /// The environment to deploy to.
    pub environment: &'a Environment,
    /// The topics and subjects that must exist there.
    pub resources: &'a Resources,
    /// How images are named. Default: `TOPOLOGY-SERVICE:latest`.
    pub image: Option<&'a ImagePattern>,
    /// Which secrets the services get.
    pub credentials: Credentials,
    /// The console, if it is deployed too.
    pub console: Option<Console<'a>>,
}
