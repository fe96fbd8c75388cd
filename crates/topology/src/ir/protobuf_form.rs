//! The text with which a Protobuf file is registered.
//!
//! A registry finds a schema by its text. Confluent's serializers send the compiled descriptor, whose text has fully
//! qualified names, so they do not find a file that was registered as it is written.

use std::sync::Arc;

use schema::Document;

use super::{Schema, Topology};
use crate::source::FileId;

/// The form in which Protobuf files are registered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProtobufForm {
    /// As a serializer would register them.
    Compiled,
    /// As they are written.
    Source,
}

impl Topology {
    /// A file that schemas refer to, in the form in which it is registered.
    pub fn registered_file_text(&self, id: FileId) -> Option<Arc<str>> {
        let file = self.files.get(&id)?;
        let compiled = |schema: &Schema| {
            let document = self.compiled_document(schema)?;
            let number = schema.document_files.iter().position(|used| *used == id)?;
            let Some(import) = number.checked_sub(1) else { return Some(document.compiled()) };
            document.compiled_import(&document.source().references.get(import)?.name)
        };
        let is_compiled = file.format == schema::Format::Protobuf && self.protobuf_form == ProtobufForm::Compiled;
        let compiled = is_compiled.then(|| self.schemas.iter().find_map(compiled)).flatten();
        Some(compiled.map_or_else(|| file.text.clone(), Arc::from))
    }

    /// The document of a Protobuf schema that is registered in compiled form.
    pub(super) fn compiled_document<'s>(&self, schema: &'s Schema) -> Option<&'s schema::protobuf::Document> {
        match (&*schema.document, self.protobuf_form) {
            (Document::Protobuf(document), ProtobufForm::Compiled) => Some(document),
            _ => None,
        }
    }
}
