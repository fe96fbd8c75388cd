//! Brings a running processor to a savepoint: its instances stop reading their sources, and drain their internal topics.
//!
//! The result is no proof, because an instance can start or lose its connection afterwards. An operation that relies on
//! drained topics checks them again while it has locked the group. All topics are taken from the cluster, because the
//! manifest may already describe the next flow.
//!
//! * [`lease`]: keeps a request alive.
//! * [`drain`]: decides what is requested.

mod lease;
mod drain;

use codec::flow_record::CHANGELOG_SUFFIX;

use self::drain::Drain;
use self::lease::Lease;
use crate::context::ClusterContext;
use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::interrupt;
use crate::plan::abandoned::SUFFIXES;

/// Keeps the instances paused until it is dropped. Drop it after they have stopped, and before others start.
#[derive(Debug, Default)]
pub(crate) struct Savepoint {
    _lease: Option<Lease>,
}

/// Blocks until the processor is at a savepoint. Also succeeds if it does not run, has no internal topics, or does not
/// answer, as with 0.2.0. After a failure, the processor continues.
pub(crate) fn reach(context: &ClusterContext, name: &str, observer: &dyn Observer) -> Result<Savepoint, Failure> {
    let group = context.group(name)?;
    let prefix = format!("{}-", group.id());
    let mut changelogs = context.client.topics()?;
    changelogs.retain(|topic| topic.starts_with(&prefix) && topic.ends_with(CHANGELOG_SUFFIX));
    let is_internal = |topic: &String| topic.starts_with(&prefix) && SUFFIXES.iter().any(|end| topic.ends_with(end));
    let has_internal = group.status.partitions.iter().any(|partition| is_internal(&partition.topic));
    if group.status.consumers.is_empty() || changelogs.is_empty() || !has_internal {
        return Ok(Savepoint::default());
    }
    observer.notify(Event::Notice(&format!("pausing the sources of `{name}`, and draining its internal topics")));
    let mut lease = None;
    let is_reached = interrupt::block_on(async {
        lease = Lease::acquire(context, &group, changelogs).await?;
        let Some(lease) = &mut lease else { return Ok(false) };
        Drain::new(context, &group, lease)?.run().await
    })?;
    if is_reached {
        observer.notify(Event::Notice(&format!("`{name}` is paused at a savepoint")));
        return Ok(Savepoint { _lease: lease });
    }
    observer.notify(Event::Notice(&format!(
        "continuing without a savepoint, because not all instances of `{name}` have answered. Unless they have just \
         stopped, they need release 0.3.0 or later, and both they and this command need Read on group `{}`",
        codec::internal::savepoint::group(group.id())
    )));
    Ok(Savepoint::default())
}
