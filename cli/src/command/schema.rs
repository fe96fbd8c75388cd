//! `schema`: works with schemas in files, in Git and in a registry, without a cluster.
//!
//! * [`source`]: reads a schema and its references.
//! * [`check`] and [`diff`]: compare two schemas, or the project's schemas with a revision or a registry.
//! * [`mod@pull`]: fetches the schemas of external topics.
//! * [`draft`]: derives missing schema files from a flow.
//! * [`mod@print`]: prints canonical forms and fingerprints.
//! * [`mod@format`]: formats files.
//! * [`explain`]: explains a compatibility rule.

mod source;
mod check;
pub(super) mod diff;
mod pull;
mod draft;
mod print;
mod format;
pub(super) mod explain;

use crate::args::SchemaCommand;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;

pub(crate) fn run(command: SchemaCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    match command {
        SchemaCommand::Check(args) => check::run(&args, scope),
        SchemaCommand::Diff(args) => diff::run(&args, scope),
        SchemaCommand::Pull(args) => pull::run(&args, scope),
        SchemaCommand::Draft => draft::run(scope),
        SchemaCommand::Fmt(args) => format::run(&args, scope.terminal),
        SchemaCommand::Canonical(args) => print::canonical(&args, scope),
        SchemaCommand::Fingerprint(args) => print::fingerprint(&args, scope),
        SchemaCommand::Explain(args) => explain::run(&args, scope.terminal),
    }
}
