//! The notations that Cargo, pip and Maven accept for names, versions and sources.

use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::Version;
use crate::name::internal::{JAVA_KEYWORDS, PYTHON_KEYWORDS, PYTHON_MODULES};
use crate::resolve::fields::{Field, Fields};
use crate::source::Spanned;

/// The rule for one kind of value.
pub(in crate::resolve) struct Notation {
    /// What the value must be, as a noun phrase.
    noun: &'static str,
    /// What to write.
    form: &'static str,
    is_valid: fn(&str) -> bool,
    /// Whether the runtime, its dependencies or the language use this name.
    is_reserved: fn(&str) -> bool,
}

pub(super) const VERSION: Notation = Notation::new(
    "a semantic version",
    "three numbers and an optional pre-release, without `+`, such as `1.4.0` or `1.4.0-rc.1`",
    |text| Version::parse(text).is_some(),
);
pub(super) const LICENSE: Notation = Notation::new(
    "an SPDX license expression",
    "an expression such as `MIT OR Apache-2.0` or `LicenseRef-Proprietary`",
    is_license,
);
pub(in crate::resolve) const REGISTRY: Notation = Notation::new(
    "the name of a Cargo registry",
    "the name that `[registries]` has in Cargo's configuration, such as `acme`",
    |text| is_identifier(&text.replace('-', "_")) && !text.starts_with('-'),
);
pub(in crate::resolve) const GIT_URL: Notation = Notation::new(
    "the URL of a Git repository",
    "a URL such as `https://git.example.com/topology.git` or `ssh://git@git.example.com/topology.git`",
    |text| {
        text.split_once("://").is_some_and(|(scheme, rest)| {
            ["https", "http", "ssh", "git", "file"].contains(&scheme) && consists_of(rest, "-._~:/@%+[]")
        })
    },
);
pub(super) const GIT_REVISION: Notation =
    Notation::new("a Git revision", "the hash of a commit, or a tag", |text| is_name(text, "-._/+"));

pub(super) const CRATE_PREFIX: Notation = Notation {
    noun: "the start of a crate name",
    form: "lower-case letters, digits, `-` and `_`, starting with a letter, such as `acme-shop`",
    is_valid: |text| is_name(text, "-_") && text.starts_with(char::is_alphabetic) && !text.contains(char::is_uppercase),
    is_reserved: |text| ["topology", "topology-client"].contains(&normalized(text).as_str()),
};

pub(super) const RUST_TYPE: Notation = Notation::new(
    "the path of a Rust type",
    "the path with its crate and without type arguments, such as `shop_model::Event`",
    |text| text.contains("::") && consists_of(text, "_:#") && syn::parse_str::<syn::Path>(text).is_ok(),
);

pub(super) const DISTRIBUTION: Notation = Notation {
    noun: "the name of a Python distribution",
    form: "letters and digits, separated by `-`, `_` or `.`, such as `acme-shop`",
    is_valid: |text| is_name(text, "-_."),
    is_reserved: |text| ["topology-runtime", "confluent-kafka", "protobuf"].contains(&normalized(text).as_str()),
};
pub(super) const MODULE: Notation = Notation {
    noun: "the name of a top-level Python module",
    form: "one identifier that is not a keyword, such as `acme_shop`",
    is_valid: |text| is_identifier(text) && !has_word(PYTHON_KEYWORDS, text),
    is_reserved: |text| text == "topology_runtime" || text.starts_with("__") || has_word(PYTHON_MODULES, text),
};

pub(super) const PYTHON_CLASS: Notation =
    Notation::new("the full name of a Python class", "the module and the name, such as `app.models.Event`", |text| {
        text.contains('.') && text.split('.').all(MODULE.is_valid)
    });

