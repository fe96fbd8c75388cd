//! Assigns each test to one tier, by the rules of `tests/tiers.txt`. That file explains its own format.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use super::suite::Suite;
use super::{core, install};
use crate::shell;

const FILE: &str = "tests/tiers.txt";

/// A set of tests that one command runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Tier {
    #[default]
    Default,
    Extended,
    Lint,
    Interop,
    Soak,
}

impl Tier {
    /// Parses a tier name from the command line or from `tests/tiers.txt`.
    pub(crate) fn parse(word: &str) -> Option<Self> {
        match word {
            "default" => Some(Self::Default),
            "extended" => Some(Self::Extended),
            "lint" => Some(Self::Lint),
            "interop" => Some(Self::Interop),
            "soak" | "long" => Some(Self::Soak),
            _ => None,
        }
    }

    /// The time budget on 2 cores. Only the default tier's budget includes the build of a fresh clone.
    pub(super) fn budget(self) -> Option<Duration> {
        match self {
            Self::Default => Some(Duration::from_mins(15)),
            Self::Extended | Self::Lint => Some(Duration::from_mins(5)),
            Self::Interop => Some(Duration::from_mins(10)),
            Self::Soak => None,
        }
    }
}

impl fmt::Display for Tier {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&format!("{self:?}").to_lowercase())
    }
}

/// A test with the tier and options that the rules give it.
#[derive(Clone, Debug)]
pub(super) struct Test<'a> {
    pub(super) suite: &'a Suite,
    pub(super) name: &'a str,
    pub(super) tier: Tier,
    options: BTreeSet<&'a str>,
}

impl<'a> Test<'a> {
    pub(super) fn has(&self, flag: &str) -> bool {
        self.options.contains(flag)
    }

    /// The values of the test's `KEY=VALUE` options with this key.
    pub(super) fn values(&self, key: &'static str) -> impl Iterator<Item = &'a str> {
        self.options.iter().filter_map(move |option| option.strip_prefix(key)?.strip_prefix('='))
    }
}

/// The rules of `tests/tiers.txt`.
#[derive(Debug)]
pub(super) struct Rules(Vec<Rule>);

#[derive(Debug)]
struct Rule {
    line: usize,
    suite: String,
    pattern: String,
    options: Vec<String>,
}

impl Rule {
    fn applies_to(&self, suite: &Suite, test: &str) -> bool {
        self.suite == suite.name && matches(&self.pattern, test)
    }
}

impl Rules {
    pub(super) fn read() -> Result<Self, String> {
        Self::parse(&shell::read(&shell::root().join(FILE))?)
    }

    pub(super) fn parse(text: &str) -> Result<Self, String> {
        // A misspelt lock would silently have no effect, so only the locks listed in the file's header are accepted.
        let header = text.lines().skip_while(|line| *line != "# The locks:").take_while(|line| !line.is_empty());
        let locks: Vec<&str> = header.filter_map(|line| line.strip_prefix("#   ")?.split(' ').next()).collect();
        let mut rules = Vec::new();
        for (line, text) in (1..).zip(text.lines()) {
            let words: Vec<&str> = text.split('#').next().unwrap_or_default().split_whitespace().collect();
            let (suite, patterns, options) = match words.as_slice() {
                [] => continue,
                [suite, patterns, options @ ..] if !options.is_empty() => (suite, patterns, options),
                _ => return Err(format!("{FILE}:{line}: a rule has the form `SUITE PATTERN OPTION...`")),
            };
            if let Some(option) = options.iter().find(|option| !is_option(option, &locks)) {
                return Err(format!("{FILE}:{line}: there is no option `{option}`; the top of the file lists them"));
            }
            rules.extend(patterns.split('|').map(|pattern| Rule {
                line,
                suite: (*suite).to_owned(),
                pattern: pattern.to_owned(),
                options: options.iter().map(|option| (*option).to_owned()).collect(),
            }));
        }
        Ok(Self(rules))
    }

    /// Assigns a tier to every test of these suites. Fails if a test is ignored, or is in several tiers.
    pub(super) fn assign<'a>(&'a self, suites: &'a [Suite]) -> Result<Vec<Test<'a>>, String> {
        let (mut tests, mut violations) = (Vec::new(), Vec::new());
        for suite in suites {
            violations.extend(suite.ignored.iter().map(|name| {
                format!("`{} {name}` is ignored, so no tier runs it; give it a tier in {FILE} instead", suite.name)
            }));
            for name in &suite.tests {
                let rules = self.0.iter().filter(|rule| rule.applies_to(suite, name));
                let options: BTreeSet<&str> = rules.flat_map(|rule| &rule.options).map(String::as_str).collect();
                let tiers: BTreeSet<Tier> = options.iter().copied().filter_map(Tier::parse).collect();
                if tiers.len() > 1 {
                    let tiers: Vec<String> = tiers.iter().map(Tier::to_string).collect();
                    violations.push(format!("{FILE} puts `{} {name}` in {}", suite.name, tiers.join(" and ")));
                }
                let lowest = if core::contains(suite) { Tier::Default } else { Tier::Extended };
                tests.push(Test { suite, name, tier: tiers.into_iter().fold(lowest, Tier::max), options });
            }
        }
        if violations.is_empty() { Ok(tests) } else { Err(violations.join("\n")) }
    }

