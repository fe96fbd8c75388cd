//! Encodes a flow record as lines of text, for generated code and for changelogs.
//!
//! A line has a keyword and its fields, separated by spaces. Only the last field can contain a space. Readers skip
//! unknown keywords, so a later release can add lines without a new version.

use super::{FlowRecord, Link};

/// The first line of a record value. The number is the format version.
const HEADER: &str = "flow 1\n";
/// A longer record omits its links, so that it stays far below the size limit of a changelog.
const MAX_LENGTH: usize = 256 << 10;

impl FlowRecord {
    /// The lines of the record. Empty fields have none.
    pub fn to_lines(&self) -> Vec<String> {
        let start = |starts_at_end| if starts_at_end { "latest" } else { "earliest" };
        let mut lines = vec![
            format!("topology {}", self.topology),
            format!("service {}", self.service),
            format!("group {}", self.group),
            format!("start {}", start(self.starts_at_end)),
        ];
        lines.extend((!self.prefix.is_empty()).then(|| format!("prefix {}", self.prefix)));
        lines.extend((self.started != 0).then(|| format!("started {}", self.started)));
        lines.extend(self.is_waiting.then(|| "waiting true".to_owned()));
        lines.extend(self.has_derived_acls.then(|| "acls derived".to_owned()));
        for (keyword, names) in [
            ("source", &self.sources),
            ("sink", &self.sinks),
            ("changelog", &self.changelogs),
            ("former-source", &self.former_sources),
            ("reset", &self.reset_groups),
        ] {
            lines.extend(names.iter().map(|name| format!("{keyword} {name}")));
        }
        for (keyword, pairs) in [
            ("holder", &self.holders),
            ("stage", &self.stage_sources),
            ("former-stage", &self.former_stage_sources),
            ("downstream", &self.downstream_stores),
        ] {
            lines.extend(pairs.iter().map(|(first, second)| format!("{keyword} {first} {second}")));
        }
        for (keyword, pairs) in [("renamed", &self.renames), ("deletions", &self.deletions)] {
            lines.extend(pairs.iter().map(|(first, second)| format!("{keyword} {first} {second}")));
        }
        for ((topic, holder), time) in &self.removed_holders {
            lines.push(format!("removed-holder {time} {topic} {holder}"));
        }
        let fields =
            |link: &Link| format!("{} {} {} {}", link.input, link.output, start(link.starts_at_end), link.group);
        for (keyword, links) in [("link", &self.links), ("former-link", &self.former_links)] {
            lines.extend(links.iter().map(|link| format!("{keyword} {}", fields(link))));
        }
        lines.extend(
            self.repeating_links.iter().map(|(link, since)| format!("repeating-link {since} {}", fields(link))),
        );
        lines
    }

    /// Parses the result of [`to_lines`](Self::to_lines).
    pub fn from_lines<'l>(lines: impl IntoIterator<Item = &'l str>) -> Self {
        let mut record = Self::default();
        for line in lines {
            record.add_line(line);
        }
        record
    }

    /// Encodes the record value.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut lines = self.to_lines();
        if lines.iter().map(String::len).sum::<usize>() > MAX_LENGTH {
            lines.truncate(lines.len() - self.links.len() - self.former_links.len() - self.repeating_links.len());
        }
        [HEADER, &lines.join("\n")].concat().into_bytes()
    }

    /// Decodes a record value; `None` if it is corrupt or has a later format.
    pub fn read(bytes: &[u8]) -> Option<Self> {
        Some(Self::from_lines(str::from_utf8(bytes).ok()?.strip_prefix(HEADER)?.lines()))
    }

    /// Returns `None` if the line is not understood.
    fn add_line(&mut self, line: &str) -> Option<()> {
        let split = |text: &str| text.split_once(' ').map(|(first, rest)| (first.to_owned(), rest.to_owned()));
        let link = |text: &str| {
            let (input, rest) = split(text)?;
            let (output, rest) = split(&rest)?;
            let (start, group) = split(&rest)?;
            Some(Link { input, output, group, starts_at_end: start == "latest" })
        };
        let (keyword, rest) = split(line)?;
        match keyword.as_str() {
            "topology" => self.topology = rest,
            "service" => self.service = rest,
            "group" => self.group = rest,
            "start" => self.starts_at_end = rest == "latest",
            "prefix" => self.prefix = rest,
            "started" => self.started = rest.parse().ok()?,
            "waiting" => self.is_waiting = rest == "true",
            "acls" => self.has_derived_acls = rest == "derived",
            "source" => self.sources.extend([rest]),
            "sink" => self.sinks.extend([rest]),
            "changelog" => self.changelogs.extend([rest]),
            "former-source" => self.former_sources.extend([rest]),
            "reset" => self.reset_groups.extend([rest]),
            "holder" => self.holders.extend(split(&rest)),
            "stage" => self.stage_sources.extend(split(&rest)),
            "former-stage" => self.former_stage_sources.extend(split(&rest)),
            "downstream" => self.downstream_stores.extend(split(&rest)),
            "renamed" => self.renames.extend(split(&rest)),
            "deletions" => self.deletions.extend(split(&rest)),
            "removed-holder" => {
                let (time, holder) = split(&rest)?;
                self.removed_holders.insert(split(&holder)?, time.parse().ok()?);
            }
            "link" => self.links.extend(link(&rest)),
            "former-link" => self.former_links.extend(link(&rest)),
            "repeating-link" => {
                let (since, fields) = split(&rest)?;
                self.repeating_links.insert(link(&fields)?, since.parse().ok()?);
            }
            _ => return None,
        }
        Some(())
    }
}
