//! Reads the output of `terraform show -json` for a state or a saved plan, and state files of version 4.
//!
//! Terraform has already resolved their modules, variables and functions. Only a plan can have unknown values.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;
use serde_json::Value as Json;

use super::resources;
use super::value::Value;
use crate::convert::draft::Draft;
use crate::source::Location;

pub(super) fn read(document: &Json, place: Location, draft: &mut Draft) {
    if document["errored"] == true || document["complete"] == false {
        draft.unresolved(place, "the plan", "", "Terraform did not complete it, so resources may be missing");
    }
    let providers = document["configuration"]["provider_config"].as_object().into_iter().flatten();
    for (_, provider) in providers.filter(|(_, provider)| provider["name"] == "kafka") {
        draft.cluster(place, "provider", provider["alias"].as_str().unwrap_or("kafka"));
    }
    let unknown = unknown_attributes(document);
    let mut take = |resource: &Json, address: &str, values: &Json| {
        let kind = resource["type"].as_str().unwrap_or_default();
        if resource["mode"] == "data" {
            return;
        }
        if !resources::is_read(kind) {
            return draft.skip(place, &format!("resources of type `{kind}`"), "", resources::NOT_READ);
        }
        // Only a state file records the provider alias on each resource.
        if let Some(provider) = resource["provider"].as_str().filter(|_| kind.starts_with("kafka_")) {
            draft.cluster(place, "provider", provider);
        }
        let values = with_unknowns(values, unknown.get(address).unwrap_or(&Json::Null));
        resources::read(kind, address, values.node(place), draft);
    };
    let mut modules = vec![&document.get("planned_values").unwrap_or(&document["values"])["root_module"]];
    while let Some(module) = modules.pop() {
        // A deposed object has been replaced, and is about to be destroyed.
        for resource in items(&module["resources"]).filter(|resource| resource["deposed_key"].is_null()) {
            take(resource, resource["address"].as_str().unwrap_or_default(), &resource["values"]);
        }
        modules.extend(items(&module["child_modules"]));
    }
    for resource in items(&document["resources"]) {
        let parts = ["module", "type", "name"].into_iter().filter_map(|key| resource[key].as_str());
        let address = parts.collect::<Vec<_>>().join(".");
        for instance in items(&resource["instances"]).filter(|instance| instance["deposed"].is_null()) {
            let key = instance.get("index_key").map_or_default(|key| format!("[{key}]"));
            take(resource, &format!("{address}{key}"), &instance["attributes"]);
        }
    }
}

fn items(list: &Json) -> impl Iterator<Item = &Json> {
    list.as_array().into_iter().flatten()
}

/// The attributes of each address in a plan that are known only after apply. Attributes that the configuration does not
/// set are omitted, because the provider fills in the cluster's defaults.
fn unknown_attributes(plan: &Json) -> BTreeMap<&str, Json> {
    let mut configured = BTreeMap::new();
    let mut modules = vec![(String::new(), &plan["configuration"]["root_module"])];
    while let Some((prefix, module)) = modules.pop() {
        for resource in items(&module["resources"]) {
            configured.insert(
                format!("{prefix}{}", resource["address"].as_str().unwrap_or_default()),
                &resource["expressions"],
            );
        }
        let calls = module["module_calls"].as_object().into_iter().flatten();
        modules.extend(calls.map(|(name, call)| (format!("{prefix}module.{name}."), &call["module"])));
    }
    let changes = items(&plan["resource_changes"]).filter(|change| change["deposed"].is_null());
    let unknown = changes.filter_map(|change| {
        let address = change["address"].as_str()?;
        let mut unknown = change["change"]["after_unknown"].as_object()?.clone();
        if let Some(expressions) = configured.get(&without_keys(address)) {
            unknown.retain(|name, _| expressions.get(name).is_some());
        }
        Some((address, Json::Object(unknown)))
    });
    unknown.collect_map()
}

/// An address without the keys of `count` and `for_each`.
fn without_keys(address: &str) -> String {
    address.split('[').map(|piece| piece.split_once(']').map_or(piece, |(_, rest)| rest)).collect()
}

/// Converts planned values and marks those that are not known yet. `unknown` mirrors the structure of `values`, with
/// `true` in place of each such value.
fn with_unknowns(values: &Json, unknown: &Json) -> Value {
    match (values, unknown) {
        (_, Json::Bool(true)) => {
            Value::Unknown("it is known only after `terraform apply`; import the state instead".into())
        }
        (Json::Array(items), Json::Array(_)) => {
            Value::List(items.iter().enumerate().map(|(index, item)| with_unknowns(item, &unknown[index])).collect())
        }
        (Json::Object(_) | Json::Null, Json::Object(marks)) => {
            let keys = values.as_object().into_iter().flatten().chain(marks).map(|(key, _)| key);
            Value::map(keys.map(|key| (key.clone(), with_unknowns(&values[key], &unknown[key]))))
        }
        _ => values.into(),
    }
}
