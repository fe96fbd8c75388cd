//! The renamed items of the other libraries still resolve under their released paths.

#![deny(deprecated)]
#![allow(unused_imports, reason = "the imports are the test")]

use provision::observed::{BrokerPulse, Pulse as _};
use provision::plan::MendedClaim;
use provision::pulse::BrokerFollower;
use provision::runs::Errand as _;
use provision::{Errand, Pulse, make_anew};
use records::misfit::Misfit;
use topology::ir::MISFIT;
