//! The public items of the libraries still resolve under their released paths, without a deprecation warning.
//!
//! From 0.2.0 on, `api-guard` checks the whole API.

#![deny(deprecated)]
#![allow(unused_imports, elided_lifetimes_in_paths, reason = "the imports are the test")]

macro_rules! imports {
    ($($module:ident)::+: $($name:ident)+) => {
        const _: () = {
            use $($module)::+::{$($name as _),+};
        };
    };
}

macro_rules! fields {
    ($($owner:ident)::+: $($name:ident)+) => {
        const _: fn(&$($owner)::+) = |value| {
            $(_ = &value.$name;)+
        };
    };
}

macro_rules! methods {
    ($owner:ty: $($name:ident)+) => {
        const _: fn() = || {
            $(_ = <$owner>::$name;)+
        };
    };
}

include!("../fixtures/released/0.2.0-beta/libraries.rs");

/// Destructures a struct without `..`, which a new field would break.
macro_rules! complete {
    ($($owner:ident)::+: $($name:ident)+) => {
        const _: fn(&$($owner)::+) = |value| {
            let $($owner)::+ { $($name: _),+ } = value;
        };
    };
}

// These five structs had private fields in 0.2.0, so its recorded API does not show that programs can build them.
complete!(topology::ir::Service: name declared doc owner was principal instances instances_location settings implementation
    image workload kind);
complete!(topology::ir::ServiceSettings: instances principal image workload);
complete!(topology::ir::PolicyRules: matching cleanup constraints);
complete!(topology::ir::Policy: name reason severity environments topics services connectors schemas exemptions);
complete!(topology::ir::Overrides: defaults topics services connectors namespace);
