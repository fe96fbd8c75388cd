//! Turns the template of a class into a source file.
//!
//! The template names a class as `‹List›` or `‹shop.events.Order›`, a nested one as `‹shop.Outer$Inner›`, and a
//! nullable one as `‹?List›`. Each is imported, unless a schema has a type of the same name. Lines are indented by
//! their brackets.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use super::SOURCES;
use super::names::Packages;
use crate::file::File;
use crate::render::HEADER;

/// The packages of the classes that a template may name without one.
const KNOWN: [(&str, &str); 12] = [
    ("java.lang", "AutoCloseable Boolean Double Exception Float IllegalArgumentException Integer Long Object"),
    ("java.lang", "Override String Void FunctionalInterface"),
    ("java.math", "BigDecimal BigInteger"),
    ("java.time", "Duration Instant LocalDate LocalDateTime LocalTime"),
    ("java.util", "Arrays List Map Objects Set UUID"),
    ("java.util.function", "Consumer"),
    ("com.fasterxml.jackson.databind", "JsonNode"),
    ("org.apache.kafka.clients.producer", "RecordMetadata"),
    ("org.apache.kafka.common.utils", "Bytes"),
    ("org.jspecify.annotations", "Nullable"),
    ("topology.runtime.codec", "EncodeException"),
    (
        "topology.runtime.codec",
        "AvroDuration AvroReader AvroWriter Contract JsonNullable JsonReader JsonWriter ProtobufType SchemaType",
    ),
];
/// The most characters in one constant, whose limit is 65,535 bytes.
const CONSTANT_LENGTH: usize = 10_000;
const LINE_LENGTH: usize = 80;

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
        File::generated(self.path(SOURCES), format!("// {HEADER}\n\n{}", self.render(packages)))
    }

    pub(super) fn path(&self, folder: &str) -> String {
        format!("{folder}/{}/{}.java", self.package.replace('.', "/"), self.name)
    }

    /// The first parts of the names that cannot be imported. A field of that name would hide the package.
    pub(super) fn qualified_roots(&self, packages: &Packages) -> BTreeSet<String> {
        let qualified =
            self.spellings(packages).into_values().filter_map(|name| Some(name.split_once('.')?.0.to_owned()));
        qualified.collect()
    }

    pub(super) fn render(&self, packages: &Packages) -> String {
        let spellings = self.spellings(packages);
        let mut parts = self.text.split(['‹', '›']);
        let mut body = parts.next().unwrap_or_default().to_owned();
        while let (Some(marker), Some(after)) = (parts.next(), parts.next()) {
            let inner = marker.find('$').map_or_else(String::new, |at| marker[at..].replace('$', "."));
            let mut name = format!("{}{inner}", spellings[&full_name(marker)]);
            if marker.starts_with('?') {
                let annotation = format!("@{} ", spellings[&full_name("Nullable")]);
                name.insert_str(name.rfind('.').map_or(0, |dot| dot + 1), &annotation);
            }
            body += &(name + after);
        }
        let is_implicit = |name: &str| [self.package, "java.lang"].contains(&split(name).0);
        let imported = spellings.iter().filter(|(name, spelling)| name != spelling && !is_implicit(name));
        let imports: String = imported.map(|(name, _)| format!("import {name};\n")).collect();
        let gap = if imports.is_empty() { "" } else { "\n" };
        format!("package {};\n\n{imports}{gap}{}", self.package, indent(&body))
    }

    /// How each class is written, by its full name.
    fn spellings(&self, packages: &Packages) -> BTreeMap<String, String> {
        let markers = self.text.split(['‹', '›']).skip(1).step_by(2);
        let names = markers.flat_map(|marker| [Some(marker), marker.starts_with('?').then_some("Nullable")]).flatten();
        let mut owners: BTreeMap<String, String> = BTreeMap::new();
        let spell = |name: String| {
            let (package, simple) = split(&name);
            let is_hidden = self.nested.iter().any(|nested| nested == simple)
                || package != self.package && (simple == self.name || packages.has(self.package, simple));
            let is_simple = !is_hidden && *owners.entry(simple.to_owned()).or_insert_with(|| name.clone()) == name;
            let spelling = if is_simple { simple.to_owned() } else { name.clone() };
            (name, spelling)
        };
        names.map(full_name).map(spell).collect()
    }
}

fn split(full_name: &str) -> (&str, &str) {
    full_name.rsplit_once('.').unwrap_or_default()
}

/// The top-level class of a marker. A simple name that is not in [`KNOWN`] belongs to the run-time library.
fn full_name(marker: &str) -> String {
    let name = marker.trim_start_matches('?').split('$').next().unwrap_or_default();
    if name.contains('.') {
        return name.to_owned();
    }
    let known = KNOWN.iter().find(|(_, classes)| classes.split(' ').any(|class| class == name));
    format!("{}.{name}", known.map_or("topology.runtime", |(package, _)| package))
}

