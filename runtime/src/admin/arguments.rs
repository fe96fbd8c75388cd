//! Parses the arguments of `SERVICE admin`. The options have the names and meanings that they have in the CLI.

use topology_codec::admin::{RepartitionRequest, TimelineRequest};
use topology_codec::internal::adoption::AdoptRequest;
use topology_codec::internal::migration::{Force, MigrateRequest};
use topology_codec::{TimestampMillis, duration};

use super::migrate::Caller;
use super::terminal::OutputFormat;
use crate::record::time;

pub(super) const USAGE: &str = "\
Usage: SERVICE admin COMMAND [--format human|json]

Stateful processors:
  migrate [--dry-run] [--yes] [--force]       Convert the state of an earlier flow for this one
  replay [--dry-run] [--yes] [--skip-failed]  Rebuild the state from the source topics
  repartition [--dry-run] [--no-move]         Move the state into partitions that were added

Aggregates:
  history ID [--at VERSION|TIME] [--limit N]  Show the events of an aggregate, and its state after each
  verify                                      Replay all events and compare the result with the stored state
  rebuild                                     Rebuild the state of every aggregate from its events

Both:
  adopt [--to latest] [--offset TOPIC:PARTITION:OFFSET]... [--dry-run] [--force]
                                              Adopt state that was copied from another cluster

The cluster, credentials and settings come from the service's environment variables.
Exit codes: 0 success · 1 a state differs · 2 usage error · 3 the operation failed or was refused";

/// An instance passes this to the process in which it migrates.
pub(super) const ROLLOUT_FLAG: &str = "--for-rollout";

const DEFAULT_LIMIT: usize = 1000;
const MAX_LIMIT: usize = 1_000_000;

pub(super) enum AdminCommand {
    Help,
    Migrate(MigrateRequest, Caller),
    Replay(ReplayArguments),
    Repartition(RepartitionRequest),
    /// The request's `key` is the aggregate id as the operator typed it, not yet encoded.
    History(TimelineRequest),
    Verify,
    Rebuild,
    Adopt(AdoptRequest),
}

#[derive(Clone, Copy)]
pub(super) struct ReplayArguments {
    pub(super) mode: ReplayMode,
    pub(super) skip_failed: bool,
}

/// Whether a replay replaces the state.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ReplayMode {
    DryRun,
    UnlessWarned,
    DespiteWarnings,
}

/// The arguments before `--` that have not been parsed yet.
struct Words<'a>(Vec<&'a str>);

/// Parses the arguments after `admin`. The error is a usage error.
pub(super) fn parse(arguments: &[String]) -> Result<(AdminCommand, OutputFormat), String> {
    let mut arguments = arguments.iter().map(String::as_str);
    let mut words = Words(arguments.by_ref().take_while(|word| *word != "--").collect());
    if words.flag("--help") || words.flag("-h") {
        return Ok((AdminCommand::Help, OutputFormat::Human));
    }
    let format = match words.value("--format")? {
        None | Some("human") => OutputFormat::Human,
        Some("json") => OutputFormat::Json,
        Some(other) => return Err(format!("`--format` takes `human` or `json`, not `{other}`")),
    };
    let command = match words.positional().ok_or("`admin` needs a command")? {
        "migrate" => {
            let caller = if words.flag(ROLLOUT_FLAG) {
                Caller::Rollout
            } else {
                Caller::Operator { accepts_losses: words.flag("--yes") || words.flag("-y") }
            };
            let force = if words.flag("--force") { Force::StoresAndRecords } else { Force::No };
            AdminCommand::Migrate(MigrateRequest { force, dry_run: words.flag("--dry-run") }, caller)
        }
        "replay" => AdminCommand::Replay(ReplayArguments {
            mode: replay(&mut words)?,
            skip_failed: words.flag("--skip-failed"),
        }),
        "repartition" => AdminCommand::Repartition(RepartitionRequest {
            dry_run: words.flag("--dry-run"),
            no_move: words.flag("--no-move"),
        }),
        "history" => AdminCommand::History(history(&mut words, &mut arguments)?),
        "verify" => AdminCommand::Verify,
        "rebuild" => AdminCommand::Rebuild,
        "adopt" => AdminCommand::Adopt(adopt(&mut words)?),
        other => return Err(format!("unknown command `{other}`")),
    };
    match words.0.into_iter().chain(arguments).next() {
        Some(word) => Err(format!("unexpected argument `{word}`")),
        None => Ok((command, format)),
    }
}

