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

include!("../../fixtures/released/81ac2068/libraries.rs");
