//! Collects the watermarks and waits of a running processor from the `/ready` endpoint of its instances.
//!
//! Each instance reports only the partitions that it owns, so every instance is queried.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use topology::internal::ir::Service;

use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::instance;
use crate::text::harmless;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// The HTTP addresses of the instances to query.
#[derive(Debug)]
pub enum Instances {
    /// Instances that the user has named. Each must respond.
    Named(Vec<String>),
    /// Instances that `topology up` runs. They need not respond, because they may still be starting.
    Supervised(Vec<String>),
}

/// How far event time has advanced for one partition of a stage.
#[derive(Debug, Deserialize, Serialize)]
pub struct Watermark {
    /// The stage.
    pub stage: String,
    /// The partition number.
    pub partition: i32,
    /// In milliseconds since the epoch; `None` until every input has a watermark.
    #[serde(rename = "watermark")]
    pub time: Option<i64>,
    /// The input that holds the watermark back.
    pub held_by: Option<InputPartition>,
    /// The address of the instance that reported it.
    #[serde(skip_deserializing)]
    pub instance: String,
}

/// A task input that is blocked: its next record or watermark has to wait for another partition.
#[derive(Debug, Deserialize, Serialize)]
#[non_exhaustive]
pub struct Wait {
    /// The input.
    #[serde(flatten)]
    pub input: InputPartition,
    /// The partition that it waits for.
    pub waits_for: InputPartition,
    /// `producer_delay`, `unread_input` or `pending_results`.
    pub reason: String,
    /// How long the wait has lasted without progress.
    pub seconds: u64,
    /// A sentence that describes the wait.
    pub message: String,
    /// The address of the instance that reported it.
    #[serde(skip_deserializing)]
    pub instance: String,
}

/// What the instances of a processor report about event time.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct EventTimeProgress {
    /// The watermarks, in the order of the flow's stages.
    pub watermarks: Vec<Watermark>,
    /// The waits, longest first.
    pub waits: Vec<Wait>,
}

/// A partition that a stage reads.
#[derive(Debug, Deserialize, Serialize)]
pub struct InputPartition {
    /// The topic.
    pub topic: String,
    /// The partition number.
    pub partition: i32,
}

#[derive(Deserialize)]
struct Readiness {
    ready: bool,
    #[serde(default)]
    reasons: Vec<String>,
    #[serde(default)]
    watermarks: Vec<Watermark>,
    #[serde(default)]
    waits: Vec<Wait>,
}

/// The watermarks of [`event_time_progress`].
pub fn watermarks(
    service: &Service,
    instances: &Instances,
    observer: &dyn Observer,
) -> Result<Vec<Watermark>, Failure> {
    event_time_progress(service, instances, observer).map(|progress| progress.watermarks)
}

/// The watermarks and waits that instances report. Notices explain why any may be missing.
pub fn event_time_progress(
    service: &Service,
    instances: &Instances,
    observer: &dyn Observer,
) -> Result<EventTimeProgress, Failure> {
    let Some(processor) = service.processor() else { return Ok(EventTimeProgress::default()) };
    let (Instances::Named(addresses) | Instances::Supervised(addresses)) = instances;
    let notice = |text: &str| observer.notify(Event::Notice(text));
    if addresses.is_empty() && processor.has_state() {
        notice("no watermarks: `up` runs no instance on this cluster; pass `--at HOST:PORT` to query another instance");
    }
    let (mut watermarks, mut waits) = (Vec::new(), Vec::new());
    for address in addresses {
        match (readiness(address), instances) {
            (Ok(Readiness { ready, reasons, watermarks: reported, waits: waiting }), _) => {
                if !ready {
                    notice(&format!("the instance at {address} is not ready: {}", harmless(&reasons.join("; "))));
                }
                watermarks.extend(reported.into_iter().map(|it| Watermark { instance: address.clone(), ..it }));
                waits.extend(waiting.into_iter().map(|it| Wait { instance: address.clone(), ..it }));
            }
            (Err(_), Instances::Supervised(_)) => {
                notice(&format!("the instance at {address} does not respond, so its watermarks are missing"));
            }
            (Err(error), Instances::Named(_)) => {
                return Err(Failure::environment(format!("no instance of `{}` responds at {address}", service.name))
                    .because(&error)
                    .help("pass the address that the instance has in TOPOLOGY_HTTP_LISTEN"));
            }
        }
    }
    let position = |name: &str| processor.flow.iter().position(|stage| stage.name.as_str() == name);
    watermarks.sort_by_key(|watermark| (position(&watermark.stage), watermark.partition));
    waits.sort_by_key(|wait| std::cmp::Reverse(wait.seconds));
    Ok(EventTimeProgress { watermarks, waits })
}

fn readiness(address: &str) -> Result<Readiness, ureq::Error> {
    // An instance that is not ready responds with status 503 and the same document.
    let request = instance::agent().get(format!("http://{address}/ready"));
    request.config().timeout_global(Some(REQUEST_TIMEOUT)).build().call()?.body_mut().read_json()
}
