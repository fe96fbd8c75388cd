//! Names the stages of a query. The names identify stores and internal topics, so they must never change.

use codec::state_identity::digest;

use super::Stage;
use crate::sql::boundary::Options;

/// The longest name that leaves room for the suffix of a derived stage.
const MAX_LENGTH: usize = 57;
const DIGEST_LENGTH: usize = 6;

/// A short digest of texts.
pub(super) fn short_digest<'t>(texts: impl IntoIterator<Item = &'t str>) -> String {
    digest(texts)[..DIGEST_LENGTH].to_owned()
}

/// The name of a `key_by` whose records the step `builder` has built. A repartition topic cannot change its type, so the
/// name depends on that step, which names the type, and on the fields.
pub(super) fn of_key_by(step: &str, builder: &str, mut fields: Vec<String>) -> String {
    fields.sort();
    format!("{step}-{}", short_digest(fields.iter().map(String::as_str).chain([builder])))
}

/// The name of a `key_by` without the digest of its fields, on which the type of its key must not depend.
pub(crate) fn without_digest(stage: &str) -> &str {
    let is_digest = |text: &str| text.len() == DIGEST_LENGTH && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let is_key = |name: &str| name.trim_end_matches(|it: char| it == '-' || it.is_ascii_digit()).ends_with("-key");
    stage.rsplit_once('-').filter(|(name, last)| is_key(name) && is_digest(last)).map_or(stage, |(name, _)| name)
}

/// The name of the stage for a step of a query. A long name keeps its end, and has a digest in place of its middle.
pub(super) fn joined(query: &str, step: &str) -> String {
    let whole = format!("{query}-{step}");
    let stable = without_digest(&whole);
    let (room, suffix) = (MAX_LENGTH - DIGEST_LENGTH - 1, &whole[stable.len()..]);
    if stable.len() <= room {
        return whole;
    }
    let half = (room - DIGEST_LENGTH) / 2;
    let [start, end] = [&stable[..half], &stable[stable.len() - half..]].map(|part| part.trim_matches(['-', '_']));
    format!("{start}{}{end}{suffix}", short_digest([stable]))
}

/// Gives the stages, which so far have the names of their steps, their final names.
///
/// The last one takes the name of the query. Its state keeps the name of its step, which an edit may move further up.
pub(super) fn finish(mut stages: Vec<Stage>, options: &Options) -> Vec<Stage> {
    let last = stages.len() - 1;
    for (position, stage) in stages.iter_mut().enumerate() {
        let origin = joined(options.was.as_ref().unwrap_or(&options.stage), &stage.name);
        let is_stateless = stage.keys.keys().all(|key| ["from", "map", "filter"].contains(&key.as_str()));
        let origin = if position == last && is_stateless { options.was.clone() } else { Some(origin) };
        stage.name = if position == last { options.stage.clone() } else { joined(&options.stage, &stage.name) };
        stage
            .keys
            .extend(origin.filter(|origin| *origin != stage.name).map(|origin| ("was".to_owned(), origin.into())));
    }
    stages
}
