//! Turns the code of a class into a source file with imports.
//!
//! A schema may have a type named `List`, so the spelling of a class is known only when the file is complete. Until
//! then, the code has a reference with the full name. `code!` creates the references to the library classes that a
//! template mentions, and [`reference()`] creates any other.

use std::collections::{BTreeMap, BTreeSet};

use super::packages::Packages;
use super::{SOURCES, wrapping};
use crate::file::File;
use crate::internal::languages::template::fill;
use crate::render::HEADER;

/// The classes that a template may mention, by package.
const KNOWN: [(&str, &str); 16] = [
    ("java.lang", "AutoCloseable Boolean Double Exception Float IllegalArgumentException Integer Long Object"),
    ("java.lang", "Override String Void FunctionalInterface"),
    ("java.math", "BigDecimal BigInteger"),
    ("java.time", "Duration Instant LocalDate LocalDateTime LocalTime"),
    ("java.util", "Arrays List Map Objects Set UUID"),
    ("java.util.concurrent", "CompletableFuture"),
    ("java.util.function", "Consumer"),
    ("com.fasterxml.jackson.databind", "JsonNode"),
    ("org.apache.kafka.clients.producer", "RecordMetadata"),
    ("org.apache.kafka.common.utils", "Bytes"),
    ("org.jspecify.annotations", "Nullable"),
    ("topology.runtime", "Connection ConsumerService Context Format Harness Message OnError Outgoing OutputBuffer"),
    ("topology.runtime", "ProducerService RejectException RunningService Secret SendException Sender"),
    ("topology.runtime", "ServiceException SettingsReader Topic Versions Written"),
    ("topology.runtime.codec", "AvroDuration AvroReader AvroWriter Contract EncodeException"),
    ("topology.runtime.codec", "JsonLogical JsonNullable JsonReader JsonWriter ProtobufType SchemaType"),
];
/// Encloses a reference. Literals and comments have no control characters.
const MARK: char = '\u{1}';
/// The start of a reference with the annotation [`NULLABLE`], which follows the package in a qualified name.
const NULLABLE_MARK: &str = "\u{1}?";
const NULLABLE: &str = "org.jspecify.annotations.Nullable";

/// A top-level class.
pub(super) struct Source<'a> {
    pub(super) package: &'a str,
    pub(super) name: &'a str,
    /// The classes that it declares inside itself.
    pub(super) nested: Vec<String>,
    pub(super) text: String,
}

impl Source<'_> {
    /// The file in the library.
    pub(super) fn generated(&self, packages: &Packages) -> File {
        File::generated(self.path(SOURCES), with_header(&self.render(packages)))
    }

    pub(super) fn path(&self, folder: &str) -> String {
        format!("{folder}/{}/{}.java", self.package.replace('.', "/"), self.name)
    }

    /// The first parts of the full names of its classes.
    pub(super) fn roots(&self) -> BTreeSet<String> {
        self.classes().filter_map(root).collect()
    }

    /// The first parts of the names that cannot be imported. A field of that name would hide the package.
    pub(super) fn qualified_roots(&self) -> BTreeSet<String> {
        self.spellings().into_values().filter_map(root).collect()
    }

    /// The first parts of the names whose imports hide a class of this package.
    pub(super) fn shadowing_roots(&self, packages: &Packages) -> BTreeSet<String> {
        self.classes().filter(|class| self.shadows(class, packages)).filter_map(root).collect()
    }

    pub(super) fn render(&self, packages: &Packages) -> String {
        let spellings = self.spellings();
        let mut parts = self.text.split(MARK);
        let mut body = parts.next().unwrap_or_default().to_owned();
        while let (Some(name), Some(after)) = (parts.next(), parts.next()) {
            let inner = name.find('$').map_or_else(String::new, |at| name[at..].replace('$', "."));
            let mut spelling = format!("{}{inner}", spellings[top_level(name)]);
            if name.starts_with('?') {
                spelling
                    .insert_str(spelling.rfind('.').map_or(0, |dot| dot + 1), &format!("@{} ", spellings[NULLABLE]));
            }
            body += &(spelling + after);
        }
        let is_implicit =
            |class: &str| [self.package, "java.lang"].contains(&split(class).0) && !self.shadows(class, packages);
        let imported = spellings.iter().filter(|(class, spelling)| class != spelling && !is_implicit(class));
        fill!(
            "
            package {{package}};

            {{imports}}

            {{body}}
            ",
            package = self.package,
            imports = imported.map(|(class, _)| format!("import {class};\n")).collect::<String>(),
            body = wrapping::wrap(&body),
        )
    }

    fn shadows(&self, class: &str, packages: &Packages) -> bool {
        let (package, simple) = split(class);
        package != self.package && packages.has(self.package, simple)
    }

    /// The full names of the top-level classes that the code refers to.
    fn classes(&self) -> impl Iterator<Item = &str> {
        let names = self.text.split(MARK).skip(1).step_by(2);
        names.flat_map(|name| [Some(top_level(name)), name.starts_with('?').then_some(NULLABLE)]).flatten()
    }

    /// How each class is written. A simple name belongs to the class of this package, or else to the first.
    fn spellings(&self) -> BTreeMap<&str, &str> {
        let (own, others): (Vec<&str>, Vec<&str>) = self.classes().partition(|class| split(class).0 == self.package);
        let mut owners = BTreeMap::from([(self.name, self.package)]);
        let mut spellings = BTreeMap::new();
        for class in own.into_iter().chain(others) {
            let (package, simple) = split(class);
            let is_nested = self.nested.iter().any(|nested| nested == simple);
            let is_simple = !is_nested && *owners.entry(simple).or_insert(package) == package;
            spellings.insert(class, if is_simple { simple } else { class });
        }
        spellings
    }
}