    /// Fails if a pattern matches no test, so that a renamed test cannot change its tier unnoticed.
    pub(super) fn check_patterns(&self, suites: &[Suite]) -> Result<(), String> {
        let is_used =
            |rule: &Rule| suites.iter().any(|suite| suite.tests.iter().any(|test| rule.applies_to(suite, test)));
        let unused = self.0.iter().filter(|rule| !is_used(rule));
        let unused: Vec<String> = unused
            .map(|rule| format!("{FILE}:{}: `{}` has no test `{}`", rule.line, rule.suite, rule.pattern))
            .collect();
        if unused.is_empty() { Ok(()) } else { Err(unused.join("\n")) }
    }
}

fn is_option(word: &str, locks: &[&str]) -> bool {
    match word.split_once('=') {
        Some(("serial", name)) => !name.is_empty(),
        Some(("lock", name)) => locks.contains(&name),
        Some(("needs", name)) => install::SERVERS.iter().any(|(server, _)| *server == name),
        Some(("kafka", size)) => ["single", "cluster"].contains(&size),
        Some(_) => false,
        None => {
            ["scales", "remote", "all-seeds", "portable-host", "records"].contains(&word) || Tier::parse(word).is_some()
        }
    }
}

/// Whether `name` matches a pattern in which `*` stands for any text.
fn matches(pattern: &str, name: &str) -> bool {
    let Some((prefix, rest)) = pattern.split_once('*') else { return pattern == name };
    let Some(name) = name.strip_prefix(prefix) else { return false };
    (0..=name.len()).filter_map(|start| name.get(start..)).any(|tail| matches(rest, tail))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn suites() -> [Suite; 1] {
        [Suite::of("tests/cli", &["lint::a", "lint::on_kafka", "plan::on_kafka"])]
    }

    #[test]
    fn a_test_is_in_the_default_tier_unless_a_rule_names_another() {
        let text = "# The locks:\n#   jvm  Java\n\ntests/cli *_kafka interop\ntests/cli plan::*|lint::a lock=jvm # why\nruntime * soak";
        let (rules, suites) = (Rules::parse(text).unwrap(), suites());
        let tests = rules.assign(&suites).unwrap();
        let found: Vec<_> = tests.iter().map(|test| (test.tier, test.values("lock").next())).collect();
        assert_eq!(found, [(Tier::Default, Some("jvm")), (Tier::Interop, None), (Tier::Interop, Some("jvm"))]);
    }

    #[test]
    fn the_default_tier_has_only_the_suites_that_it_builds() {
        let rules = Rules::parse("runtime b default\nruntime c soak").unwrap();
        let suites = [Suite::of("runtime", &["a", "b", "c"])];
        let tiers: Vec<Tier> = rules.assign(&suites).unwrap().iter().map(|test| test.tier).collect();
        assert_eq!(tiers, [Tier::Extended, Tier::Extended, Tier::Soak]);
    }

    #[test]
    fn a_test_in_two_tiers_or_in_none_is_refused() {
        let mut suites = suites();
        suites[0].ignored.push("lint::a".to_owned());
        let rules = Rules::parse("tests/cli *_kafka interop\ntests/cli plan::* soak").unwrap();
        let expected = "`tests/cli lint::a` is ignored, so no tier runs it; give it a tier in tests/tiers.txt instead\n\
                        tests/tiers.txt puts `tests/cli plan::on_kafka` in interop and soak";
        assert_eq!(rules.assign(&suites).unwrap_err(), expected);
    }

    #[test]
    fn a_pattern_without_a_test_and_an_unknown_option_are_refused() {
        let unused = Rules::parse("\ntests/cli lint::a|lint::b soak").unwrap().check_patterns(&suites());
        assert_eq!(unused.unwrap_err(), "tests/tiers.txt:2: `tests/cli` has no test `lint::b`");
        assert!(Rules::parse("tests/cli * nightly").unwrap_err().contains(":1: there is no option `nightly`"));
        let misspelt = Rules::parse("# The locks:\n#   cargo  builds\n\ntests/cli * lock=crago");
        assert!(misspelt.unwrap_err().contains(":4: there is no option `lock=crago`"));
        assert!(Rules::parse("tests/cli soak").unwrap_err().contains("SUITE PATTERN OPTION"));
    }
}
