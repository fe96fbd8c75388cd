//! Client telemetry (KIP-714). Clients get their metrics subscriptions and push metrics, which the broker discards.
//!
//! Kafka advertises these APIs only if a metrics plugin is installed. This broker advertises them only if a
//! subscription exists, so that clients do not waste time on them by default.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{
    GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse, PushTelemetryRequest, PushTelemetryResponse,
};
use kafka_protocol::protocol::StrBytes;
use regex_lite::Regex;
use uuid::Uuid;

use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::Timestamp;
use crate::storage::config::check;
use crate::storage::metadata::ConfigResource;

/// The accepted codecs in order of preference: zstd, lz4, gzip and snappy.
const COMPRESSION: [i8; 4] = [4, 3, 1, 2];
const DEFAULT_INTERVAL_MS: i32 = 300_000;
/// The pattern that subscribes to all metrics.
const ALL: &str = "*";
/// Once there are more than `MAX_INSTANCES` client instances, those that have been idle for this long are removed.
const INSTANCE_IDLE_MS: Timestamp = 3_600_000;
const MAX_INSTANCES: usize = 16_384;

/// The telemetry state of each client, by client instance id.
pub(crate) type Instances = BTreeMap<Uuid, Instance>;

/// The telemetry state of one client instance.
#[derive(Clone, Debug)]
pub(crate) struct Instance {
    subscription: Subscription,
    last_get: Option<Timestamp>,
    last_push: Option<Timestamp>,
    terminated: bool,
    /// Whether the last push failed because of an outdated subscription or an unsupported compression type. The
    /// client may then fetch a new subscription without being throttled.
    may_refresh: bool,
}

/// The merged subscription of one client.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Subscription {
    id: i32,
    metrics: Vec<String>,
    interval_ms: i32,
}

/// Whether `ApiVersions` advertises the telemetry APIs.
pub(super) fn is_advertised(machine: &Machine) -> bool {
    machine.metadata.configs.keys().any(|resource| resource.kind == ConfigResource::CLIENT_METRICS)
}

/// Handles `GetTelemetrySubscriptions`, which returns the metrics to push and the push interval.
pub(crate) fn get_subscriptions(
    machine: &mut Machine,
    cx: &Context,
    request: &GetTelemetrySubscriptionsRequest,
) -> Outcome {
    let id = if request.client_instance_id.is_nil() { Uuid::new_v4() } else { request.client_instance_id };
    let subscription = merged_subscription(machine, cx, id);
    let response = GetTelemetrySubscriptionsResponse::default();
    let instance = instance(machine, cx, id, &subscription);
    let last = instance.last_get.max(instance.last_push);
    let early = last.is_some_and(|last| cx.now - last < Timestamp::from(instance.subscription.interval_ms));
    if early && !instance.may_refresh && instance.subscription == subscription {
        return response.with_error_code(ResponseError::ThrottlingQuotaExceeded.code()).into();
    }
    instance.last_get = Some(cx.now);
    instance.may_refresh = false;
    instance.subscription = subscription.clone();
    response
        .with_client_instance_id(id)
        .with_subscription_id(subscription.id)
        .with_accepted_compression_types(COMPRESSION.to_vec())
        .with_push_interval_ms(subscription.interval_ms)
        .with_telemetry_max_bytes(max_bytes(machine))
        .with_delta_temporality(true)
        .with_requested_metrics(subscription.metrics.into_iter().map(StrBytes::from_string).collect())
        .into()
}

pub(crate) fn push(machine: &mut Machine, cx: &Context, request: &PushTelemetryRequest) -> Outcome {
    let respond = |error: Option<ResponseError>| {
        PushTelemetryResponse::default().with_error_code(error.map_or(0, |error| error.code())).into()
    };
    if request.client_instance_id.is_nil() {
        return respond(Some(ResponseError::InvalidRequest));
    }
    let subscription = merged_subscription(machine, cx, request.client_instance_id);
    let max = max_bytes(machine);
    let instance = instance(machine, cx, request.client_instance_id, &subscription);
    let error = check_push(instance, cx, request, &subscription, max);
    instance.may_refresh =
        matches!(error, Some(ResponseError::UnknownSubscriptionId | ResponseError::UnsupportedCompressionType));
    respond(error)
}

