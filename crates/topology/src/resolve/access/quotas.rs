//! Resolves the client quotas under `access`.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use super::super::fields::{Field, Fields, Shortened};
use super::super::unit;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::access::QUOTA;
use crate::internal::ir::{Clients, Limit, Limits, Quota, Trait, Usage};
use crate::name::UserName;
use crate::source::{Location, Spanned};
use crate::syntax::Kind;

/// The default entity, which applies to every user or client id without its own quota.
const DEFAULT_ENTITY: &str = "*";

/// The highest request percentage or mutation rate. It is far above the capacity of any cluster, but low enough to
/// catch several extra zeros.
const MAX_LIMIT: f64 = 1e6;

pub(super) fn quota(item: &Field<'_>, findings: &mut Findings) -> Option<Spanned<Quota>> {
    let Kind::Mapping(entries) = item.value.kind() else {
        return item.mismatch("a mapping such as `{ user: analytics, consumer_byte_rate: 10MiB }`", findings);
    };
    let key = entries.iter().next().map_or(item.key, |(key, _)| key);
    let fields = Fields::read(&QUOTA, None, key, item.value, findings)?;
    let [user, client_id] = ["user", "client_id"].map(|key| fields.get(key));
    if user.is_none() && client_id.is_none() {
        fields.require("user", "NAME", findings);
        return None;
    }
    let mut clients = BTreeMap::new();
    for (field, kind) in [(user, Trait::User), (client_id, Trait::ClientId)] {
        if let Some(field) = field {
            add_entity(&field, kind, &mut clients, findings)?;
        }
    }
    let written: Vec<(Usage, Field<'_>)> =
        Usage::ALL.into_iter().filter_map(|usage| Some((usage, fields.get(usage.as_str())?))).collect();
    if written.is_empty() {
        fields.require("consumer_byte_rate", "10MiB", findings);
    }
    let limits: Limits =
        written.into_iter().filter_map(|(usage, field)| Some((usage, limit(usage, &field, findings)?))).collect_map();
    (!limits.is_empty()).then(|| Spanned::new(Quota { clients: Clients(clients), limits }, key.location()))
}

/// Adds a user or a client id to the quota entity. `*` is stored as `None`, which is Kafka's default entity.
fn add_entity(
    field: &Field<'_>,
    kind: Trait,
    clients: &mut BTreeMap<Trait, Option<String>>,
    findings: &mut Findings,
) -> Option<()> {
    let text = field.text("a name", findings)?;
    let name = match kind {
        _ if text.value == DEFAULT_ENTITY => None,
        Trait::User => {
            let name: Spanned<UserName> = field.name("user", findings)?;
            Some(name.value.to_string())
        }
        Trait::ClientId if text.value.is_empty() || text.value.chars().any(char::is_control) => {
            return field.mismatch("a client id", findings);
        }
        Trait::ClientId => Some(text.value.to_owned()),
    };
    clients.insert(kind, name);
    Some(())
}

fn limit(usage: Usage, field: &Field<'_>, findings: &mut Findings) -> Option<Limit> {
    let number = match usage {
        Usage::ProducerByteRate | Usage::ConsumerByteRate => bytes(field, findings)?,
        Usage::RequestPercentage | Usage::ControllerMutationRate => field.decimal(0.01..=MAX_LIMIT, findings)?,
    };
    Limit::try_from(number).ok()
}

/// Reads a rate in bytes per second.
fn bytes(field: &Field<'_>, findings: &mut Findings) -> Option<f64> {
    let text = field.text("a size such as `10MiB`", findings)?;
    let message = |what: String| {
        let text = Shortened(text.value);
        format!("`{}` of {} is `{text}`, which {what}", field.key_name(), field.subject)
    };
    let (code, what) = match unit::bytes(text.value) {
        #[expect(clippy::cast_precision_loss, reason = "Kafka keeps it as a double too")]
        Ok(bytes) if bytes > 0 => return Some(bytes as f64),
        Ok(_) => ("manifest::out-of-range", "would block all traffic".to_owned()),
        Err(error) => ("manifest::unit", error.to_string()),
    };
    findings.push(
        field
            .point(Diagnostic::error(code, message(what)), "not a number of bytes")
            .note(
                "The quota limits the bytes per second that these clients produce or consume on each broker. It is an \
                 integer and a unit.",
            )
            .help("write a size such as `10MiB`"),
    );
    None
}

pub(super) fn duplicate_quota(quota: &Spanned<Quota>, first: Location) -> Diagnostic {
    Diagnostic::error("access::quota-twice", format!("{} has two quotas", quota.value.clients))
        .label(quota.location, "the second quota")
        .label(first, "the first quota")
        .note("Brokers store one quota per entity.")
        .help("combine the limits in one quota")
}
