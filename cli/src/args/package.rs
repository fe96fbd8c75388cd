//! The arguments of `package`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

use super::Format;

#[derive(Debug, Args)]
pub(crate) struct PackageArgs {
    /// Languages to package. `schemas` is the schema files and the settings of the topics, for any other language.
    /// Default: all that the project generates.
    #[arg(long, value_enum, value_name = "LANGUAGE,...", value_delimiter = ',')]
    pub(crate) language: Vec<PackageLanguage>,
    /// Directory to write to. Default: `dist` beside the manifest.
    #[arg(short, long, alias = "out", value_name = "DIR")]
    pub(crate) output: Option<PathBuf>,
    /// Output format. `human` prints the shell commands that publish the packages.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum PackageLanguage {
    Rust,
    Python,
    Java,
    Schemas,
}

impl PackageLanguage {
    /// Its name in the manifest and in paths.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Rust => "rust",
            Self::Python => "python",
            Self::Java => "java",
            Self::Schemas => "schemas",
        }
    }
}
