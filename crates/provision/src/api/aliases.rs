//! The earlier names of renamed public items, grouped by the public module that exports them.

use crate::model::reply::Reply;

pub(super) mod root {
    #[doc(hidden)]
    pub use crate::facade::reads::recreate_topics as make_anew;
    #[doc(hidden)]
    pub use crate::model::run::Invocation as Errand;
    #[doc(hidden)]
    pub use crate::monitor::liveness::{ClusterLiveness as Pulse, LivenessPoller as BrokerFollower};
    #[doc(hidden)]
    pub use crate::monitor::poller::ClusterPoller as Follower;

    #[doc(hidden)]
    pub mod follower {
        pub use super::Follower;
    }

    #[doc(hidden)]
    pub mod pulse {
        pub use super::BrokerFollower;
    }
}

pub(super) mod desired {
    #[doc(hidden)]
    pub use crate::resource::acl::model::DesiredAcl as DesiredRight;
}

pub(super) mod observed {
    #[doc(hidden)]
    pub use crate::monitor::liveness::{BrokerLiveness as BrokerPulse, ClusterLiveness as Pulse};
    #[doc(hidden)]
    pub use crate::resource::acl::model::ObservedAcl as ObservedRight;
}

pub(super) mod runs {
    #[doc(hidden)]
    pub use super::root::Errand;
}

pub(super) mod plan {
    #[doc(hidden)]
    pub use crate::resource::ownership::ClaimRepair as MendedClaim;
}

pub(super) mod liveness {
    #[doc(hidden)]
    pub use super::root::BrokerFollower;
}

impl<T> Reply<T> {
    #[doc(hidden)]
    pub fn told(&self) -> Option<&T> {
        self.available()
    }
}
