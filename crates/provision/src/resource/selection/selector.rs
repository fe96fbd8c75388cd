//! Parses and matches the value of `--target`.

use std::fmt;
use std::str::FromStr;

use topology::import::internal::Pattern;

use crate::resource::Claimed;

/// The kinds of resource, as a selector names them.
const KINDS: [&str; 6] = ["topic", "subject", "acl", "user", "quota", "connector"];

/// `KIND:PATTERN`, or a pattern for all kinds. `KIND/PATTERN` is accepted too, because the ids of steps have that form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selector {
    kind: Option<&'static str>,
    pattern: Pattern,
}

impl Selector {
    /// Whether it matches a name of the resource, with or without the prefix of the environment.
    pub fn matches(&self, resource: &Claimed, prefix: &str) -> bool {
        let (kind, names): (&str, Vec<&str>) = match resource {
            Claimed::Topic(name) => ("topic", vec![name.as_str()]),
            Claimed::Subject(name) => ("subject", vec![name.as_str()]),
            Claimed::Right(acl) => ("acl", vec![acl.principal.as_str(), acl.principal.trim_start_matches("User:")]),
            Claimed::User(name) => ("user", vec![name.as_str()]),
            Claimed::Quota(clients) => {
                ("quota", clients.0.values().map(|name| name.as_deref().unwrap_or("default")).collect())
            }
            Claimed::Connector(name) => ("connector", vec![name.as_str()]),
        };
        // Users and principals never get the prefix, so `staging-app` is not another name of `app`.
        let prefix = if resource.name().is_some() { prefix } else { "" };
        let mut names = names.into_iter().flat_map(|name| [name, name.strip_prefix(prefix).unwrap_or(name)]);
        self.kind.is_none_or(|own| own == kind) && names.any(|name| self.pattern.matches(name))
    }
}

impl FromStr for Selector {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let of_kind = |kind: &'static str| Some((Some(kind), text.strip_prefix(kind)?.strip_prefix([':', '/'])?));
        let (kind, pattern) = KINDS.into_iter().find_map(of_kind).unwrap_or((None, text));
        if pattern.is_empty() {
            return Err("a name or a pattern is missing, as in `topic:orders` or `topic:*`");
        }
        let pattern = Pattern::new(pattern).or(Err("write `*` for any characters, and `[[]` for a literal `[`"))?;
        Ok(Self { kind, pattern })
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind {
            Some(kind) => write!(f, "{kind}:{}", self.pattern),
            None => f.write_str(self.pattern.as_str()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Claimed, Selector};

    #[test]
    fn a_selector_matches_whole_names_of_its_kind_with_or_without_the_prefix() {
        let topic = Claimed::Topic("test.orders".to_owned());
        let selects = |text: &str| text.parse::<Selector>().unwrap().matches(&topic, "test.");
        for text in ["orders", "topic:test.orders", "topic/ord*", "*", "o*d*r*s", "*ers", "[n-p]rder?"] {
            assert!(selects(text), "{text}");
        }
        for text in ["order", "subject:orders", "orders*s", "o*e*d*", "topic"] {
            assert!(!selects(text), "{text}");
        }
        assert!(!"app".parse::<Selector>().unwrap().matches(&Claimed::User("test.app".to_owned()), "test."));
    }
}
