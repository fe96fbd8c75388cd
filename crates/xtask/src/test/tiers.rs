//! Gives each test the tier, the subject and the options of its module, from `tests/tiers.txt`. That file explains its
//! own format.

use std::collections::BTreeSet;
use std::fmt;

use super::install;
use super::suite::Suite;
use crate::shell;

const FILE: &str = "tests/tiers.txt";

/// The module that contains all tests of a suite.
const ROOT: &str = ".";

/// A set of tests that one command runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Tier {
    #[default]
    Core,
    Ci,
    Full,
    Soak,
}

impl Tier {
    pub(super) const ALL: [Self; 4] = [Self::Core, Self::Ci, Self::Full, Self::Soak];

    /// Parses a tier name from the command line or from `tests/tiers.txt`.
    pub(crate) fn parse(word: &str) -> Result<Self, String> {
        let tier = Self::ALL.into_iter().find(|tier| tier.to_string() == word);
        tier.ok_or_else(|| format!("there is no test tier `{word}`; there are core, ci, full and soak"))
    }
}

impl fmt::Display for Tier {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&format!("{self:?}").to_lowercase())
    }
}

/// A test, with the line of the innermost module that contains it.
#[derive(Clone, Debug)]
pub(super) struct Test<'a> {
    pub(super) suite: &'a Suite,
    pub(super) name: &'a str,
    pub(super) module: &'a Module,
}

/// The lines of `tests/tiers.txt`.
#[derive(Debug)]
pub(super) struct Modules(pub(super) Vec<Module>);

#[derive(Clone, Debug)]
pub(super) struct Module {
    line: usize,
    pub(super) subject: String,
    pub(super) suite: String,
    pub(super) path: String,
    pub(super) tier: Tier,
    options: Vec<String>,
}

impl Module {
    pub(super) fn has(&self, flag: &str) -> bool {
        self.options.iter().any(|option| option == flag)
    }

    /// The values of the `KEY=VALUE,VALUE` options with this key.
    pub(super) fn values(&self, key: &'static str) -> impl Iterator<Item = &str> {
        let lists = self.options.iter().filter_map(move |option| option.strip_prefix(key)?.strip_prefix('='));
        lists.flat_map(|list| list.split(','))
    }

    pub(super) fn runs_cargo(&self) -> bool {
        self.values("lock").any(|lock| lock.starts_with("cargo"))
    }

    fn contains(&self, suite: &Suite, test: &str) -> bool {
        let is_inside = || test.strip_prefix(&self.path).is_some_and(|rest| rest.starts_with("::"));
        self.suite == suite.name && (self.path == ROOT || is_inside())
    }
}

impl Modules {
    pub(super) fn read() -> Result<Self, String> {
        Self::parse(&shell::read(&shell::root().join(FILE))?)
    }

    pub(super) fn parse(text: &str) -> Result<Self, String> {
        // A misspelt lock would silently have no effect, so only the locks listed in the file's header are accepted.
        let header = text.lines().skip_while(|line| *line != "# The locks:").take_while(|line| !line.is_empty());
        let locks: Vec<&str> = header.filter_map(|line| line.strip_prefix("#   ")?.split(' ').next()).collect();
        let (mut modules, mut subject, mut listed) = (Vec::new(), "", BTreeSet::new());
        for (line, text) in (1..).zip(text.lines()) {
            let error = |reason: String| format!("{FILE}:{line}: {reason}");
            let words: Vec<&str> = text.split('#').next().unwrap_or_default().split_whitespace().collect();
            let (suite, path, tier, options) = match words.as_slice() {
                [] => continue,
                [heading] if heading.starts_with('[') => {
                    subject = heading.trim_matches(['[', ']']);
                    continue;
                }
                [suite, path, tier, options @ ..] => (*suite, *path, Tier::parse(tier).map_err(error)?, options),
                _ => return Err(error("a line has the form `SUITE MODULE TIER [OPTION...]`".to_owned())),
            };
            if let Some(option) = options.iter().find(|option| !is_option(option, &locks)) {
                return Err(error(format!("there is no option `{option}`; the top of the file lists them")));
            }
            if !listed.insert((suite, path)) {
                return Err(error(format!("`{suite} {path}` already has a tier")));
            }
            let [subject, suite, path] = [subject, suite, path].map(str::to_owned);
            let options = options.iter().map(ToString::to_string).collect();
            modules.push(Module { line, subject, suite, path, tier, options });
        }
        Ok(Self(modules))
    }

    /// Fails unless a subject has this name.
    pub(super) fn require_subject(&self, name: &str) -> Result<(), String> {
        let subjects: BTreeSet<&str> = self.0.iter().map(|module| module.subject.as_str()).collect();
        if subjects.contains(name) {
            return Ok(());
        }
        Err(format!("there is no subject `{name}`; there are {}", Vec::from_iter(subjects).join(", ")))
    }

