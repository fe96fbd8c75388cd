//! The output of code generation: files with their paths, contents and ownership.

/// A file to be written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    /// The `/`-separated path, relative to the manifest's directory.
    pub path: String,
    /// The contents.
    pub text: String,
    /// Who owns it once it is on disk.
    pub ownership: Ownership,
}

/// Who owns a file once it is on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ownership {
    /// The generator: the file is overwritten whenever its contents change.
    Generated,
    /// The user: the file is written once and never overwritten.
    Scaffold,
}

/// The inputs of code generation other than the topology.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The source of `topology-runtime` and `topology-codec`, under `generated/runtime/` and `generated/codec/`. It is
    /// added to the output if the topology vendors the runtime.
    pub vendored: Vec<File>,
}

impl File {
    /// A file that the generator owns.
    pub fn generated(path: impl Into<String>, text: impl Into<String>) -> Self {
        Self { path: path.into(), text: text.into(), ownership: Ownership::Generated }
    }

    /// A file that the user owns once it is written.
    pub fn scaffold(path: impl Into<String>, text: impl Into<String>) -> Self {
        Self { path: path.into(), text: text.into(), ownership: Ownership::Scaffold }
    }
}
