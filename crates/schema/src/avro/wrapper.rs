//! Gives a name to a root that has none, such as `"string"` or a union.
//!
//! A record with one field has the same encoding as that field. Such a record, a *wrapper*, can therefore stand for the
//! root wherever code needs a named type. It is part of no schema: its text, canonical form and fingerprint are those
//! of the root.

use std::sync::OnceLock;

use super::model::{Field, FullName, NamedKind, NamedType, Place, Schemas, Type, TypeId};

impl Schemas {
    /// Adds a wrapper for the root of a file: a record with this name, and with the root as its only field, `value`.
    /// Returns `None` if the file has errors.
    pub fn wrap_root(&mut self, file: usize, name: &str) -> Option<TypeId> {
        let schema = self.root(file)?.clone();
        let place = Place { file, span: self.tree(file)?.root()?.span };
        let id = TypeId(u32::try_from(self.types.len()).ok()?);
        let doc = Some("The value.".into());
        let field = Field { name: "value".into(), place, doc, aliases: Vec::new(), schema, default: None };
        self.types.push(NamedType {
            name: FullName { namespace: None, name: name.into() },
            place,
            doc: Some("A key or value of an Avro schema whose root has no name.".into()),
            aliases: Vec::new(),
            kind: NamedKind::Record(vec![field]),
        });
        self.definitions.push(place);
        self.field_indexes = OnceLock::new();
        self.wrappers.insert(id);
        Some(id)
    }

    /// The root that a type stands for, if it is a [wrapper](Self::wrap_root).
    pub fn wrapped(&self, id: TypeId) -> Option<&Type> {
        self.root(self.get(*self.wrappers.get(&id)?).place.file)
    }
}
