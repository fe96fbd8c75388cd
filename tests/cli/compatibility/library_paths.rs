//! The public items of the libraries still resolve under their released paths, without a deprecation warning.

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

include!("../../fixtures/released/0.2.0-beta/libraries.rs");

/// Matches an enum without a wildcard, which a new variant would break.
macro_rules! exhaustive {
    ($owner:ty: $($name:ident)+) => {
        const _: fn(&$owner) = |value| {
            type Owner = $owner;
            match value {
                $(Owner::$name { .. })|+ => {}
            }
        };
    };
}

/// Destructures a struct without `..`, which a new field would break.
macro_rules! complete {
    ($($owner:ident)::+: $($name:ident)+) => {
        const _: fn(&$($owner)::+) = |value| {
            let $($owner)::+ { $($name: _),+ } = value;
        };
    };
}

exhaustive!(console::Action: Move Restart Replay Elect Reassign Cancel);
exhaustive!(launch::Kind: Coordination Broker Registry Service Console);
exhaustive!(records::Payload: Nothing Bytes String Int Long Schema Unknown);
exhaustive!(topology::graph::Entry: Topic Schema Service);
complete!(topology::access::Need: principal right service reason place);
complete!(topology::convert::Converted: acls files left_out quotas topics unresolved users);
complete!(topology::effective::Effective: cluster environment format_version internal_topics services topics);
complete!(provision::Plan: format_version cluster_id registry desired_sha256 steps problems notices unchanged unchanged_rights
    unchanged_clients claims mended external_uses destroys undoes after_run stakes target);
