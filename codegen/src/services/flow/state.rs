//! Generates `state.rs`: the flow's state stores and internal topics.

use std::collections::BTreeMap;
use std::time::Duration;

use codec::state_schema::RETRACTING;
use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use schema::Document;
use syn::parse_quote;
use topology::internal::compatibility::StateIdentities;
use topology::internal::ir::{
    Aggregate, FlowRole, FlowTopic, Gives, Join, JoinKind, Medium, Operation, Part, Processor, Service, Side, StageId,
    TimeZone, Topology, Window, WindowShape,
};

use super::Flow;
use super::fingerprint::hash;
use super::operation::argument;
use super::retractions::owned_row;
use crate::internal::languages::description::Contract;
use crate::internal::services::aggregate::AggregateResult;
use crate::internal::services::names::{Names, StageNames, ident};

/// The names of the generated state types.
#[derive(Default)]
pub(super) struct StateNames {
    /// The state type of each stateful sub-topology.
    pub(super) parts: Vec<Option<Ident>>,
    /// The per-key accumulator type of each `aggregate` stage.
    accumulators: Vec<Option<Ident>>,
    /// The type of the accumulators in its partial aggregates.
    partials: Vec<Option<Ident>>,
}

impl StateNames {
    pub(super) fn accumulator(&self, stage: usize) -> Option<&Ident> {
        self.accumulators[stage].as_ref()
    }

    pub(super) fn partial(&self, stage: usize) -> Option<&Ident> {
        self.partials[stage].as_ref()
    }

    pub(super) fn new(names: &Names<'_>, processor: &Processor, stages: &StageNames, parts: &[Part]) -> Self {
        let mut taken = names.events_at_root();
        taken.extend(["Cursor", "Decode", "DecodeError", "Encode"].map(str::to_owned));
        let has_state = |stage: &StageId| processor.stage(*stage).operation.has_state();
        let has_own = |stage: usize| matches!(processor.flow[stage].operation, Operation::Aggregate(_));
        let [accumulators, partials] = ["Kept", "Partial"].map(|what| {
            let stages =
                stages.types(what, &taken).into_iter().enumerate().map(|(stage, name)| has_own(stage).then_some(name));
            let names: Vec<Option<Ident>> = stages.collect();
            taken.extend(names.iter().flatten().map(ToString::to_string));
            names
        });
        let first = |part: &Part| part.stages.iter().copied().find(has_state);
        let states = stages.types("State", &taken);
        let parts = parts.iter().map(|part| Some(states[first(part)?.0].clone())).collect();
        Self { parts, accumulators, partials }
    }
}

/// The module; `None` for a stateless flow.
pub(in crate::internal::services) fn module(flow: &Flow<'_>, service: &Service) -> Option<syn::File> {
    if !flow.processor.has_state() {
        return None;
    }
    let constants = flow.topics.iter().filter_map(|topic| flow.internal_topic(service, topic));
    let accumulators = flow.processor.flow.iter().enumerate().filter_map(|(index, stage)| match &stage.operation {
        Operation::Aggregate(aggregate) => flow.accumulator_definition(index, aggregate),
        _ => None,
    });
    let parts = flow.parts.iter().zip(&flow.state.parts);
    let parts =
        parts.filter_map(|(part, name)| Some(flow.part_state(part, name.as_ref()?, &flow.topics, &flow.identities)));
    let title = format!(" The state stores and internal topics of `{}`.", service.name);
    Some(parse_quote! {
        #![doc = #title]
        #![allow(
            unused_imports, clippy::clone_on_copy,
            reason = "only some stores use event types, and numbers are cloned in the same way as records"
        )]

        use crate::events::{self, *};
        use topology_runtime::codec::{Cursor, Decode, DecodeError, Encode};
        use topology_runtime::stream::aggregate;
        use topology_runtime::{format, stream};

        #(#constants)*
        #(#accumulators)*
        #(#parts)*
    })
}

