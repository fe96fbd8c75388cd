//! The compile-time check that a runtime from outside the project suits the generated code.
//!
//! A `version` beside `path` or `git` would make Cargo check it, but `cargo package` would then look for the crates on
//! the public registry, where their names are not ours.

use proc_macro2::{Literal, TokenStream};
use quote::quote;

/// A constant that compiles only with the generator's minor version of the runtime, and at least its patch.
pub(super) fn check() -> TokenStream {
    let [major, minor, patch] = <[u32; 3]>::from(codec::VERSION).map(Literal::u32_unsuffixed);
    let message = format!(
        "this crate needs topology-runtime and topology-codec {major}.{minor}.{patch} or a later {major}.{minor}.x; select \
         that version with `runtime` in topology.yaml, and run `topology generate`"
    );
    quote! {
        #[allow(dead_code, unused_imports, reason = "the import hides the constant, unless the runtime predates it")]
        const _: () = {
            const VERSION: (u32, u32, u32) = (0, 0, 0);
            {
                use ::topology_codec::*;
                let (#major, #minor, #patch..) = VERSION else { panic!(#message) };
            }
        };
    }
}
