//! Provider prices by region, each with its date and source.
//!
//! Published prices ship with this crate in `data/prices.yaml`, and a user's file of the same format can override
//! individual prices. The estimate reports an unknown price as missing, and never treats it as 0.

use schema::Span;

use crate::diagnostic::Diagnostic;
use crate::encoding;
use crate::findings::Findings;
use crate::limit;
use crate::resolve;
use crate::source::{Location, Sources};
use crate::syntax;

pub use crate::pricing::{ANYWHERE, ITEMS, Price, Prices};

const PUBLISHED: &str = include_str!("../../data/prices.yaml");

/// The error for a price file that is not valid.
#[derive(Debug)]
pub struct Misread {
    /// The file.
    pub sources: Sources,
    /// The errors.
    pub diagnostics: Vec<Diagnostic>,
}

impl Prices {
    /// The prices that come with this program.
    ///
    /// # Panics
    ///
    /// Panics if the bundled price file is not valid, which a test rules out.
    pub fn published() -> Self {
        Self::read("prices.yaml", PUBLISHED).expect("the published prices are valid")
    }

    /// Parses a price file. `name` identifies the file in findings.
    pub fn read(name: &str, text: impl Into<Vec<u8>>) -> Result<Self, Misread> {
        let mut sources = Sources::default();
        let bytes = text.into();
        if bytes.len() > limit::FILE_BYTES {
            let file = sources.add(name, "");
            let finding = Diagnostic::error("file::too-large", "the price file is too large")
                .label(Location { file, span: Span::new(0, 0) }, "the file was not read")
                .help("check that this is the price file");
            return Err(Misread { sources, diagnostics: vec![finding] });
        }
        let (text, fault) = encoding::decode(bytes);
        let file = sources.add(name, text.clone());
        if let Some(fault) = fault {
            return Err(Misread { sources, diagnostics: vec![fault.finding(file)] });
        }
        let mut findings = Findings::new();
        let tree = syntax::parse(file, &text, &mut findings);
        let prices = resolve::prices(&tree, &mut findings);
        match prices {
            Some(prices) if findings.is_empty() => Ok(prices),
            _ => Err(Misread { sources, diagnostics: findings.finish() }),
        }
    }
}
