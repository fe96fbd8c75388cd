//! Arguments of `schema`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use provision::connection::Url;

use super::{Format, LintFormat};

#[derive(Debug, Args)]
pub(crate) struct SchemaArgs {
    #[command(subcommand)]
    pub(crate) command: SchemaCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum SchemaCommand {
    /// Check whether a new schema is compatible with an old one
    Check(SchemaCheckArgs),
    /// List the differences between two schemas and their effect on compatibility
    Diff(SchemaDiffArgs),
    /// Fetch or refresh the schemas of external topics and subjects from a registry
    Pull(SchemaPullArgs),
    /// Write the missing schema files of a flow's output, as a first draft
    Draft,
    /// Format schema files; only whitespace changes
    Fmt(SchemaFmtArgs),
    /// Print the canonical form of a schema, as a registry stores it
    Canonical(SchemaCanonicalArgs),
    /// Print the MD5, GUID and Avro fingerprints of a schema
    Fingerprint(SchemaFingerprintArgs),
    /// Explain a compatibility rule
    #[command(hide = true)]
    Explain(SchemaExplainArgs),
}

/// Options for reading a schema outside a manifest.
#[derive(Clone, Debug, Args)]
pub(crate) struct SchemaTextArgs {
    /// Schema format. Default: inferred from the extension (.avsc, .avdl, .avpr, .proto or .json).
    #[arg(long = "type", value_enum, value_name = "TYPE")]
    pub(crate) schema_type: Option<SchemaType>,
    /// Schema reference: a name and the file that defines it. Can be repeated. Protobuf imports and JSON Schema
    /// references are found automatically in the schema's directory and its parents.
    #[arg(long, value_name = "NAME=FILE", value_parser = reference)]
    pub(crate) reference: Vec<(String, PathBuf)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum SchemaType {
    /// Avro.
    Avro,
    /// Protocol Buffers.
    Protobuf,
    /// JSON Schema.
    Json,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  topology schema check old.avsc new.avsc --level full
  topology schema check git:main:schemas/order.avsc schemas/order.avsc
  topology schema check --against git:main                     every schema of the manifest
  topology schema check --against registry --registry-url URL  the same, against the registry
  topology schema check order.avsc --against registry --subject orders-value --registry-url URL")]
pub(crate) struct SchemaCheckArgs {
    /// Old and new schema, or only the new one with `--against`. Each is a file, `git:REVISION:FILE`, or - for stdin.
    /// With `--against` and no schema, every schema of the manifest is checked.
    #[arg(value_name = "SCHEMA", num_args = 0..=2)]
    pub(crate) schemas: Vec<String>,
    /// Baseline to compare with: `git:REVISION` or `registry`.
    #[arg(long, value_name = "WHAT", value_parser = against)]
    pub(crate) against: Option<CheckAgainst>,
    /// Subject to compare the file with, for `--against registry`.
    #[arg(long, value_name = "SUBJECT")]
    pub(crate) subject: Option<String>,
    /// Schema registry to use instead of the environment's.
    #[arg(long, value_name = "URL", env = "TOPOLOGY_SCHEMA_REGISTRY_URL", hide_env_values = true)]
    pub(crate) registry_url: Option<Url>,
    /// CA certificates (PEM) to trust for `--registry-url`, in addition to the system's.
    #[arg(long, value_name = "FILE", requires = "registry_url")]
    pub(crate) ca_file: Option<PathBuf>,
    /// Compatibility level. Default: the level in the manifest or the registry, otherwise backward.
    #[arg(long, value_enum, ignore_case = true)]
    pub(crate) level: Option<LevelName>,
    /// Compatibility policy for JSON Schema. `lenient` allows adding and removing optional properties in open content
    /// models.
    #[arg(long, value_enum)]
    pub(crate) policy: Option<PolicyName>,
    /// Output format. `human` goes to stderr, the others to stdout.
    #[arg(long, value_enum, default_value_t = LintFormat::Human)]
    pub(crate) format: LintFormat,
    #[command(flatten)]
    pub(crate) warnings: super::WarningArgs,
    #[command(flatten)]
    pub(crate) text: SchemaTextArgs,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  topology schema pull --env prod            every external topic and subject
  topology schema pull customers --env prod  one topic
  topology schema pull --check --env prod    in CI")]
pub(crate) struct SchemaPullArgs {
    /// External topics, or schemas with `external: true`. Default: all.
    #[arg(value_name = "TOPIC")]
    pub(crate) topics: Vec<String>,
    /// Write nothing, and exit with 1 if a file would change.
    #[arg(long)]
    pub(crate) check: bool,
    /// Also replace files with local edits. The project's own schemas are never replaced.
    #[arg(long)]
    pub(crate) force: bool,
    /// Schema registry to use instead of the environment's.
    #[arg(long, value_name = "URL", env = "TOPOLOGY_SCHEMA_REGISTRY_URL", hide_env_values = true)]
    pub(crate) registry_url: Option<Url>,
    /// CA certificates (PEM) to trust for `--registry-url`, in addition to the system's.
    #[arg(long, value_name = "FILE", requires = "registry_url")]
    pub(crate) ca_file: Option<PathBuf>,
}

/// The baseline of `schema check --against`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CheckAgainst {
    /// A git revision.
    Git(String),
    /// A registry.
    Registry,
}

fn against(text: &str) -> Result<CheckAgainst, String> {
    match text.strip_prefix("git:") {
        Some(revision) if !revision.is_empty() => Ok(CheckAgainst::Git(revision.to_owned())),
        None if text == "registry" => Ok(CheckAgainst::Registry),
        _ => Err("expected `git:REVISION` or `registry`".to_owned()),
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[value(rename_all = "snake_case")]
pub(crate) enum LevelName {
    /// No compatibility check.
    None,
    /// The new schema can read data written with the previous version.
    Backward,
    /// The new schema can read data written with any earlier version.
    BackwardTransitive,
    /// The previous version can read data written with the new schema.
    Forward,
    /// All earlier versions can read data written with the new schema.
    ForwardTransitive,
    /// Backward and forward.
    Full,
    /// Backward and forward, against all earlier versions.
    FullTransitive,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum PolicyName {
    /// Every document that was valid must stay valid.
    Strict,
    /// Optional properties can be added and removed.
    Lenient,
}

#[derive(Debug, Args)]
pub(crate) struct SchemaDiffArgs {
    /// Old schema: a file, `git:REVISION:FILE`, or - for stdin.
    pub(crate) old: String,
    /// New schema, in the same forms.
    pub(crate) new: String,
    /// Compatibility policy for JSON Schema.
    #[arg(long, value_enum, default_value_t = PolicyName::Strict)]
    pub(crate) policy: PolicyName,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) text: SchemaTextArgs,
}

#[derive(Debug, Args)]
pub(crate) struct SchemaFmtArgs {
    /// Files to format: .avsc, .avdl, .avpr, .proto or .json.
    #[arg(required = true)]
    pub(crate) files: Vec<PathBuf>,
    /// Do not write; list the files that need formatting, and exit with 1 if there are any.
    #[arg(long)]
    pub(crate) check: bool,
}

#[derive(Debug, Args)]
pub(crate) struct SchemaCanonicalArgs {
    /// Schema: a file, `git:REVISION:FILE`, or - for stdin.
    pub(crate) file: String,
    /// Form to print.
    #[arg(long, value_enum, default_value_t = CanonicalForm::Stored)]
    pub(crate) form: CanonicalForm,
    #[command(flatten)]
    pub(crate) text: SchemaTextArgs,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum CanonicalForm {
    /// The form that a registry stores.
    Stored,
    /// The form that a registry stores with `normalize=true`.
    Normalized,
    /// Avro, with every reference inlined.
    Resolved,
    /// Avro's Parsing Canonical Form, the input of fingerprints.
    Parsing,
    /// Protobuf, as a `FileDescriptorProto` in base64.
    Serialized,
    /// Protobuf without extensions.
    IgnoreExtensions,
}

impl CanonicalForm {
    /// The name of this form in the registry's `format` parameter.
    pub(crate) fn registry_name(self) -> &'static str {
        match self {
            Self::Stored => "default",
            Self::Normalized => "normalized",
            Self::Resolved => "resolved",
            Self::Parsing => "parsing",
            Self::Serialized => "serialized",
            Self::IgnoreExtensions => "ignore_extensions",
        }
    }
}

#[derive(Debug, Args)]
pub(crate) struct SchemaFingerprintArgs {
    /// Schema: a file, `git:REVISION:FILE`, or - for stdin.
    pub(crate) file: String,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) text: SchemaTextArgs,
}

#[derive(Debug, Args)]
pub(crate) struct SchemaExplainArgs {
    /// Rule name, such as `READER_FIELD_MISSING_DEFAULT_VALUE`. Default: list all rules.
    pub(crate) rule: Option<String>,
}

impl From<SchemaType> for schema::Format {
    fn from(name: SchemaType) -> Self {
        match name {
            SchemaType::Avro => Self::Avro,
            SchemaType::Protobuf => Self::Protobuf,
            SchemaType::Json => Self::Json,
        }
    }
}

impl From<LevelName> for schema::compatibility::Level {
    fn from(name: LevelName) -> Self {
        match name {
            LevelName::None => Self::None,
            LevelName::Backward => Self::Backward,
            LevelName::BackwardTransitive => Self::BackwardTransitive,
            LevelName::Forward => Self::Forward,
            LevelName::ForwardTransitive => Self::ForwardTransitive,
            LevelName::Full => Self::Full,
            LevelName::FullTransitive => Self::FullTransitive,
        }
    }
}

impl From<PolicyName> for schema::compatibility::Policy {
    fn from(name: PolicyName) -> Self {
        match name {
            PolicyName::Strict => Self::Strict,
            PolicyName::Lenient => Self::Lenient,
        }
    }
}

fn reference(text: &str) -> Result<(String, PathBuf), String> {
    let (name, file) = text.split_once('=').ok_or("expected NAME=FILE")?;
    if name.is_empty() || file.is_empty() {
        return Err("expected NAME=FILE".to_owned());
    }
    Ok((name.to_owned(), PathBuf::from(file)))
}
