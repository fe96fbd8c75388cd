//! Applies the parameters `format` and `referenceFormat` to a response.

use super::Engine;
use crate::core::content::Content;
use crate::core::names::Context;
use crate::core::response::SchemaResponse;
use crate::core::state::State;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct OutputFormat {
    /// `resolved` for Avro, `ignore_extensions` and `serialized` for Protobuf. Others are ignored, so that newer
    /// clients keep working.
    format: Option<Box<str>>,
    /// Whether the subjects of references are qualified with their context (`referenceFormat=qualified`).
    qualified_references: bool,
}

impl OutputFormat {
    pub(crate) fn new(format: Option<&str>, qualified_references: bool) -> Self {
        let format = format.filter(|format| !matches!(*format, "" | "default"));
        Self { format: format.map(Into::into), qualified_references }
    }

    /// Whether a format is requested, so that the schema must be parsed.
    pub(crate) fn needs_parsing(&self) -> bool {
        self.format.is_some()
    }
}

impl Engine {
    /// Rewrites `response`, which describes `content`, in the requested format.
    pub(crate) fn present(
        &self,
        state: &State,
        context: &Context,
        content: &Content,
        output_format: &OutputFormat,
        mut response: SchemaResponse,
    ) -> SchemaResponse {
        if let Some(format) = output_format.format.as_deref()
            && let Ok(document) = self.parse_stored(state, context, content)
            && let Some(text) = document.formatted(format)
        {
            response.schema = Some(text.into());
        }
        if output_format.qualified_references {
            for reference in &mut response.references {
                if let Ok(target) = reference.target(context) {
                    reference.subject = target.as_str().into();
                }
            }
        }
        response
    }
}
