//! Handles `DescribeConfigs`.

use std::cell::OnceCell;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::describe_configs_response::{DescribeConfigsResourceResult, DescribeConfigsResult};
use kafka_protocol::messages::{DescribeConfigsRequest, DescribeConfigsResponse};
use kafka_protocol::protocol::StrBytes;

use super::{acl_resource, invalid, is_kind, loggers};
use crate::api::admin::topic_name;
use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::api_error::ApiError;
use crate::storage::config::definition::{Type, Update};
use crate::storage::config::documentation;
use crate::storage::config::entries::{self, Entry};
use crate::storage::config::sources::Source;
use crate::storage::metadata::ConfigResource;
use crate::storage::metadata::acl::Operation;

/// Handles `DescribeConfigs`. Each resource succeeds or fails independently.
pub(crate) fn describe_configs(machine: &mut Machine, cx: &Context, request: DescribeConfigsRequest) -> Outcome {
    let view = View {
        machine,
        cx,
        synonyms: request.include_synonyms,
        documentation: request.include_documentation,
        topics: OnceCell::new(),
    };
    let has_unknown_type = request.resources.iter().any(|resource| !is_kind(resource.resource_type));
    let results = request.resources.into_iter().map(|resource| {
        let response =
            if has_unknown_type { Err(ResponseError::InvalidRequest.into()) } else { view.resource(&resource) };
        let result = DescribeConfigsResult::default()
            .with_resource_type(resource.resource_type)
            .with_resource_name(resource.resource_name);
        match response {
            Ok(configs) => result.with_configs(configs).with_error_message(Some(StrBytes::default())),
            Err(why) => result.with_error_code(why.code()).with_error_message(why.text()),
        }
    });
    DescribeConfigsResponse::default().with_results(results.collect()).into()
}

struct View<'a> {
    machine: &'a Machine,
    cx: &'a Context,
    synonyms: bool,
    documentation: bool,
    /// The default topic configs, computed once for all topics of the request.
    topics: OnceCell<Vec<Entry>>,
}

