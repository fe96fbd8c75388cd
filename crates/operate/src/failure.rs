//! Describes why an operation failed: what could not be done, the causes, and the remedy.
//!
//! Problems in the manifest are diagnostics, which have source locations and their own renderer. A failure covers
//! everything else: the disk, the network, a missing program, or a request for something that does not exist.

use std::error::Error;
use std::fmt::Write as _;

/// An error for the user, with its causes and a remedy.
#[derive(Debug)]
pub struct Failure {
    kind: FailureKind,
    message: String,
    causes: Vec<String>,
    help: Option<String>,
    is_interrupt: bool,
}

/// The category of a failure, which determines the exit code of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureKind {
    /// See [`Failure::findings`].
    Findings,
    /// See [`Failure::usage`].
    Usage,
    /// See [`Failure::environment`].
    Environment,
}

impl Failure {
    /// An environment error: the network, the disk, or a program that is missing or crashed.
    pub fn environment(message: impl Into<String>) -> Self {
        Self {
            kind: FailureKind::Environment,
            message: message.into(),
            causes: Vec::new(),
            help: None,
            is_interrupt: false,
        }
    }

    /// A usage error: the request names something that does not exist or is not allowed.
    pub fn usage(message: impl Into<String>) -> Self {
        Self { kind: FailureKind::Usage, ..Self::environment(message) }
    }

    /// The project has errors that the user must fix.
    pub fn findings(message: impl Into<String>) -> Self {
        Self { kind: FailureKind::Findings, ..Self::environment(message) }
    }

    /// The named signal interrupted the operation.
    pub fn interrupt(signal: &str) -> Self {
        Self { is_interrupt: true, ..Self::environment(format!("stopped by {signal}")) }
    }

    /// The category.
    pub fn kind(&self) -> FailureKind {
        self.kind
    }

    /// Whether a signal interrupted the operation. For some commands that is the normal way to exit.
    pub fn is_interrupt(&self) -> bool {
        self.is_interrupt
    }

    /// Appends an error and its chain of sources to the causes.
    ///
    /// If one of these errors reports a path that leaves its repository, the project is at fault, so the kind becomes
    /// [`FailureKind::Findings`].
    pub fn because(mut self, error: &(dyn Error + 'static)) -> Self {
        let mut next = Some(error);
        while let Some(error) = next {
            if error.downcast_ref::<std::io::Error>().is_some_and(launch::Refusal::is) {
                self.kind = FailureKind::Findings;
            }
            let text = error.to_string();
            if self.causes.last() != Some(&text) {
                self.causes.push(text);
            }
            next = error.source();
        }
        self
    }

    /// Sets the remedy.
    pub fn help(mut self, help: impl Into<String>) -> Self {
        self.help = Some(help.into());
        self
    }

    /// The message and its causes on one line.
    pub fn problem(&self) -> String {
        self.causes.iter().fold(self.message.clone(), |text, cause| format!("{text}: {cause}"))
    }

    /// The remedy, if there is one.
    pub fn remedy(&self) -> Option<&str> {
        self.help.as_deref()
    }

    /// The message, causes and remedy on one line.
    pub fn sentence(&self) -> String {
        let causes = self.causes.iter().map(String::as_str);
        let parts: Vec<&str> = [self.message.as_str()].into_iter().chain(causes).chain(self.help.as_deref()).collect();
        parts.join("; ")
    }

    /// The message, causes and remedy as lines for a terminal.
    pub fn render(&self, color: bool) -> String {
        let (red, cyan, plain) = if color { ("\x1b[1;31m", "\x1b[1;36m", "\x1b[0m") } else { ("", "", "") };
        let mut text = format!("{red}error{plain}: {}\n", self.message);
        for cause in &self.causes {
            let indented = cause.trim_end().replace('\n', "\n    ");
            writeln!(text, "  because: {indented}").expect("writing to a `String` cannot fail");
        }
        if let Some(help) = &self.help {
            let indented = help.trim_end().replace('\n', "\n    ");
            writeln!(text, "  {cyan}help{plain}: {indented}").expect("writing to a `String` cannot fail");
        }
        text
    }
}

impl From<provision::Error> for Failure {
    fn from(error: provision::Error) -> Self {
        if matches!(error, provision::Error::Revision { is_strict: true, .. }) {
            return Self::findings(error.to_string()).help(error.help());
        }
        let failure = Self::environment(error.to_string()).help(error.help());
        match error.source() {
            Some(source) => failure.because(source),
            None => failure,
        }
    }
}

impl From<records::Error> for Failure {
    fn from(error: records::Error) -> Self {
        Self::environment(error.to_string())
            .because(error.source().unwrap_or(&error))
            .help("check the cluster, and run the command again")
    }
}
