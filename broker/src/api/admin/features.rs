//! Handles `UpdateFeatures`, which changes the finalized feature levels (KIP-584).

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::update_features_request::FeatureUpdateKey;
use kafka_protocol::messages::update_features_response::UpdatableFeatureResult;
use kafka_protocol::messages::{UpdateFeaturesRequest, UpdateFeaturesResponse};
use kafka_protocol::protocol::StrBytes;

use super::cluster::controller;
use super::versions::FEATURES;
use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};
use crate::storage::metadata::change::Change;

/// Kafka's upgrade types.
const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;
const UNSAFE_DOWNGRADE: i8 = 3;

/// Handles `UpdateFeatures`. Either all updates are applied or none.
pub(crate) fn update_features(machine: &mut Machine, cx: &Context, request: UpdateFeaturesRequest) -> Outcome {
    let reject = |why: &ApiError| {
        UpdateFeaturesResponse::default().with_error_code(why.code()).with_error_message(why.text()).into()
    };
    if !cx.is_authorized(machine, Operation::Alter, ResourceType::Cluster, CLUSTER) {
        return reject(&ResponseError::ClusterAuthorizationFailed.into());
    }
    let mut changes = Vec::new();
    for update in &request.feature_updates {
        let (name, level) = (update.feature.to_string(), update.max_version_level);
        if let Err(why) = check(machine, cx, update) {
            let message = format!(
                "The update failed for all features since the following feature had an error: Invalid update version \
                 {level} for feature {name}. {why}"
            );
            // Kafka omits the usual prefix from the message about an unsupported `metadata.version` downgrade.
            let message = match why.strip_prefix("Unsupported metadata.version") {
                Some(_) => message.replace(&format!("Invalid update version {level} for feature {name}. "), ""),
                None => message,
            };
            return reject(&ApiError::new(ResponseError::InvalidUpdateVersion, message));
        }
        if machine.metadata.features.get(&name) != Some(&level) {
            changes.push(Change::FeatureChanged { name, level });
        }
    }
    if !request.validate_only && !changes.is_empty() && machine.commit(changes).is_err() {
        return reject(&ResponseError::KafkaStorageError.into());
    }
    let done = |update: FeatureUpdateKey| {
        let result = UpdatableFeatureResult::default().with_feature(update.feature);
        result.with_error_message(Some(StrBytes::from_static_str("NONE")))
    };
    let results = if cx.version < 2 { request.feature_updates.into_iter().map(done).collect() } else { Vec::new() };
    UpdateFeaturesResponse::default().with_error_message(None).with_results(results).into()
}

fn check(machine: &Machine, cx: &Context, update: &FeatureUpdateKey) -> Result<(), String> {
    let (name, level) = (update.feature.as_str(), update.max_version_level);
    let upgrade_type = match (cx.version, update.allow_downgrade) {
        (0, true) => SAFE_DOWNGRADE,
        (0, false) => UPGRADE,
        _ => update.upgrade_type,
    };
    if ![UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE].contains(&upgrade_type) {
        return Err("The controller does not support the given upgrade type.".to_owned());
    }
    if level < 0 {
        return Err("A feature version cannot be less than 0.".to_owned());
    }
    let is_metadata = name == "metadata.version";
    let known = FEATURES.iter().find(|(known, _, _)| *known == name);
    let here = controller(machine);
    match known {
        None if level == 0 => return Err(format!("Feature {name} not found.")),
        None => return Err(format!("Local controller {here} does not support this feature.")),
        Some((_, min, max)) if (level != 0 || is_metadata) && !(*min..=*max).contains(&level) => {
            return Err(format!("Local controller {here} only supports versions {min}-{max}"));
        }
        Some(_) => {}
    }
    let now = machine.metadata.features.get(name).copied().unwrap_or(0);
    if level < now && upgrade_type == UPGRADE {
        return Err("Can't downgrade the version of this feature without setting the upgrade type to either safe or \
                    unsafe downgrade."
            .to_owned());
    }
    if level > now && upgrade_type != UPGRADE {
        return Err("Can't downgrade to a newer version.".to_owned());
    }
    if is_metadata && level < now {
        let why = match upgrade_type {
            UNSAFE_DOWNGRADE => "Unsafe metadata downgrade is not supported in this version.",
            _ => "Refusing to perform the requested downgrade because it might delete metadata information.",
        };
        return Err(format!("Unsupported metadata.version downgrade from {now} to {level}. {why}"));
    }
    Ok(())
}