fn replay(words: &mut Words<'_>) -> Result<ReplayMode, String> {
    if words.value("--from")?.is_some() {
        return Err("`--from` needs no service code: use `topology replay GROUP --from POINT`".to_owned());
    }
    Ok(match (words.flag("--dry-run"), words.flag("--yes") || words.flag("-y")) {
        (true, _) => ReplayMode::DryRun,
        (false, false) => ReplayMode::UnlessWarned,
        (false, true) => ReplayMode::DespiteWarnings,
    })
}

fn history<'a>(words: &mut Words<'a>, literals: &mut impl Iterator<Item = &'a str>) -> Result<TimelineRequest, String> {
    let limit = words.value("--limit")?.map_or(Ok(DEFAULT_LIMIT), |text| {
        let limit = text.parse().ok().filter(|limit| (1..=MAX_LIMIT).contains(limit));
        limit.ok_or_else(|| format!("`--limit` takes a number from 1 to {MAX_LIMIT}, not `{text}`"))
    })?;
    let at = words.value("--at")?;
    let version = at.and_then(|text| text.parse().ok());
    let time = at.filter(|_| version.is_none()).map(timestamp).transpose()?;
    let id = words.positional().or_else(|| literals.next()).ok_or("`history` needs the id of an aggregate")?;
    Ok(TimelineRequest { key: id.to_owned(), version, time, limit: Some(limit) })
}

fn adopt(words: &mut Words<'_>) -> Result<AdoptRequest, String> {
    let mut offsets = Vec::new();
    while let Some(text) = words.value("--offset")? {
        offsets.push(text.parse()?);
    }
    let to_latest = match words.value("--to")? {
        Some("latest") => true,
        Some(other) => return Err(format!("`--to` takes `latest`, not `{other}`")),
        None if offsets.is_empty() => return Err("`adopt` needs `--to latest` or `--offset`".to_owned()),
        None => false,
    };
    Ok(AdoptRequest { offsets, to_latest, force: words.flag("--force"), dry_run: words.flag("--dry-run") })
}

fn timestamp(text: &str) -> Result<i64, String> {
    let ago = duration::parse(text).map(|ago| time::now().saturating_sub(time::milliseconds(ago)));
    ago.or_else(|_| text.parse().map(|TimestampMillis(time)| time)).map_err(|_| {
        format!(
            "`--at` takes a version, a duration such as `10m`, or a time such as `2026-03-01T09:30:00Z`, not `{text}`"
        )
    })
}

impl<'a> Words<'a> {
    fn flag(&mut self, name: &str) -> bool {
        self.0.extract_if(.., |word| *word == name).count() > 0
    }

    /// Removes `--name VALUE` or `--name=VALUE` from the arguments, and returns the value.
    fn value(&mut self, name: &str) -> Result<Option<&'a str>, String> {
        let Some(index) = self.0.iter().position(|word| word.split('=').next() == Some(name)) else { return Ok(None) };
        match self.0.remove(index).split_once('=') {
            Some((_, value)) => Ok(Some(value)),
            None if index < self.0.len() => Ok(Some(self.0.remove(index))),
            None => Err(format!("`{name}` needs a value")),
        }
    }

    fn positional(&mut self) -> Option<&'a str> {
        self.0.extract_if(.., |word| !word.starts_with("--")).next()
    }
}
