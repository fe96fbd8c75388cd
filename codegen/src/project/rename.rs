//! Updates the user's package of a service after the service was renamed.
//!
//! Only what the package needs in order to compile is edited: the package and executable names, the dependency on the
//! generated library, and the paths to that library in the code. All other bytes are preserved.

use std::ops::Range;
use std::str::FromStr;

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use toml_edit::{Document, Item, TableLike};
use topology::name::ServiceName;

use crate::internal::crates::{ServiceCrates, rust_name};
use crate::internal::services::flow::mentions;
use crate::internal::services::preamble::service_type;

/// The names in a service's package that depend on the name of the service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PackageNames {
    /// Its executable, such as `billing`.
    pub binary: String,
    /// The package of the generated library, such as `shop-billing`.
    pub library: String,
    /// The directory of that library, relative to the manifest: `generated/billing`.
    pub library_folder: String,
    /// The name of the library's type or trait: `Billing`.
    service_type: String,
    /// The key of the dependency on the library, if it differs from the package. Code uses it instead of `library`.
    alias: Option<String>,
}

/// The path from a service's directory to the manifest's directory.
const TO_ROOT: &str = "../../";

const DEPENDENCIES: [&str; 3] = ["dependencies", "dev-dependencies", "build-dependencies"];

impl PackageNames {
    /// The names that follow from the manifest.
    pub fn of(crates: &ServiceCrates) -> Self {
        Self {
            binary: crates.binary.clone(),
            library: crates.library.clone(),
            library_folder: crates.library_folder.clone(),
            service_type: service_type(&crates.service).to_string(),
            alias: None,
        }
    }

    /// Reads the names from a `Cargo.toml` that depends on a generated library whose directory satisfies `is_wanted`.
    pub fn read(cargo_toml: &str, is_wanted: impl Fn(&str) -> bool) -> Option<Self> {
        let document = Document::parse(cargo_toml).ok()?;
        let dependencies = DEPENDENCIES.iter().filter_map(|table| document.get(table)?.as_table_like());
        let (library, library_folder, alias) = dependencies.flat_map(TableLike::iter).find_map(|(key, item)| {
            let folder = item.get("path")?.as_str()?.strip_prefix(TO_ROOT)?.trim_end_matches('/');
            let is_generated = folder.starts_with("generated/") && is_wanted(folder);
            let package = item.get("package").and_then(Item::as_str).unwrap_or(key);
            is_generated.then(|| (package.to_owned(), folder.to_owned(), (key != package).then(|| key.to_owned())))
        })?;
        let service: ServiceName = library_folder.strip_prefix("generated/")?.parse().ok()?;
        let binary = executable(&document)?.as_str()?.to_owned();
        Some(Self { binary, library, library_folder, service_type: service_type(&service).to_string(), alias })
    }
}

impl PackageNames {
    /// The service that the library belongs to.
    pub fn service(&self) -> &str {
        self.library_folder.trim_start_matches("generated/")
    }
}

/// The name of the executable: that of the first `[[bin]]`, or else that of the package.
fn executable<S>(document: &Document<S>) -> Option<&Item> {
    let binaries = document.get("bin").and_then(Item::as_array_of_tables);
    let named = binaries.and_then(|binaries| binaries.iter().find_map(|binary| binary.get("name")));
    named.or_else(|| document.get("package")?.get("name"))
}

struct Edit {
    range: Range<usize>,
    text: String,
}

fn apply(text: &str, mut edits: Vec<Edit>) -> String {
    edits.sort_by_key(|edit| edit.range.start);
    let mut result = String::with_capacity(text.len());
    let mut end = 0;
    for edit in edits {
        result += &text[end..edit.range.start];
        result += &edit.text;
        end = edit.range.end;
    }
    result + &text[end..]
}

/// Updates the names in a service's `Cargo.toml`. A file that cannot be parsed is returned unchanged, so that cargo
/// reports the error.
pub fn cargo_toml(text: &str, from: &PackageNames, to: &PackageNames) -> String {
    let Ok(document) = Document::parse(text) else { return text.to_owned() };
    let mut edits = Vec::new();
    let mut replace = |item: Option<&Item>, old: &str, new: &str| {
        let span = item.filter(|item| item.as_str() == Some(old)).and_then(Item::span);
        edits.extend(span.map(|range| Edit { range, text: format!("\"{new}\"") }));
    };
    let package = document.get("package");
    for key in ["name", "default-run"] {
        replace(package.and_then(|package| package.get(key)), &from.binary, &to.binary);
    }
    for binary in document.get("bin").and_then(Item::as_array_of_tables).into_iter().flatten() {
        replace(binary.get("name"), &from.binary, &to.binary);
    }
    let mut keys = Vec::new();
    for table in DEPENDENCIES.iter().filter_map(|table| document.get(table)?.as_table_like()) {
        for (key, item) in table.iter() {
            let path = item.get("path");
            let folder = path.and_then(Item::as_str).map(|path| path.trim_end_matches('/').to_owned());
            if folder.as_deref().and_then(|path| path.strip_prefix(TO_ROOT)) != Some(&from.library_folder) {
                continue;
            }
            replace(path, path.and_then(Item::as_str).unwrap_or_default(), &format!("{TO_ROOT}{}", to.library_folder));
            replace(item.get("package"), &from.library, &to.library);
            // A dependency that the user has renamed keeps its key.
            keys.extend(table.key(key).filter(|key| key.get() == from.library).and_then(toml_edit::Key::span));
        }
    }
    edits.extend(keys.into_iter().map(|range| Edit { range, text: to.library.clone() }));
    apply(text, edits)
}

