//! Recognises `SERVICE admin ...` on the command line. All other arguments belong to the user's `main`.

use super::ServiceError;
use super::context::ServiceInfo;

/// The arguments after `admin`, if `admin` is the first argument.
pub(crate) fn get() -> Option<Vec<String>> {
    let mut arguments = std::env::args_os().skip(1).map(|argument| argument.to_string_lossy().into_owned());
    (arguments.next()? == "admin").then(|| arguments.collect())
}

/// Fails if the command line requests an admin command, so that a service without such commands does not start.
pub(super) fn refuse(info: ServiceInfo) -> Result<(), ServiceError> {
    match get().unwrap_or_default().first().map(String::as_str) {
        Some(command @ ("migrate" | "replay" | "repartition" | "history" | "verify" | "rebuild" | "--help" | "-h")) => {
            Err(ServiceError::Record {
                record: format!("`{}` does not support `admin {command}`", info.name),
                help: "use the binary of a stateful processor or an aggregate whose `main` calls `run`".to_owned(),
            })
        }
        _ => Ok(()),
    }
}