/// Indents the lines, and removes blank lines at the edges of a block and after another.
pub(super) fn indent(text: &str) -> String {
    let (mut result, mut depth, mut has_gap) = (String::new(), 0_usize, false);
    for line in text.lines().map(str::trim) {
        let is_comment = line.starts_with(['*', '/']);
        if line.is_empty() {
            has_gap = !result.is_empty() && !result.ends_with("{\n");
            continue;
        }
        if line.starts_with(['}', ')']) {
            depth = depth.saturating_sub(1);
        } else if has_gap {
            result.push('\n');
        }
        has_gap = false;
        let is_continued = line.starts_with('+') || line.starts_with('.') && line.contains('(');
        let width = 4 * depth + usize::from(line.starts_with('*')) + if is_continued { 4 } else { 0 };
        writeln!(result, "{:width$}{line}", "").expect("writing to a string cannot fail");
        depth += usize::from(!is_comment && line.ends_with(['{', '(']));
    }
    result
}

/// The arguments or parameters in parentheses: on one line if they are short, and otherwise on one line each.
pub(super) fn parenthesized(items: impl IntoIterator<Item = String>) -> String {
    let items: Vec<String> = items.into_iter().collect();
    let line = items.join(", ");
    if line.len() <= LINE_LENGTH && !line.contains('\n') {
        format!("({line})")
    } else {
        format!("(\n{}\n)", items.join(",\n"))
    }
}

/// A nullable form of a type that starts with a marker, or of an array.
pub(super) fn nullable(of: &str) -> String {
    match of.strip_suffix("[]") {
        Some(item) => format!("{item} @‹Nullable› []"),
        None if of.starts_with("‹?") => of.to_owned(),
        None => of.replacen('‹', "‹?", 1),
    }
}

/// A string literal in ASCII.
pub(super) fn literal(text: &str) -> String {
    let escape = |unit: u16| match u8::try_from(unit) {
        Ok(b'"') => "\\\"".to_owned(),
        Ok(b'\\') => "\\\\".to_owned(),
        Ok(b'\n') => "\\n".to_owned(),
        Ok(byte @ b' '..=b'~') => char::from(byte).to_string(),
        // The compiler replaces Unicode escapes before it finds the ends of lines.
        Ok(byte) => format!("\\{byte:03o}"),
        Err(_) => format!("\\u{unit:04x}"),
    };
    format!("\"{}\"", text.encode_utf16().map(escape).collect::<String>())
}

/// An expression for a string of any length.
pub(super) fn long_literal(text: &str) -> String {
    let characters: Vec<char> = text.chars().collect();
    let constant = |part: &[char]| {
        let lines = part.split_inclusive(|c| *c == '\n').flat_map(|line| line.chunks(LINE_LENGTH));
        lines.map(|line| literal(&String::from_iter(line))).collect::<Vec<_>>().join("\n+ ")
    };
    let constants: Vec<String> = characters.chunks(CONSTANT_LENGTH).map(constant).collect();
    match constants.as_slice() {
        [] => literal(""),
        [only] => only.clone(),
        _ => format!("‹String›.join{}", parenthesized([literal("")].into_iter().chain(constants))),
    }
}

/// Plain text as Javadoc, whose lines are separated by line feeds.
pub(super) fn escape_doc(text: &str) -> String {
    let escape = |c: char| match c {
        '<' => "&lt;".to_owned(),
        '>' => "&gt;".to_owned(),
        '&' => "&amp;".to_owned(),
        '@' | '\\' | '‹' | '›' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => {
            format!("&#{};", u32::from(c))
        }
        '\n' => c.to_string(),
        _ if c.is_control() => " ".to_owned(),
        _ => c.to_string(),
    };
    let escaped = text.trim().chars().map(escape).collect::<String>().replace("*/", "*&#47;");
    escaped.replace("\n\n", "\n\n<p>")
}

/// The schema's or the manifest's documentation as Javadoc, or else the fallback, which is Javadoc already.
pub(super) fn doc_or(doc: Option<&str>, fallback: &str) -> String {
    doc.map(escape_doc).filter(|doc| !doc.is_empty()).unwrap_or_else(|| fallback.to_owned())
}

/// A Javadoc comment.
pub(super) fn comment(javadoc: &str) -> String {
    let javadoc = javadoc.trim();
    if javadoc.contains('\n') {
        format!("/**\n* {}\n*/", javadoc.replace('\n', "\n* "))
    } else {
        format!("/** {javadoc} */")
    }
}
