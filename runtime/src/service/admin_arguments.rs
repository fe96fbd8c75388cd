//! Recognises `SERVICE admin ...` on the command line. All other arguments belong to the user's `main`.

use super::ServiceError;
use super::context::ServiceInfo;

/// The arguments after `admin`, if that is the first one.
pub(crate) fn get() -> Option<Vec<String>> {
    let mut arguments = std::env::args_os().skip(1).map(|argument| argument.to_string_lossy().into_owned());
    (arguments.next()? == "admin").then(|| arguments.collect())
}

/// Fails if a service is about to start although the operator has asked for an admin command.
pub(super) fn refuse(info: ServiceInfo) -> Result<(), ServiceError> {
    match get().unwrap_or_default().first().map(String::as_str) {
        Some(command @ ("replay" | "history" | "verify" | "rebuild" | "--help")) => Err(ServiceError::Record {
            record: format!("`{}` does not support `admin {command}`", info.name),
            help: "use the binary of a stateful processor or an aggregate whose `main` calls `run`".to_owned(),
        }),
        _ => Ok(()),
    }
}