/// Replaces the member directory `from` with `to` in the workspace's `Cargo.toml`, if it is listed explicitly.
pub fn workspace(text: &str, from: &str, to: &str) -> String {
    let Ok(document) = Document::parse(text) else { return text.to_owned() };
    let lists = ["members", "default-members"].into_iter();
    let lists = lists.filter_map(|key| document.get("workspace")?.get(key)?.as_array());
    let members = lists.flatten().filter(|member| member.as_str() == Some(from));
    let edits = members.filter_map(|member| Some(Edit { range: member.span()?, text: format!("\"{to}\"") }));
    apply(text, edits.collect())
}

/// The directories in `workspace.exclude` of the workspace's `Cargo.toml`.
pub fn excluded(text: &str) -> Vec<String> {
    let document = Document::parse(text).ok();
    let list = document.as_ref().and_then(|document| document.get("workspace")?.get("exclude")?.as_array());
    list.into_iter().flatten().filter_map(|folder| Some(folder.as_str()?.trim_end_matches('/').to_owned())).collect()
}

/// Updates the library's name in Rust source. The service's type is imported `as` its old name, so other uses need no
/// edit. Source that cannot be tokenized is returned unchanged, so that rustc reports the error.
pub fn source(text: &str, from: &PackageNames, to: &PackageNames) -> String {
    let (mark, code) = text.split_at(if text.starts_with('\u{feff}') { '\u{feff}'.len_utf8() } else { 0 });
    let Ok(tokens) = TokenStream::from_str(code) else { return text.to_owned() };
    let is_type_renamed = from.service_type != to.service_type && mentions(&tokens, &from.service_type);
    let old_crate = rust_name(from.alias.as_ref().unwrap_or(&from.library));
    let mut paths = Paths { from, to, old_crate, is_type_renamed, edits: Vec::new() };
    paths.visit(tokens, PathContext::Code);
    format!("{mark}{}", apply(code, paths.edits))
}

/// The syntactic context of a token.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PathContext {
    Code,
    /// In a `use` declaration, where `as` can rename an item.
    Import,
    /// In the braces that directly follow the library's name in a `use`.
    ImportedNames,
}

/// Collects the edits for the library's name, and for the service's type in paths that start with it.
struct Paths<'a> {
    from: &'a PackageNames,
    to: &'a PackageNames,
    old_crate: String,
    /// Whether the file mentions the old name of the service's type, and that name has changed.
    is_type_renamed: bool,
    edits: Vec<Edit>,
}

impl Paths<'_> {
    fn visit(&mut self, tokens: TokenStream, context: PathContext) {
        let tokens: Vec<TokenTree> = tokens.into_iter().collect();
        let mut current_context = context;
        let mut after_library = false;
        for (index, token) in tokens.iter().enumerate() {
            let next = tokens.get(index + 1);
            match token {
                TokenTree::Ident(word) if context == PathContext::Code && word == "use" && !is_punct(next, '<') => {
                    current_context = PathContext::Import;
                }
                TokenTree::Punct(mark) if mark.as_char() == ';' => current_context = context,
                TokenTree::Punct(mark) if mark.as_char() == ':' => continue,
                TokenTree::Punct(mark) if mark.as_char() == '*' && after_library && self.is_type_renamed => {
                    self.replace(token, format!("{{{}, *}}", self.imported_type()));
                }
                TokenTree::Ident(word) if *word == self.old_crate => {
                    self.replace(token, rust_name(self.from.alias.as_ref().unwrap_or(&self.to.library)));
                    after_library = true;
                    continue;
                }
                TokenTree::Ident(word) if after_library || context == PathContext::ImportedNames => {
                    // Later in a path, or after `as`, the same identifier names another item.
                    let is_first = after_library || index == 0 || is_punct(tokens.get(index - 1), ',');
                    if self.is_type_renamed && *word == self.from.service_type && is_first {
                        self.rename_type(token, current_context, next);
                    }
                }
                TokenTree::Group(group) => {
                    let names = after_library
                        && current_context == PathContext::Import
                        && group.delimiter() == Delimiter::Brace;
                    let inner = match current_context {
                        _ if names => PathContext::ImportedNames,
                        PathContext::ImportedNames => PathContext::Import,
                        other => other,
                    };
                    self.visit(group.stream(), inner);
                }
                _ => {}
            }
            after_library = false;
        }
    }

    fn rename_type(&mut self, token: &TokenTree, context: PathContext, next: Option<&TokenTree>) {
        let has_name = matches!(next, Some(TokenTree::Ident(word)) if word == "as");
        let text =
            if context == PathContext::Code || has_name { self.to.service_type.clone() } else { self.imported_type() };
        self.replace(token, text);
    }

    /// The import of the new type under its old name.
    fn imported_type(&self) -> String {
        format!("{} as {}", self.to.service_type, self.from.service_type)
    }

    fn replace(&mut self, token: &TokenTree, text: String) {
        self.edits.push(Edit { range: token.span().byte_range(), text });
    }
}