    /// Fails unless the file lists exactly these suites, so that none is left out of every tier.
    pub(super) fn check_suites(&self, suites: &BTreeSet<String>) -> Result<(), String> {
        let unknown = self.0.iter().filter(|module| !suites.contains(&module.suite));
        let unknown = unknown.map(|module| format!("{FILE}:{}: there is no suite `{}`", module.line, module.suite));
        let unlisted = suites.iter().filter(|suite| self.0.iter().all(|module| module.suite != **suite));
        fail_on(unknown.chain(unlisted.map(|suite| format!("`{suite}` has no tier; add it to {FILE}"))).collect())
    }

    /// Finds the module of every test of these suites. Fails if a test has none or is ignored, or if a module has no test.
    pub(super) fn assign<'a>(&'a self, suites: &'a [Suite]) -> Result<Vec<Test<'a>>, String> {
        let (mut tests, mut violations) = (Vec::new(), Vec::new());
        for suite in suites {
            violations.extend(suite.ignored.iter().map(|name| {
                format!("`{} {name}` is ignored, so no tier runs it; give it a tier in {FILE} instead", suite.name)
            }));
            let own: Vec<&Module> = self.0.iter().filter(|module| module.suite == suite.name).collect();
            for name in &suite.tests {
                match own.iter().filter(|module| module.contains(suite, name)).max_by_key(|module| module.path.len()) {
                    Some(module) => tests.push(Test { suite, name, module }),
                    None => violations.push(format!("`{} {name}` has no tier; add its module to {FILE}", suite.name)),
                }
            }
            // A renamed module would otherwise change its tier unnoticed.
            let empty =
                own.iter().filter(|it| it.path != ROOT && !suite.tests.iter().any(|test| it.contains(suite, test)));
            violations
                .extend(empty.map(|it| format!("{FILE}:{}: `{}` has no module `{}`", it.line, it.suite, it.path)));
        }
        fail_on(violations).map(|()| tests)
    }
}

fn fail_on(violations: Vec<String>) -> Result<(), String> {
    violations.into_iter().reduce(|all, next| all + "\n" + &next).map_or(Ok(()), Err)
}

fn is_option(word: &str, locks: &[&str]) -> bool {
    let Some((key, values)) = word.split_once('=') else {
        return ["peers", "no-peers", "serial", "scales", "remote", "portable-host", "records"].contains(&word);
    };
    values.split(',').all(|value| match key {
        "lock" => locks.contains(&value),
        "needs" => install::SERVERS.iter().any(|(server, _)| *server == value),
        "kafka" => ["single", "cluster"].contains(&value),
        "fixture" => !value.is_empty(),
        _ => false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn suites() -> [Suite; 1] {
        [Suite::of("it", &["lint::a", "lint::kafka::b", "linter::c"])]
    }

    #[test]
    fn the_innermost_module_decides() {
        let text =
            "# The locks:\n#   jvm  Java\n\n[cli]\nit . core\n[lint]\nit lint::kafka full\nit lint ci lock=jvm # why";
        let (modules, suites) = (Modules::parse(text).unwrap(), suites());
        let tests = modules.assign(&suites).unwrap();
        let found =
            tests.iter().map(|it| (it.module.subject.as_str(), it.module.tier, it.module.values("lock").next()));
        let expected = [("lint", Tier::Ci, Some("jvm")), ("lint", Tier::Full, None), ("cli", Tier::Core, None)];
        assert_eq!(Vec::from_iter(found), expected);
    }

    #[test]
    fn a_test_without_a_tier_and_a_module_without_a_test_are_refused() {
        let mut suites = suites();
        suites[0].ignored.push("lint::a".to_owned());
        let modules = Modules::parse("it lint ci\nit plan soak\ngone . ci").unwrap();
        let expected = "`it lint::a` is ignored, so no tier runs it; give it a tier in tests/tiers.txt instead\n\
                        `it linter::c` has no tier; add its module to tests/tiers.txt\n\
                        tests/tiers.txt:2: `it` has no module `plan`";
        assert_eq!(modules.assign(&suites).unwrap_err(), expected);
        let expected = "tests/tiers.txt:3: there is no suite `gone`\n`new` has no tier; add it to tests/tiers.txt";
        assert_eq!(modules.check_suites(&["it", "new"].map(str::to_owned).into()).unwrap_err(), expected);
    }

    #[test]
    fn a_malformed_line_is_refused() {
        for (text, expected) in [
            ("it . nightly", ":1: there is no test tier `nightly`"),
            (
                "# The locks:\n#   cargo  builds\n\nit . ci lock=cargo,crago",
                ":4: there is no option `lock=cargo,crago`",
            ),
            ("it soak", "SUITE MODULE TIER"),
            ("it a ci\nit a full", ":2: `it a` already has a tier"),
        ] {
            let message = Modules::parse(text).unwrap_err();
            assert!(message.contains(expected), "{message}");
        }
    }
}