/// A source file that says that it is generated.
pub(super) fn with_header(text: &str) -> String {
    format!("// {HEADER}\n\n{text}")
}

/// The reference to a class. The name of a nested class follows a `$`.
pub(super) fn reference(package: &str, name: &str) -> String {
    format!("{MARK}{package}.{name}{MARK}")
}

/// The last part of the name in a reference.
pub(super) fn simple_name(of: &str) -> &str {
    of.rsplit(MARK).nth(1).and_then(|name| name.rsplit(['.', '$']).next()).unwrap_or_default()
}

/// The nullable form of a class or an array.
pub(super) fn nullable(of: &str) -> String {
    match of.strip_suffix("[]") {
        Some(item) => code!("{{item}} @Nullable []", item),
        None => non_null(of).replacen(MARK, NULLABLE_MARK, 1),
    }
}

/// The inverse of [`nullable`] for a class.
pub(super) fn non_null(of: &str) -> String {
    of.strip_prefix(NULLABLE_MARK).map_or_else(|| of.to_owned(), |rest| format!("{MARK}{rest}"))
}

pub(super) fn is_nullable(of: &str) -> bool {
    of.starts_with(NULLABLE_MARK)
}

pub(super) fn is_primitive(of: &str) -> bool {
    !of.starts_with(MARK)
}

/// Replaces the classes of [`KNOWN`] in a template with references. In a comment, only a link names a class.
pub(super) fn with_references(template: &str) -> String {
    let is_separator = |c: char| !c.is_ascii_alphanumeric() && c != '_';
    let mut text = String::new();
    for line in template.split_inclusive('\n') {
        for token in line.split_inclusive(is_separator) {
            let word = token.trim_end_matches(is_separator);
            let is_class = word.starts_with(char::is_uppercase)
                && if wrapping::is_comment(line) { text.ends_with("{@link ") } else { !text.ends_with('.') };
            match KNOWN.iter().find(|(_, classes)| is_class && classes.split(' ').any(|class| class == word)) {
                Some((package, _)) => text += &(reference(package, word) + &token[word.len()..]),
                None => text += token,
            }
        }
    }
    text.replace(&format!("@{MARK}{NULLABLE}{MARK} {MARK}"), NULLABLE_MARK)
}

fn split(class: &str) -> (&str, &str) {
    class.rsplit_once('.').unwrap_or_default()
}

fn root(class: &str) -> Option<String> {
    Some(class.split_once('.')?.0.to_owned())
}

fn top_level(name: &str) -> &str {
    name.trim_start_matches('?').split('$').next().unwrap_or_default()
}
