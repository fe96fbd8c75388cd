//! The compile-time check that a runtime from outside the project suits the generated code.
//!
//! A `version` beside `path` or `git` would make Cargo check it, but `cargo package` would then look for the crates on
//! the public registry, where their names are not ours.

use proc_macro2::{Literal, TokenStream};
use quote::quote;

/// A constant that compiles only with the generator's version of the runtime, or a later one.
pub(super) fn check() -> TokenStream {
    let [major, minor, patch] = <[u32; 3]>::from(codec::RUNTIME_VERSION).map(Literal::u32_unsuffixed);
    let message = format!(
        "this crate needs topology-runtime and topology-codec {major}.{minor}.{patch} or later; select such a version \
         with `runtime` in topology.yaml, and run `topology generate`"
    );
    let [next_major, next_minor] =
        [codec::RUNTIME_VERSION.0 + 1, codec::RUNTIME_VERSION.1 + 1].map(Literal::u32_unsuffixed);
    quote! {
        #[allow(dead_code, unused_imports, reason = "the import hides the constant, unless the runtime predates it")]
        const _: () = {
            const RUNTIME_VERSION: (u32, u32, u32) = (0, 0, 0);
            {
                use ::topology_codec::*;
                let ((#major, #minor, #patch..) | (#major, #next_minor.., _) | (#next_major.., _, _)) = RUNTIME_VERSION
                else {
                    panic!(#message)
                };
            }
        };
    }
}
