//! HCL as the tree that all tools' files are read from: a block is a mapping under its labels, as in Terraform's JSON.

use hcl_edit::Span as _;
use hcl_edit::expr::{Expression, ObjectKey};
use hcl_edit::parser::parse_body;
use hcl_edit::structure::{Block, BlockLabel, Body, Structure};
use hcl_edit::template::Element;
use schema::Span;

use super::node::{Key, Kind, Node};
use crate::diagnostic::Diagnostic;
use crate::source::{FileId, Location};

/// Parses a file, or finds what breaks HCL's rules.
pub(super) fn parse(file: FileId, text: &str) -> Result<Node, Box<Diagnostic>> {
    match parse_body(text) {
        Ok(body) => Ok(Reader { file, text }.body(&body, 0..text.len())),
        Err(error) => {
            let start = error.location().offset().min(text.len());
            let width = text.get(start..).and_then(|rest| rest.chars().next()).map_or(0, char::len_utf8);
            let place = Location { file, span: Span::from(start..start + width) };
            let finding = Diagnostic::error("import::syntax", format!("the HCL breaks off: {}", error.message()))
                .label(place, "here")
                .help("correct the file until `terraform validate` takes it");
            Err(Box::new(finding))
        }
    }
}

struct Reader<'t> {
    file: FileId,
    text: &'t str,
}

type Range = std::ops::Range<usize>;

impl Reader<'_> {
    fn place(&self, span: Option<Range>) -> Location {
        Location { file: self.file, span: Span::from(span.unwrap_or(0..0)) }
    }

    fn body(&self, body: &Body, span: Range) -> Node {
        let entry = |structure: &Structure| match structure {
            Structure::Attribute(attribute) => {
                let key = Key { place: self.place(attribute.key.span()), text: attribute.key.as_str().to_owned() };
                (key, self.expression(&attribute.value))
            }
            Structure::Block(block) => self.block(block),
        };
        Node { place: self.place(Some(span)), kind: Kind::Map(body.iter().map(entry).collect()) }
    }

    fn block(&self, block: &Block) -> (Key, Node) {
        let place = self.place(block.ident.span());
        let labels = block.labels.iter().map(|label| match label {
            BlockLabel::Ident(label) => label.as_str().to_owned(),
            BlockLabel::String(label) => label.as_str().to_owned(),
        });
        let mut node = self.body(&block.body, block.ident.span().unwrap_or(0..0));
        for text in labels.rev() {
            node = Node { place, kind: Kind::Map(vec![(Key { place, text }, node)]) };
        }
        (Key { place, text: block.ident.as_str().to_owned() }, node)
    }

    fn expression(&self, expression: &Expression) -> Node {
        let word = |text: String, is_plain| Kind::Word { text, is_plain };
        let kind = match expression {
            Expression::Null(_) => Kind::Null,
            Expression::Bool(value) => word(value.to_string(), true),
            Expression::Number(value) => word(value.to_string(), true),
            Expression::String(value) => word(value.as_str().to_owned(), false),
            Expression::Array(items) => Kind::List(items.iter().map(|item| self.expression(item)).collect()),
            Expression::Object(object) => {
                let entry = |(key, value): (&ObjectKey, &hcl_edit::expr::ObjectValue)| {
                    let (text, span) = match key {
                        ObjectKey::Ident(key) => (key.as_str().to_owned(), key.span()),
                        ObjectKey::Expression(Expression::String(key)) => (key.as_str().to_owned(), key.span()),
                        ObjectKey::Expression(key) => (self.written(key), key.span()),
                    };
                    (Key { place: self.place(span), text }, self.expression(value.expr()))
                };
                Kind::Map(object.iter().map(entry).collect())
            }
            Expression::HeredocTemplate(heredoc) => {
                let literal = |element: &Element| match element {
                    Element::Literal(text) => Some(text.as_str().to_owned()),
                    _ => None,
                };
                match heredoc.template.iter().map(literal).collect::<Option<String>>() {
                    Some(text) => word(text, false),
                    None => Kind::Open(self.written(expression)),
                }
            }
            Expression::Parenthesis(inner) => return self.expression(inner.inner()),
            // Each gives what it is given, as another kind of collection.
            Expression::FuncCall(call)
                if matches!(call.name.name.as_str(), "toset" | "tolist" | "tomap" | "tostring" | "tonumber")
                    && call.args.iter().count() == 1 =>
            {
                return call.args.iter().next().map(|item| self.expression(item)).expect("there is one");
            }
            _ => Kind::Open(self.written(expression)),
        };
        Node { place: self.place(expression.span()), kind }
    }

    /// The expression as the file has it.
    fn written(&self, expression: &Expression) -> String {
        expression.span().and_then(|span| self.text.get(span)).unwrap_or("...").to_owned()
    }
}