impl Flow<'_> {
    /// The constant of a repartition, subscription or response topic.
    fn internal_topic(&self, service: &Service, topic: &FlowTopic) -> Option<TokenStream> {
        let (constant, name) = (self.stages.constant(topic.role), topic.name.as_str());
        let pins = self.names.topology.partitioning_subjects(service, topic).into_iter().map(|(_, subject)| subject);
        let pins = (pins.len() > 0).then(|| quote!(.with_partitioning_subjects(&[#(#pins),*])));
        let source = self.names.topology.pinned_source(service, topic).map(|source| {
            let name = source.name.as_str();
            let subject = self.names.topology.key_subject(source).unwrap_or_default();
            let version = crate::internal::services::topics::key_version(source);
            quote!(.with_key_source(#name, #subject) #version)
        });
        let (key, value, row) =
            (self.names.key_format(topic.key), self.names.format(topic.value), self.store_value_type(topic.value));
        let (stage, plain) = (topic.role.stage(), |value: TokenStream| quote!(format::Plain<#value>));
        let (is_table, is_framed) =
            (self.gives[stage.0] != Gives::Records, self.names.topology.frames_rows(self.processor));
        let doc = match topic.role {
            FlowRole::Repartition(_) => format!(" The repartition topic of stage `{}`.", self.name(stage.0)),
            role => self.reference_doc(role)?,
        };
        let value = match topic.role {
            FlowRole::Answers(_) if is_framed => quote!(format::Responses<#value, #row>),
            FlowRole::Questions(_) | FlowRole::Answers(_) => plain(self.reference_type(topic.role)),
            _ if is_table && is_framed => quote!(format::TableChanges<#value, #row>),
            _ if is_table => plain(self.change_type(stage.0)),
            _ if self.emits_changes(stage.0) => quote!(format::Changes<#value, #row>),
            _ if self.properties[stage.0].tombstones => quote!(format::Nullable<#value>),
            _ => value,
        };
        let subjects = [(Side::Key, quote!(with_key_subjects)), (Side::Value, quote!(with_value_subjects))];
        let subjects = subjects.into_iter().filter_map(|(side, method)| {
            let subjects = topic.subjects(self.names.topology, side);
            let subjects = subjects.iter().map(|(_, subject)| subject);
            (subjects.len() > 1).then(|| quote!(.#method(&[#(#subjects),*])))
        });
        Some(quote! {
            #[doc = #doc]
            pub(crate) const #constant: topology_runtime::Topic<#key, #value> =
                topology_runtime::Topic::new(#name) #(#subjects)* #pins #source;
        })
    }

    /// The definition of a stage's per-key accumulator.
    fn accumulator_definition(&self, index: usize, aggregate: &Aggregate) -> Option<TokenStream> {
        let name = self.state.accumulators[index].as_ref()?;
        let results = self.results(index, aggregate);
        let mut fields: Vec<(Ident, TokenStream)> =
            results.iter().filter_map(|result| Some((result.name(), result.accumulator_type()?))).collect();
        fields.extend(self.row_count(index).map(|name| (name, quote!(aggregate::RowCount))));
        let (names, types): (Vec<_>, Vec<_>) = fields.into_iter().unzip();
        let is_merged = aggregate.window.as_ref().is_some_and(|window| matches!(window.shape, WindowShape::Session(_)));
        let merge = is_merged.then(|| {
            let key = self.processor.flow[index].key;
            let merges = results.iter().filter_map(|result| result.merge(&argument("key", key)));
            let borrowed = self.names.borrowed(key);
            // Only the expression of a `fold` uses the key.
            let key = results.iter().any(AggregateResult::is_fold).then(|| quote!(key: #borrowed,));
            quote! {
                impl #name {
                    /// Merges another accumulator into this one.
                    pub(crate) fn merge(&mut self, #key other: Self) {
                        #(#merges)*
                    }
                }
            }
        });
        let (total_impl, accumulator) =
            (self.total_impl(index, name, &results), self.accumulator(index, aggregate, name));
        let partial = self.partial_definition(index, aggregate);
        let doc = format!(" The per-key accumulator of stage `{}`.", self.processor.flow[index].name);
        // An aggregate without functions stores only that the key had a record.
        let [out, cursor] =
            ["out", "cursor"].map(|name| ident(&if names.is_empty() { format!("_{name}") } else { name.to_owned() }));
        Some(quote! {
            #[doc = #doc]
            #[derive(Clone, Debug, Default)]
            pub(crate) struct #name {
                #(pub(crate) #names: #types,)*
            }

            #merge
            #total_impl
            #accumulator

            impl Encode for #name {
                fn encode(&self, #out: &mut Vec<u8>) {
                    #(self.#names.encode(#out);)*
                }
            }

            impl Decode for #name {
                fn decode(#cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
                    Ok(Self { #(#names: Decode::decode(#cursor)?),* })
                }
            }

            #partial
        })
    }

    /// The struct with a sub-topology's state stores for one partition.
    fn part_state(&self, part: &Part, name: &Ident, topics: &[FlowTopic], identities: &StateIdentities) -> TokenStream {
        let mut fields = Vec::new();
        let mut constructors = Vec::new();
        let mut visits = Vec::new();
        let mut queried = Vec::new();
        for id in &part.stages {
            let changelog = topics.iter().find(|topic| topic.role == FlowRole::Changelog(*id));
            let (Some(changelog), Some((store_type, new))) = (changelog, self.store(*id)) else { continue };
            let (store, changelog) = (self.stages.stage(id.0), changelog.name.as_str());
            fields.push(quote!(pub(crate) #store: #store_type));
            constructors.push(quote!(#store: #new));
            visits.push(quote!(see(#changelog, &mut self.#store);));
            queried.push(self.queried(*id));
        }
        for topic in topics.iter().filter(|topic| part.has(topic.role, self.processor)) {
            let FlowRole::References(stage) = topic.role else { continue };
            let (store, changelog) = (self.stages.references(stage.0), topic.name.as_str());
            let [right_key, left_key] = self.reference_keys(stage).map(|key| self.names.key_format(key));
            // The foreign-key index must be rebuilt when the `on` expression changes.
            let on = match &self.processor.stage(stage).operation {
                Operation::Join(Join { on: Some(on), .. }) => on.words(),
                _ => String::new(),
            };
            let fingerprint = Literal::u32_unsuffixed(hash(&format!("references {on}")));
            fields.push(quote!(pub(crate) #store: stream::ForeignKeyIndex<#right_key, #left_key>));
            constructors.push(quote!(#store: stream::ForeignKeyIndex::new(#fingerprint)));
            visits.push(quote!(see(#changelog, &mut self.#store);));
        }
        let messages = messages(self.names.topology, self.processor, &part.stages).into_iter().map(|(name, files)| {
            let files = Literal::byte_string(&files);
            quote!(query.describe(#name, #files);)
        });
        let first = part.stages.first().map_or_default(|stage| self.processor.stage(*stage).name.as_str());
        let is_on_disk = self.processor.state.as_ref().is_some_and(|state| state.value == Medium::Disk);
        let on_disk = is_on_disk.then(|| quote! { fn is_on_disk() -> bool { true } });
        let (schemas, retained) = (self.store_schemas(part, topics), self.retain_versions(part));
        let identities = self.store_identities(part, topics, identities);
        let doc = format!(" The per-partition state of the sub-topology that starts at `{first}`.");
        quote! {
            #[doc = #doc]
            #[derive(Debug)]
            pub(crate) struct #name {
                #(#fields,)*
            }

            impl stream::State for #name {
                fn new() -> Self {
                    Self { #(#constructors,)* }
                }

                #on_disk
                #schemas
                #identities

                #[inline]
                fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn stream::Store)) {
                    #(#visits)*
                    #retained
                }

                fn show(&self, query: &mut stream::Query) {
                    #(#messages)*
                    #(#queried)*
                }
            }
        }
    }

    /// Exposes a stage to interactive queries: its output values, or the number of records that it buffers.
    fn queried(&self, id: StageId) -> TokenStream {
        let stage = self.processor.stage(id);
        let (name, store) = (stage.name.as_str(), self.stages.stage(id.0));
        let payload = match &stage.operation {
            Operation::Process { keeps: payload, .. } | Operation::Decide { state: payload, .. } => payload.value,
            _ => stage.value,
        };
        let value = match &stage.operation {
            Operation::Aggregate(aggregate) => {
                let build_result = self.stages.result(id.0);
                if aggregate.window.is_some() {
                    quote!(crate::flow::#build_result)
                } else {
                    quote!(|key, (), kept| crate::flow::#build_result(key, kept))
                }
            }
            Operation::Table { .. } | Operation::Join(Join { on: Some(_), .. }) | Operation::Process { .. } => {
                let owned_row = if self.is_whole(payload) { quote!(row.0.clone()) } else { owned_row(payload) };
                quote!(|_, (), row| #owned_row)
            }
            Operation::Decide { .. } => {
                let owned_row = if self.is_whole(payload) { quote!(row.0.clone()) } else { owned_row(payload) };
                quote!(|_, (), row| { let row = row.state(); #owned_row })
            }
            _ => return quote!(query.size(#name, &self.#store);),
        };
        let format = self.names.format(payload);
        let gives = self.has_rows(id.0).map_or_else(
            || quote!(gives::<#format>(#value)),
            |has_rows| quote!(gives_where::<#format>(|kept| #has_rows, #value)),
        );
        quote!(query.stage(#name, &self.#store).#gives;)
    }

    /// The fingerprint that prefixes each value in the changelog of a stage.
    pub(in crate::internal::services) fn fingerprint(&self, id: StageId) -> Option<u32> {
        Some(self.format_fingerprint(id)? ^ if self.retracts_results(id) { RETRACTING } else { 0 })
    }

    /// Whether a stage is an aggregation that retracts updates which do not come from a declared table. Earlier
    /// releases added each such update without retracting the previous one.
    pub(in crate::internal::services) fn retracts_results(&self, id: StageId) -> bool {
        let stage = self.processor.stage(id);
        matches!(stage.operation, Operation::Aggregate(_))
            && self.consumes_retractions(id.0)
            && stage.inputs.iter().all(|input| self.gives[input.value.0] == Gives::Records)
    }

    /// The type of a stage's state store, and an expression that creates an empty store.
    fn store(&self, id: StageId) -> Option<(TokenStream, TokenStream)> {
        let stage = self.processor.stage(id);
        let (key, value) = (self.names.key_format(stage.key), self.store_value_type(stage.value));
        let fingerprint = Literal::u32_unsuffixed(self.fingerprint(id)?);
        Some(match &stage.operation {
            Operation::Table { history: Some(history), .. } => {
                let history = milliseconds(*history);
                let is_timed = |id: &StageId| self.processor.stage(*id).time.is_some();
                let untimed =
                    self.processor.leading_to(id).iter().any(is_timed).then(|| quote!(.with_untimed_tombstones()));
                (
                    quote!(stream::VersionedTable<#key, #value>),
                    quote!(stream::VersionedTable::new(#fingerprint, #history) #untimed),
                )
            }
            Operation::Table { .. } | Operation::Join(Join { on: Some(_), .. }) => {
                self.expiring(id, (quote!(stream::Table<#key, #value>), quote!(stream::Table::new(#fingerprint))))
            }
            Operation::Suppress { wait } => {
                let wait = milliseconds(*wait);
                let hold = quote!(stream::SuppressConfig { wait: #wait, most: usize::MAX });
                match self.processor.windows_before(stage) {
                    None => (
                        quote!(stream::SuppressBuffer<#key, #value>),
                        quote!(stream::SuppressBuffer::new(#fingerprint, #hold)),
                    ),
                    Some(_) => (
                        quote!(stream::SuppressBuffer<#key, #value, i64>),
                        quote!(stream::SuppressBuffer::empty(#fingerprint, #hold)),
                    ),
                }
            }
            Operation::Process { keeps, .. } => {
                let value = self.store_value_type(keeps.value);
                (quote!(stream::Timers<#key, #value>), quote!(stream::Timers::new(#fingerprint)))
            }
            Operation::Decide { state, .. } => {
                let value = self.store_value_type(state.value);
                (quote!(stream::Aggregates<#key, #value>), quote!(stream::Aggregates::new(#fingerprint)))
            }
            Operation::Dedupe { within } => {
                let within = milliseconds(*within);
                (quote!(stream::Deduplicate<#key>), quote!(stream::Deduplicate::new(#fingerprint, #within)))
            }
            Operation::Join(Join { within: Some(within), kind, .. }) => {
                let types = self.processor.inputs(stage).map(|side| self.store_value_type(side.value));
                let [before, after, grace] = [within.before, within.after, within.grace].map(milliseconds);
                let kind = match kind.value {
                    JoinKind::Inner => quote!(Inner),
                    JoinKind::Left => quote!(Left),
                    JoinKind::Outer => quote!(Outer),
                };
                let within = quote!(stream::JoinWindow { before: #before, after: #after, grace: #grace });
                let new = quote!(stream::StreamJoin::new(#fingerprint, #within, stream::Join::#kind));
                (quote!(stream::StreamJoin<#key, #(#types),*>), new)
            }
            // The buffer is that of a left join with an empty stream.
            Operation::Join(Join { grace: Some(grace), .. }) => {
                let (row, grace) =
                    (self.store_value_type(self.processor.inputs(stage).next()?.value), milliseconds(grace.value));
                let within = quote!(stream::JoinWindow { before: 0, after: 0, grace: #grace });
                (
                    quote!(stream::StreamJoin<#key, #row, ()>),
                    quote!(stream::StreamJoin::new(#fingerprint, #within, stream::Join::Left)),
                )
            }
            Operation::Reorder { grace } => {
                let grace = milliseconds(*grace);
                let within = quote!(stream::JoinWindow { before: 0, after: 0, grace: #grace });
                let new = quote!(stream::StreamJoin::new(#fingerprint, #within, stream::Join::Left));
                (quote!(stream::StreamJoin<#key, Option<#value>, ()>), new)
            }
            Operation::Enrich(..) => {
                (quote!(stream::Table<format::Bytes, ()>), quote!(stream::Table::new(#fingerprint)))
            }
            Operation::Aggregate(aggregate) => {
                let accumulator = self.state.accumulators[id.0].as_ref()?;
                let store = match &aggregate.window {
                    None => (quote!(stream::Table<#key, #accumulator>), quote!(stream::Table::new(#fingerprint))),
                    Some(window) => {
                        let (store, shape) = shape(window);
                        let offset = (!window.offset.is_zero()).then(|| milliseconds(window.offset)).into_iter();
                        let zone = window.time_zone.as_ref().map(time_zone);
                        (
                            quote!(stream::#store<#key, #accumulator>),
                            quote!(stream::#store::new(#fingerprint, #shape) #(.with_offset(#offset))* #zone),
                        )
                    }
                };
                self.expiring(id, self.incremental(id.0, aggregate, store))
            }
            _ => return None,
        })
    }
}

/// Whether a processor's interactive queries or commands use Protobuf messages.
pub(in crate::internal::services) fn uses_protobuf(topology: &Topology, processor: &Processor) -> bool {
    let all: Vec<StageId> = (0..processor.flow.len()).map(StageId).collect();
    !messages(topology, processor, &all).is_empty()
}

/// The Protobuf messages in the queryable state and the commands of `stages`, each with the files that define it.
fn messages(topology: &Topology, processor: &Processor, stages: &[StageId]) -> BTreeMap<String, Vec<u8>> {
    let stages = stages.iter().map(|stage| processor.stage(*stage));
    let payloads = stages.map(|stage| match &stage.operation {
        Operation::Process { keeps, .. } => vec![stage.key, keeps.value],
        Operation::Decide { state, .. } => {
            let commands = processor.inputs(stage).map(|commands| commands.value);
            [stage.key, state.value].into_iter().chain(commands).collect()
        }
        Operation::Aggregate(_) | Operation::Table { .. } => vec![stage.key, stage.value],
        operation if operation.refers() => vec![stage.key, stage.value],
        _ => Vec::new(),
    });
    let schemas = payloads.flatten().flat_map(|payload| topology.schemas_of(payload));
    let mut messages = BTreeMap::new();
    for schema in schemas {
        let Document::Protobuf(document) = &*topology[schema].document else { continue };
        let files = document.file().parent_pool().encode_to_vec();
        let contract = Contract::new(topology, schema);
        if *messages.entry(contract.name.clone()).or_insert_with(|| files.clone()) != files {
            // The runtime finds another definition of a name by the text of its schema.
            let texts = contract.references.iter().map(|reference| &*reference.text);
            messages
                .insert([contract.name.as_str(), &*contract.text].into_iter().chain(texts).collect::<String>(), files);
        }
    }
    messages
}

/// The store type and the configuration for a kind of window.
fn shape(window: &Window) -> (Ident, TokenStream) {
    let grace = milliseconds(window.grace);
    let (store, shape) = match window.shape {
        WindowShape::Regular { size, every } => {
            let [size, every] = [size, every].map(milliseconds);
            ("Windows", quote!(stream::TimeWindows { size: #size, every: #every, grace: #grace }))
        }
        WindowShape::Sliding(reach) => {
            let reach = milliseconds(reach);
            ("Sliding", quote!(stream::SlidingWindows { reach: #reach, grace: #grace }))
        }
        WindowShape::Session(gap) => {
            let gap = milliseconds(gap);
            ("Sessions", quote!(stream::SessionWindows { gap: #gap, grace: #grace }))
        }
    };
    (ident(store), shape)
}

/// The builder call that passes the transitions of a time zone to a store.
fn time_zone(zone: &TimeZone) -> TokenStream {
    let transitions = zone.transitions().iter().map(|(time, offset)| {
        let (time, offset) = (Literal::i64_unsuffixed(*time), Literal::i32_unsuffixed(*offset));
        quote!((#time, #offset))
    });
    quote!(.with_time_zone(&[#(#transitions),*]))
}

pub(super) fn milliseconds(time: Duration) -> Literal {
    Literal::u64_unsuffixed(u64::try_from(time.as_millis()).unwrap_or(u64::MAX))
}
