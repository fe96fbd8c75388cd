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
        !generator.is_higher_than(self)
    }

    /// Compares by the precedence of semantic versions, in which a number in a pre-release is lower than any word.
    pub(crate) fn is_higher_than(self, other: Self) -> bool {
        let precedence = |version: Self| {
            let parts = version.pre_release.unwrap_or_default().split('.');
            let parts: Vec<Result<u64, &str>> = parts.map(|part| number(part).ok_or(part)).collect();
            (version.numbers, version.pre_release.is_none(), parts)
        };
        precedence(self) > precedence(other)
    }

    /// Whether it is a later major version than `earlier`, or that is the pre-release of one.
    pub(crate) fn may_break(self, earlier: Self) -> bool {
        let major = earlier.major_position();
        let is_unstable = earlier.pre_release.is_some() && earlier.numbers[major + 1..].iter().all(|part| *part == 0);
        is_unstable || self.numbers[..=major] > earlier.numbers[..=major]
    }

    /// The first release that may have breaking changes.
    pub(crate) fn next_major(self) -> String {
        self.raised(self.major_position(), 1)
    }

    /// The next release for compatible changes.
    pub(crate) fn next_minor(self) -> String {
        if self.pre_release.is_some() { self.raised(2, 0) } else { self.raised((self.major_position() + 1).min(2), 1) }
    }

    /// The position of the number that a breaking change raises: as in Cargo, the first that is not zero.
    fn major_position(self) -> usize {
        self.numbers.iter().position(|part| *part != 0).unwrap_or(2)
    }

    fn raised(self, position: usize, step: u64) -> String {
        let mut numbers = self.numbers;
        numbers[position] = numbers[position].saturating_add(step);
        numbers[position + 1..].fill(0);
        numbers.map(|part| part.to_string()).join(".")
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