impl View<'_> {
    fn resource(&self, requested: &DescribeConfigsResource) -> Result<Vec<DescribeConfigsResourceResult>, ApiError> {
        let (kind, name) = (requested.resource_type, requested.resource_name.as_str());
        let (guarded, guarded_name, denied) = acl_resource(kind, name);
        if !self.cx.is_authorized(self.machine, Operation::DescribeConfigs, guarded, guarded_name) {
            return Err(denied.into());
        }
        let keys = requested.configuration_keys.as_deref().filter(|keys| !keys.is_empty());
        let matches = |name: &str| keys.is_none_or(|keys| keys.iter().any(|key| key.as_str() == name));
        match kind {
            ConfigResource::TOPIC => self.topic(name, &matches),
            ConfigResource::BROKER => self.broker(name, &matches),
            ConfigResource::BROKER_LOGGER => self.loggers(name, &matches),
            ConfigResource::CLIENT_METRICS if name.is_empty() => {
                Err(invalid("Client metrics subscription name must not be empty"))
            }
            ConfigResource::CLIENT_METRICS => {
                Ok(self.with_overrides(kind, name, &entries::client_metrics(), Source::ClientMetrics, &matches))
            }
            _ if name.is_empty() => Err(invalid("Group name must not be empty")),
            _ => {
                let inherited = entries::inherited_by_groups(self.machine.config(), self.cx.broker);
                Ok(self.with_overrides(kind, name, &inherited, Source::Group, &matches))
            }
        }
    }

    fn topic(&self, name: &str, matches: &KeyFilter<'_>) -> Result<Vec<DescribeConfigsResourceResult>, ApiError> {
        topic_name::check(name)?;
        if self.machine.metadata.topic(name).is_none() {
            return Err(ApiError::new(ResponseError::UnknownTopicOrPartition, ""));
        }
        let inherited = self.topics.get_or_init(|| entries::inherited_by_topics(self.machine.config(), self.cx.broker));
        let mut response = self.with_overrides(ConfigResource::TOPIC, name, inherited, Source::Topic, matches);
        let set = self.machine.metadata.configs.get(&ConfigResource::topic(name));
        for (name, value) in set.into_iter().flatten().filter(|(name, _)| matches(name)) {
            if let Some(hidden) = entries::internal_of_topic(name, value) {
                response.push(self.describe_entry(hidden));
            }
        }
        Ok(response)
    }

    fn with_overrides(
        &self,
        kind: i8,
        name: &str,
        inherited: &[Entry],
        source: Source,
        matches: &KeyFilter<'_>,
    ) -> Vec<DescribeConfigsResourceResult> {
        let set = self.machine.metadata.configs.get(&ConfigResource { kind, name: name.to_owned() });
        let shown = inherited.iter().filter(|entry| matches(entry.definition.name));
        let entry = |entry: &Entry| entry.overridden(set.and_then(|set| set.get(entry.definition.name)), source);
        shown.map(|inherited| self.describe_entry(entry(inherited)).with_read_only(false)).collect()
    }

    fn broker(&self, name: &str, matches: &KeyFilter<'_>) -> Result<Vec<DescribeConfigsResourceResult>, ApiError> {
        if name.is_empty() {
            let entries = entries::cluster_wide(self.machine.config()).into_iter();
            return Ok(entries
                .filter(|entry| matches(&entry.name))
                .map(|unknown| self.describe_unlisted(unknown))
                .collect());
        }
        let id: i32 = name.parse().map_err(|_| invalid(format!("Broker id must be an integer, but it is: {name}")))?;
        if id != self.cx.broker {
            let here = self.cx.broker;
            return Err(invalid(format!("Unexpected broker id, expected {here} or empty string, but received {name}")));
        }
        let known = entries::of_broker(self.machine.config(), id).into_iter();
        let mut response: Vec<_> =
            known.filter(|entry| matches(entry.definition.name)).map(|e| self.describe_entry(e)).collect();
        let others =
            entries::unlisted_of_broker(self.machine.config(), id).into_iter().filter(|entry| matches(&entry.name));
        response.extend(others.map(|other| self.describe_unlisted(other)));
        Ok(response)
    }

    fn loggers(&self, name: &str, matches: &KeyFilter<'_>) -> Result<Vec<DescribeConfigsResourceResult>, ApiError> {
        let here = self.cx.broker;
        if name.is_empty() {
            return Err(invalid("Broker id must not be empty"));
        }
        let id: i32 = name.parse().map_err(|_| invalid(format!("Broker id must be an integer, but it is: {name}")))?;
        if id != here {
            return Err(invalid(format!("Unexpected broker id, expected {here} but received {name}")));
        }
        let levels = loggers::levels(self.machine, id).into_iter().filter(|(name, _)| matches(name));
        let response = levels.map(|(name, level)| {
            DescribeConfigsResourceResult::default()
                .with_name(StrBytes::from_static_str(name))
                .with_value(Some(StrBytes::from_static_str(level)))
                .with_config_source(Source::BrokerLogger as i8)
                .with_documentation(Some(StrBytes::default()))
        });
        Ok(response.collect())
    }

    fn describe_entry(&self, entry: Entry) -> DescribeConfigsResourceResult {
        let definition = entry.definition;
        let about = || StrBytes::from_string(documentation::of(definition));
        DescribeConfigsResourceResult::default()
            .with_name(entry.name())
            .with_value(entry.value)
            .with_read_only(definition.update == Update::ReadOnly)
            .with_config_source(entry.source as i8)
            .with_is_sensitive(definition.is_sensitive())
            .with_synonyms(if self.synonyms { entry.synonyms } else { Vec::new() })
            .with_config_type(definition.kind as i8)
            .with_documentation(self.documentation.then(about))
    }

    fn describe_unlisted(&self, entry: entries::UnlistedEntry) -> DescribeConfigsResourceResult {
        let kind = entry.definition.map(|definition| definition.kind);
        let about = || entry.definition.map(|definition| StrBytes::from_string(documentation::of(definition)));
        DescribeConfigsResourceResult::default()
            .with_documentation(if self.documentation { about() } else { None })
            .with_is_sensitive(kind.is_none_or(|kind| kind == Type::Password))
            .with_read_only(entry.definition.is_none_or(|definition| definition.update == Update::ReadOnly))
            .with_config_type(kind.map_or(0, |kind| kind as i8))
            .with_name(StrBytes::from_string(entry.name))
            .with_value(entry.value)
            .with_config_source(entry.source as i8)
            .with_synonyms(if self.synonyms { entry.synonyms } else { Vec::new() })
    }
}

type KeyFilter<'a> = dyn Fn(&str) -> bool + 'a;
