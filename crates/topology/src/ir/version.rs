//! The semantic versions of the generated packages and of their runtime.

/// `MAJOR.MINOR.PATCH` with an optional pre-release. It has no build metadata, which package managers treat differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Version<'t> {
    numbers: [u64; 3],
    pre_release: Option<&'t str>,
}

impl<'t> Version<'t> {
    pub(crate) fn parse(text: &'t str) -> Option<Self> {
        let (release, pre_release) = text.split_once('-').map_or((text, None), |(release, rest)| (release, Some(rest)));
        let numbers: Vec<u64> = release.split('.').map(number).collect::<Option<_>>()?;
        let version = Self { numbers: numbers.try_into().ok()?, pre_release };
        pre_release.is_none_or(|rest| rest.split('.').all(is_identifier)).then_some(version)
    }

    /// Whether a runtime of this version can run the code that version `generator` of `topology` writes.
    pub(crate) fn supports(self, generator: Self) -> bool {
        let is_later_patch = self.numbers[..2] == generator.numbers[..2] && self.numbers >= generator.numbers;
        self == generator || (is_later_patch && self.pre_release.is_none())
    }

    /// The normal form of PEP 440; `None` for a pre-release that Python has no notation for.
    pub(crate) fn in_python(self) -> Option<String> {
        let release = self.numbers.map(|part| part.to_string()).join(".");
        let Some(pre_release) = self.pre_release else { return Some(release) };
        let label = pre_release.trim_end_matches(|character: char| character.is_ascii_digit());
        let count = if label == pre_release { 0 } else { number(&pre_release[label.len()..])? };
        let phase = match label.trim_end_matches(['.', '-']).to_ascii_lowercase().as_str() {
            "alpha" | "a" => "a",
            "beta" | "b" => "b",
            "rc" => "rc",
            "dev" | "snapshot" => ".dev",
            _ => return None,
        };
        Some(format!("{release}{phase}{count}"))
    }
}

/// A number without a sign or leading zeros.
fn number(text: &str) -> Option<u64> {
    let value: u64 = text.parse().ok()?;
    let canonical = value.to_string();
    (canonical == text).then_some(value)
}

fn is_identifier(text: &str) -> bool {
    if text.bytes().all(|byte| byte.is_ascii_digit()) {
        return number(text).is_some();
    }
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
}