fn check_push(
    instance: &mut Instance,
    cx: &Context,
    request: &PushTelemetryRequest,
    subscription: &Subscription,
    max: i32,
) -> Option<ResponseError> {
    if instance.terminated {
        return Some(ResponseError::InvalidRequest);
    }
    let early = |last: Timestamp| cx.now - last < Timestamp::from(instance.subscription.interval_ms);
    if instance.last_push.is_some_and(early) && !request.terminating {
        return Some(ResponseError::ThrottlingQuotaExceeded);
    }
    instance.last_push = Some(cx.now);
    if request.subscription_id != subscription.id {
        return Some(ResponseError::UnknownSubscriptionId);
    }
    if request.compression_type != 0 && !COMPRESSION.contains(&request.compression_type) {
        return Some(ResponseError::UnsupportedCompressionType);
    }
    if i32::try_from(request.metrics.len()).map_or(true, |size| size > max) {
        return Some(ResponseError::TelemetryTooLarge);
    }
    instance.terminated = request.terminating;
    None
}

fn max_bytes(machine: &Machine) -> i32 {
    i32::try_from(machine.config().broker_i64("telemetry.max.bytes")).unwrap_or(i32::MAX)
}

fn instance<'a>(machine: &'a mut Machine, cx: &Context, id: Uuid, subscription: &Subscription) -> &'a mut Instance {
    let instances = &mut machine.admin.instances;
    if instances.len() > MAX_INSTANCES {
        instances.retain(|_, known| {
            known.last_get.max(known.last_push).is_some_and(|last| cx.now - last < INSTANCE_IDLE_MS)
        });
    }
    let new = || Instance {
        subscription: subscription.clone(),
        last_get: None,
        last_push: None,
        terminated: false,
        may_refresh: false,
    };
    instances.entry(id).or_insert_with(new)
}

/// Merges the subscriptions that match this client into the union of their metrics, with the shortest interval.
fn merged_subscription(machine: &Machine, cx: &Context, id: Uuid) -> Subscription {
    let mut metrics = BTreeSet::new();
    let mut interval = None::<i32>;
    for (resource, set) in &machine.metadata.configs {
        let value = |name: &str| set.get(name).map_or_default(String::as_str);
        if resource.kind != ConfigResource::CLIENT_METRICS || !matches_client(machine, cx, id, value("match")) {
            continue;
        }
        metrics.extend(check::list(value("metrics")).into_iter().map(str::to_owned));
        let own = value("interval.ms").trim().parse().unwrap_or(DEFAULT_INTERVAL_MS);
        interval = Some(interval.map_or(own, |known| known.min(own)));
    }
    if metrics.contains(ALL) {
        metrics = BTreeSet::from([ALL.to_owned()]);
    }
    let metrics: Vec<String> = metrics.into_iter().collect();
    let interval_ms = interval.unwrap_or(DEFAULT_INTERVAL_MS);
    let text = format!("{id}|{interval_ms}|{}", metrics.join(","));
    Subscription { id: crc32c::crc32c(text.as_bytes()).cast_signed(), metrics, interval_ms }
}

fn matches_client(machine: &Machine, cx: &Context, id: Uuid, patterns: &str) -> bool {
    let software = machine.admin.software.get(&cx.connection);
    let fits = |pattern: &str| {
        let (name, regex) = pattern.split_once('=').unwrap_or((pattern, ""));
        let value = match name.trim() {
            "client_instance_id" => id.to_string(),
            "client_id" => cx.client_id.clone(),
            "client_software_name" => software.map_or_default(|(name, _)| name.clone()),
            "client_software_version" => software.map_or_default(|(_, version)| version.clone()),
            "client_source_address" => cx.peer.to_string(),
            _ => String::new(),
        };
        Regex::new(&format!("^(?:{})$", regex.trim())).is_ok_and(|regex| regex.is_match(&value))
    };
    check::list(patterns).into_iter().all(fits)
}
