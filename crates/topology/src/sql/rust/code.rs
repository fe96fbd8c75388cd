//! A piece of Rust that computes a value, and the conversions between its forms.

#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the properties are independent")]
pub(super) struct Code {
    pub(super) text: String,
    /// Whether it is an `Option` of the value.
    pub(super) is_optional: bool,
    /// Whether it has a `?` that is taken for a null.
    pub(super) exits: bool,
    /// Whether the value is a reference that lives as long as the record.
    pub(super) is_borrowed: bool,
    /// Whether it needs no parentheses as an operand.
    pub(super) is_atom: bool,
}

impl Code {
    pub(super) fn new(text: String) -> Self {
        Self { text, is_optional: false, exits: false, is_borrowed: false, is_atom: true }
    }

    pub(super) fn compound(text: String) -> Self {
        Self { is_atom: false, ..Self::new(text) }
    }

    /// The code as an operand.
    pub(super) fn atom(&self) -> String {
        if self.is_atom { self.text.clone() } else { format!("({})", self.text) }
    }

    pub(super) fn method(self, call: &str) -> Self {
        Self { text: format!("{}.{call}", self.atom()), is_atom: true, ..self }
    }

    pub(super) fn by_value(self) -> Self {
        Self { is_borrowed: false, ..self }
    }

    /// The value itself, with a `?` for its null.
    pub(super) fn present(self) -> Self {
        if !self.is_optional {
            return self;
        }
        Self { text: format!("{}?", self.atom()), is_optional: false, exits: true, is_atom: true, ..self }
    }

    /// The body of a closure that returns the value as an `Option`.
    pub(super) fn closure_body(&self) -> String {
        if self.is_optional { self.text.clone() } else { format!("Some({})", self.text) }
    }

    /// An `Option` of the value, whose `?` ends no enclosing expression.
    pub(super) fn option(self) -> Self {
        let text = if self.exits { format!("(|| {})()", self.closure_body()) } else { self.closure_body() };
        Self { text, is_optional: true, exits: false, is_atom: self.is_atom || self.exits || !self.is_optional, ..self }
    }

    /// Text as a `&str`, for the rest of the statement.
    pub(super) fn borrowed_text(self) -> Self {
        match self {
            Self { is_borrowed: true, .. } => self,
            Self { is_optional: true, .. } => self.method("as_deref()"),
            _ => self.method("as_str()"),
        }
    }

    pub(super) fn owned(self) -> Self {
        match self {
            Self { is_borrowed: false, .. } => self,
            Self { is_optional: true, .. } => self.method("map(ToOwned::to_owned)").by_value(),
            _ => self.method("to_owned()").by_value(),
        }
    }
}