pub(super) const GROUP: Notation = Notation {
    noun: "a Maven group",
    form: "letters, digits, `-`, `_` and `.`, such as `com.acme`",
    is_valid: is_maven_id,
    is_reserved: |text| text == "topology",
};
pub(super) const ARTIFACT: Notation = Notation {
    noun: "the name of a Maven artifact",
    form: "letters, digits, `-`, `_` and `.`, such as `shop-events`",
    is_valid: is_maven_id,
    is_reserved: |text| text == "topology-runtime",
};
pub(super) const JAVA_PACKAGE: Notation = Notation {
    noun: "the name of a Java package",
    form: "identifiers that are not keywords, separated by `.`, such as `com.acme.shop`",
    is_valid: is_java_name,
    is_reserved: |text| ["java.", "topology.runtime."].iter().any(|root| format!("{text}.").starts_with(root)),
};
pub(super) const CLASS: Notation = Notation::new(
    "the full name of a Java class",
    "the name as in an `import`, such as `com.acme.Order` or `com.acme.OrderProtos.Order`",
    |text| is_java_name(text) && text.contains('.'),
);
pub(super) const COORDINATES: Notation = Notation {
    noun: "a Maven dependency",
    form: "`GROUP:ARTIFACT:VERSION`, such as `com.acme:model:2.1.0`",
    is_valid: |text| {
        coordinates(text).is_some_and(|[group, artifact, version]| {
            is_maven_id(group) && is_maven_id(artifact) && consists_of(version, "-_.+[](),")
        })
    },
    is_reserved: |text| text.starts_with("topology:topology-runtime:"),
};

impl Notation {
    const fn new(noun: &'static str, form: &'static str, is_valid: fn(&str) -> bool) -> Self {
        Self { noun, form, is_valid, is_reserved: |_| false }
    }

    /// Reads the value of an optional key.
    pub(in crate::resolve) fn get(&self, fields: &Fields<'_>, key: &str, findings: &mut Findings) -> Option<String> {
        Some(self.read(&fields.get(key)?, findings)?.value)
    }

    pub(super) fn read(&self, field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<String>> {
        let text = field.text(self.noun, findings)?;
        let what = format!("`{}` of {}", field.key_name(), field.subject);
        let finding = if !(self.is_valid)(text.value) {
            Diagnostic::error("package::notation", format!("{what} is not {}", self.noun))
                .help(format!("write {}", self.form))
        } else if (self.is_reserved)(text.value) {
            Diagnostic::error("name::reserved", format!("{what} cannot be `{}`", text.value))
                .note("The runtime, one of its dependencies or the standard library uses this name.")
                .help("choose another name, or remove this one")
        } else {
            return Some(Spanned::new(text.value.to_owned(), text.location));
        };
        findings.push(field.point(finding, "this value"));
        None
    }
}

/// Whether this is the name of a crate, and none of the `taken` ones.
pub(in crate::resolve) fn is_free_crate(name: &str, taken: &[&str]) -> bool {
    is_name(name, "-_") && !taken.contains(&normalized(name).as_str())
}

/// Splits `GROUP:ARTIFACT:VERSION`.
pub(super) fn coordinates(text: &str) -> Option<[&str; 3]> {
    text.split(':').collect::<Vec<_>>().try_into().ok()
}

/// Whether a string is not empty, and has only ASCII letters, digits and this punctuation.
fn consists_of(text: &str, punctuation: &str) -> bool {
    !text.is_empty()
        && text.chars().all(|character| character.is_ascii_alphanumeric() || punctuation.contains(character))
}

/// Like [`consists_of`], without punctuation at either end.
fn is_name(text: &str, punctuation: &str) -> bool {
    consists_of(text, punctuation) && text.starts_with(char::is_alphanumeric) && text.ends_with(char::is_alphanumeric)
}

fn is_identifier(text: &str) -> bool {
    consists_of(text, "_") && !text.starts_with(char::is_numeric)
}

fn is_maven_id(text: &str) -> bool {
    text.split('.').all(|part| consists_of(part, "-_")) && !text.starts_with('-')
}

fn is_java_name(text: &str) -> bool {
    text.split('.').all(|part| is_identifier(part) && !has_word(JAVA_KEYWORDS, part))
}

/// Whether license ids alternate with operators. The list of ids changes, so the package managers check them.
fn is_license(text: &str) -> bool {
    let words: Vec<&str> = text.split([' ', '(', ')']).filter(|word| !word.is_empty()).collect();
    let mut operands = words.split(|word| ["AND", "OR", "WITH"].contains(word));
    text.matches('(').count() == text.matches(')').count()
        && operands.all(|operand| matches!(operand, [id] if consists_of(id, "-.+:")))
}

fn has_word(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|known| known == word)
}

/// A name in the form in which registries compare names.
fn normalized(name: &str) -> String {
    let words: Vec<&str> = name.split(['-', '_', '.']).filter(|word| !word.is_empty()).collect();
    words.join("-").to_ascii_lowercase()
}
