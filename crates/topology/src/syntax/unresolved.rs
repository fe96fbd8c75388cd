//! The YAML tag `!unresolved`, which an import writes in place of a value that it could not read.

use crate::diagnostic::Diagnostic;
use crate::source::Location;

/// The tag of a value that must be filled in. The tagged string says where the value came from and why it is missing.
pub(crate) const UNRESOLVED_TAG: &str = "!unresolved";

/// The finding for a tag with this text.
pub(crate) fn unresolved(text: &str, location: Location) -> Diagnostic {
    Diagnostic::error("import::unresolved", format!("unresolved value: {text}"))
        .label(location, "the import could not determine this")
        .note("Applying the manifest without it could reset a setting or change who has access.")
        .help("replace the tag and its text with the real value, or delete the entry if it is not needed")
}