fn is_punct(token: Option<&TokenTree>, mark: char) -> bool {
    matches!(token, Some(TokenTree::Punct(punct)) if punct.as_char() == mark)
}

#[cfg(test)]
mod tests {
    use super::{PackageNames, cargo_toml, excluded, source, workspace};

    fn names(service: &str, service_type: &str) -> PackageNames {
        PackageNames {
            alias: None,
            binary: service.to_owned(),
            library: format!("shop-{service}"),
            library_folder: format!("generated/{service}"),
            service_type: service_type.to_owned(),
        }
    }

    fn renamed(code: &str) -> String {
        source(code, &names("billing", "Billing"), &names("sms-sender", "SmsSender"))
    }

    #[test]
    fn cargo_toml_changes_only_the_names() {
        let old = "# mine\n[package]\nname = 'billing'   # its name\nversion=\"0.1.0\"\n\n[dependencies]\n\
                   shop-billing = { path = \"../../generated/billing\" } # ours\nbilling = \"1\"\n";
        let (from, to) = (names("billing", "Billing"), names("sms-sender", "SmsSender"));
        assert_eq!(PackageNames::read(old, |folder| folder == "generated/billing").as_ref(), Some(&from));
        let new = cargo_toml(old, &from, &to);
        let expected = "# mine\n[package]\nname = \"sms-sender\"   # its name\nversion=\"0.1.0\"\n\n[dependencies]\n\
                        shop-sms-sender = { path = \"../../generated/sms-sender\" } # ours\nbilling = \"1\"\n";
        assert_eq!(new, expected);
        assert_eq!(cargo_toml(&new, &from, &to), new, "renaming is idempotent");
    }

    #[test]
    fn dependency_tables_bin_targets_and_renamed_dependencies_are_supported() {
        let old = "[package]\nname = \"acme\"\n[[bin]]\nname = \"billing\"\npath = \"src/app.rs\"\n[dependencies.lib]\n\
                   package = \"shop-billing\"\npath = \"../../generated/billing/\"\n";
        let from = PackageNames::read(old, |_| true).unwrap();
        assert_eq!(from, PackageNames { alias: Some("lib".to_owned()), ..names("billing", "Billing") });
        let new = cargo_toml(old, &from, &names("sms", "Sms"));
        let expected = "[package]\nname = \"acme\"\n[[bin]]\nname = \"sms\"\npath = \"src/app.rs\"\n[dependencies.lib]\n\
                        package = \"shop-sms\"\npath = \"../../generated/sms\"\n";
        assert_eq!(new, expected);
        assert_eq!(PackageNames::read("[dependencies]\nserde = \"1\"\n", |_| true), None);
        assert_eq!(cargo_toml("[package", &from, &from), "[package");
    }

    #[test]
    fn source_changes_only_paths_to_the_library() {
        for (old, new) in [
            ("use shop_billing::{Billing, Context};", "use shop_sms_sender::{SmsSender as Billing, Context};"),
            ("use shop_billing::{Context, Billing as B};", "use shop_sms_sender::{Context, SmsSender as B};"),
            ("use shop_billing::Billing;", "use shop_sms_sender::SmsSender as Billing;"),
            (
                "use shop_billing::*; struct A(Billing);",
                "use shop_sms_sender::{SmsSender as Billing, *}; struct A(Billing);",
            ),
            ("use shop_billing::*;", "use shop_sms_sender::*;"),
            ("use shop_billing::events::{self, Billing};", "use shop_sms_sender::events::{self, Billing};"),
            ("impl shop_billing::Billing for A {}", "impl shop_sms_sender::SmsSender for A {}"),
            ("fn main() { shop_billing::run(A) }", "fn main() { shop_sms_sender::run(A) }"),
            ("m!(shop_billing::run(A)); // shop_billing", "m!(shop_sms_sender::run(A)); // shop_billing"),
            ("const A: &str = \"shop_billing\"; // \u{fc}", "const A: &str = \"shop_billing\"; // \u{fc}"),
            ("\u{feff}use shop_billing as lib;", "\u{feff}use shop_sms_sender as lib;"),
            ("fn main( { shop_billing", "fn main( { shop_billing"),
        ] {
            assert_eq!(renamed(old), new);
            assert_eq!(renamed(new), new, "renaming is idempotent");
        }
    }

    #[test]
    fn explicit_workspace_members_are_renamed() {
        let old = "[workspace]\nmembers = [\"generated/*\", \"services/a\"]\nexclude = [\"services/old/\"]\n";
        assert_eq!(workspace(old, "services/a", "services/b"), old.replace("services/a", "services/b"));
        assert_eq!(excluded(old), ["services/old"]);
    }
}
