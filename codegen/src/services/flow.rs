//! Generates one function per stage of a processor, which calls its downstream stages.
//!
//! A record moves through the tree of stages by direct calls, so the compiler can optimize across stages. The functions
//! stay flat whatever the depth of the tree. In a stateful sub-topology they take the state as well as the output.
//!
//! A tombstone (a null value, on compacted topics) is forwarded without evaluating any expression, and is written by
//! sinks whose topics are compacted: a key deleted upstream must be deleted downstream. A stage that needs a value
//! (`key_by`, `flat_map`, `aggregate`) drops it, and `drops` reports that.
//!
//! * `operation`: the function of each operation; `readers`: the stages that it calls.
//! * `aggregation`: `aggregate` and `late` stages; `suppress`: `suppress` stages.
//! * `join`: tables and stream-table joins; `stream_join`: stream-stream joins.
//! * `deferred`: aggregations that emit one update for each key and commit.
//! * `range`: checks that an aggregate has a result.
//! * `groups`: deletes a group with its last row.
//! * `ttl`: deletes expired rows.
//! * `drops`: reports what a stage drops.
//! * `collections`: accumulators that spill large collections.
//! * `keys`: keys that expressions compute; `types`: the types that stages pass to each other.
//! * `retractions`: stages that consume retractions; `diamond`: joins and merges whose inputs change together.
//! * `process`: user code with per-key state and timers, and the buffer of its `grace`.
//! * `enrich`: calls to external systems.
//! * `watermarks`: event time, and the records emitted when it advances.
//! * `decide`: event-sourced aggregates.
//! * `foreign_key_join`: foreign-key joins.
//! * `sink`: topic selection and producing.
//! * `partial_aggregate`: partial aggregation before repartitioning; `subtotals`: that of earlier releases.
//! * `state`: state stores and internal topics.
//! * `fingerprint`: identifies the format of stored state; `evolution`: the schemas of stored rows.
//! * `identity`: what the content of each store depends on; `derivation`: recomputing it from stored rows.
//! * `pruning`: the strings of a source that need not be decoded.
//! * `wiring`: which function reads which topic.

mod collections;
mod decide;
mod deferred;
mod derivation;
mod diamond;
mod drops;
mod enrich;
mod evolution;
mod fingerprint;
mod groups;
mod suppress;
mod identity;
mod join;
mod keys;
mod operation;
mod process;
mod pruning;
mod range;
mod readers;
mod foreign_key_join;
mod retractions;
mod sink;
pub(super) mod state;
mod stream_join;
mod partial_aggregate;
mod subtotals;
mod ttl;
mod types;
mod aggregation;
mod watermarks;
mod wiring;

use proc_macro2::{Ident, Literal, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::parse_quote;
use topology::internal::compatibility::StateIdentities;
use topology::internal::ir::{
    Deletion, FlowRole, FlowTopic, Gives, Input, Operation, Part, Payload, Processor, RecordContext, Retractions,
    Schedule, Service, Stage, StageId,
};

use super::names::{Names, StageNames, ident};
use super::{context, fields};
pub(crate) use enrich::Method;
pub(super) use join::is_whole;
use state::StateNames;

/// A flow and the properties derived from its stage graph.
pub(super) struct Flow<'a> {
    names: &'a Names<'a>,
    service: &'a Service,
    processor: &'a Processor,
    stages: &'a StageNames,
    properties: Vec<StageProperties>,
    gives: Vec<Gives>,
    /// For each stage, whether its key is an `Option` that is only written to sinks.
    pub(super) optional_keys: Vec<bool>,
    /// The context variables that the expressions of each stage use.
    contexts: Vec<RecordContext>,
    retractions: Retractions,
    schedule: Schedule<'a>,
    pub(super) parts: Vec<Part>,
    state: StateNames,
    event_time: topology::internal::ir::EventTime,
    pub(super) topics: Vec<FlowTopic>,
    identities: StateIdentities,
}

/// The properties of a stage that depend on its upstream and downstream stages.
#[derive(Clone, Default)]
struct StageProperties {
    /// Whether values may be null.
    tombstones: bool,
    /// The stages that have it as an input, even if they have no effect or only look it up.
    declared_readers: Vec<usize>,
    /// The downstream stages that have an effect: those called directly, and those that read a repartition topic.
    readers: Vec<Reader>,
    repartitioned: Vec<Reader>,
    /// The `else` and `late` stages that receive the records this stage drops, and have an effect.
    side_outputs: Vec<Reader>,
    /// The state type of its sub-topology, if that is stateful.
    state: Option<Ident>,
    /// Its position among the stages that are [counted](Flow::counted).
    counter: usize,
}

/// A downstream stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Reader {
    stage: usize,
    /// Which of its functions receives the records: see [`StageNames::input`].
    position: usize,
    /// The upstream stage that it subscribes to, if it is called as a subscriber rather than through an input.
    subscription: Option<usize>,
}

impl StageProperties {
    fn has_downstream(&self) -> bool {
        !self.readers.is_empty() || !self.repartitioned.is_empty() || !self.side_outputs.is_empty()
    }
}

impl<'a> Flow<'a> {
    pub(super) fn new(
        names: &'a Names<'a>,
        service: &'a Service,
        processor: &'a Processor,
        stages: &'a StageNames,
    ) -> Self {
        let parts = processor.parts();
        let state = StateNames::new(names, processor, stages, &parts);
        let (retractions, schedule) = (names.topology.retractions(processor), processor.schedule());
        let gives = retractions.modes.iter().copied().map(Gives::from).collect();
        let mut properties = vec![StageProperties::default(); processor.flow.len()];
        for (index, stage) in processor.flow.iter().enumerate() {
            stage.inputs.iter().for_each(|input| properties[input.value.0].declared_readers.push(index));
        }
        let (event_time, contexts) = (processor.event_time(), context::used(names, processor));
        let mut flow = Self {
            names,
            service,
            processor,
            stages,
            properties,
            gives,
            optional_keys: names.topology.optional_keys(processor),
            contexts,
            retractions,
            schedule,
            parts,
            state,
            event_time,
            topics: names.topology.flow_topics(service),
            identities: names.topology.declared_identities(service),
        };
        for index in 0..processor.flow.len() {
            flow.properties[index].tombstones = flow.has_tombstones(index);
        }
        flow.connect();
        for index in 1..processor.flow.len() {
            flow.properties[index].counter =
                flow.properties[index - 1].counter + usize::from(flow.is_reached(index - 1));
        }
        for (part, state) in flow.parts.iter().zip(&flow.state.parts) {
            for stage in &part.stages {
                flow.properties[stage.0].state.clone_from(state);
            }
        }
        flow
    }

    /// Whether the values of a stage may be null. The properties of its upstream stages must already be computed.
    fn has_tombstones(&self, index: usize) -> bool {
        self.is_expiring_table(index) || self.passes_tombstones(index)
    }

    /// As [`has_tombstones`](Self::has_tombstones), without the expired rows of a table.
    fn passes_tombstones(&self, index: usize) -> bool {
        let stage = &self.processor.flow[index];
        let of_inputs = || stage.inputs.iter().any(|input| self.properties[input.value.0].tombstones);
        match &stage.operation {
            Operation::Source { topic } | Operation::Table { topic: Some(topic), .. } | Operation::Global { topic } => {
                self.names.topology[topic.value].tombstones
            }
            Operation::Table { .. } | Operation::Map { .. } | Operation::Peek { .. } => of_inputs(),
            _ if self.emits_changes(index) => {
                self.retractions.modes[index].updates().is_some_and(|updates| updates.deletion == Deletion::Tombstone)
            }
            Operation::Join(_) if self.retractions.stores_deletions(StageId(index)) => {
                self.retractions.modes[index].updates().is_some_and(|updates| updates.deletion == Deletion::Tombstone)
                    && self.properties[stage.inputs[0].value.0].tombstones
            }
            Operation::KeyBy { .. } => of_inputs() && self.key_of_tombstone(index).is_some(),
            Operation::FlatMap { .. }
            | Operation::Aggregate(_)
            | Operation::Late
            | Operation::Decide { .. }
            | Operation::Join(_) => false,
            Operation::Process { .. } => true,
            _ => of_inputs(),
        }
    }
}

/// Generates `flow.rs`.
pub(super) fn module(flow: &Flow<'_>, service: &Service) -> syn::File {
    let title = format!(" The flow of `{}`: one function per stage, which calls its downstream stages.", service.name);
    let stages = (0..flow.processor.flow.len()).filter_map(|stage| flow.function(stage)).chain(flow.row_functions());
    let repartition_sources = flow.parts.iter().flat_map(|part| &part.inputs).filter_map(|input| match input {
        Input::Own(FlowRole::Repartition(stage)) => flow.repartition_source(stage.0),
        _ => None,
    });
    let partial_aggregates = (0..flow.processor.flow.len()).filter_map(|stage| flow.partial_aggregate_function(stage));
    let others = repartition_sources.chain(flow.ticks()).chain(flow.derivations().into_iter().map(|[code, _]| code));
    let functions: Vec<TokenStream> = stages.chain(partial_aggregates).chain(others).collect();
    let uses = |module: &str| functions.iter().any(|function| starts_path(function, module));
    let own = ["events", "expressions", "state", "topics"].into_iter().filter(|module| uses(module));
    let own: Vec<Ident> = own.map(ident).collect();
    let own = (!own.is_empty()).then(|| quote!(use crate::{#(#own),*};));
    let deprecated = flow.sets_deprecated_fields().then(
        || quote!(#![allow(deprecated, reason = "the manifest sets fields that their schema marks as deprecated")]),
    );
    let topic = functions.iter().any(|function| mentions(function, "Topic")).then(|| quote!(Topic,));
    let format = uses("format").then(|| quote!(format,));
    let stream = uses("stream").then(|| quote!(stream));
    let unused = flow.processor.has_state().then(|| {
        quote! {
            #![allow(
                unused_variables, clippy::clone_on_copy, clippy::collapsible_if, clippy::type_complexity,
                reason = "every stage takes the state and has the same shape, whatever its types and functions"
            )]
        }
    });
    parse_quote! {
        #![doc = #title]
        #unused
        #deprecated

        #own
        use topology_runtime::{HandlerError, Output, #topic #format #stream};

        #(#functions)*
    }
}

pub(crate) fn mentions(tokens: &TokenStream, word: &str) -> bool {
    tokens.clone().into_iter().any(|token| match token {
        TokenTree::Ident(ident) => ident == word,
        TokenTree::Group(group) => mentions(&group.stream(), word),
        _ => false,
    })
}

/// Whether a path starts with this module. A variable, a field or a macro of the same name needs no import.
fn starts_path(tokens: &TokenStream, module: &str) -> bool {
    let tokens: Vec<TokenTree> = tokens.clone().into_iter().collect();
    let is_colon = |index: usize| matches!(tokens.get(index), Some(TokenTree::Punct(it)) if it.as_char() == ':');
    let is_separator = |index: usize| is_colon(index) && is_colon(index + 1);
    tokens.iter().enumerate().any(|(index, token)| match token {
        TokenTree::Ident(name) => {
            name == module && is_separator(index + 1) && !index.checked_sub(2).is_some_and(is_separator)
        }
        TokenTree::Group(group) => starts_path(&group.stream(), module),
        _ => false,
    })
}

impl Flow<'_> {
    /// The constant of a repartition, subscription or response topic.
    pub(super) fn constant(&self, role: FlowRole) -> Ident {
        self.stages.constant(role)
    }

    /// Whether a stage has a function that receives records.
    fn is_reached(&self, stage: usize) -> bool {
        match &self.processor.flow[stage].operation {
            Operation::Global { .. } => false,
            Operation::Source { .. }
            | Operation::Table { .. }
            | Operation::Join(_)
            | Operation::Sink(_)
            | Operation::Aggregate(_)
            | Operation::Process { .. }
            | Operation::Decide { .. }
            | Operation::Peek { .. } => true,
            _ => self.has_downstream(stage),
        }
    }

    /// The names of the stages that count their input records.
    pub(super) fn counted(&self) -> Vec<&str> {
        (0..self.processor.flow.len()).filter(|stage| self.is_reached(*stage)).map(|stage| self.name(stage)).collect()
    }

    /// The body of a stage's function, which counts the record first.
    fn with_count(&self, stage: usize, body: &TokenStream) -> TokenStream {
        let counter = self.counter(stage);
        quote!(output.count(#counter); #body)
    }

    /// The position of a stage among those that are [counted](Self::counted).
    fn counter(&self, stage: usize) -> Literal {
        Literal::usize_unsuffixed(self.properties[stage].counter)
    }

    /// A function that consumes the records of `stage` from a topic. It runs in the sub-topology that contains the
    /// stage `part`.
    fn source(&self, name: &Ident, doc: &str, [stage, part]: [usize; 2], forward: &TokenStream) -> TokenStream {
        let (key, Stage { value, .. }) = (self.key_type(StageId(stage)), &self.processor.flow[stage]);
        let event = if self.passes_tombstones(stage) {
            let value = self.names.owned(*value);
            quote!(&Option<#value>)
        } else {
            self.names.borrowed(*value)
        };
        let borrow = self.borrow_nullable_event(stage);
        let forward = if stage == part { self.timed(stage, forward) } else { forward.clone() };
        let body = quote!(#borrow #forward);
        self.signature(&quote!(pub(crate) fn #name), doc, &key, ("event", &event), part, &body)
    }

    /// Runs `forward` with the value's event time, if the stage has `time`. A tombstone uses its record timestamp.
    fn timed(&self, stage: usize, forward: &TokenStream) -> TokenStream {
        if self.processor.flow[stage].time.is_none() {
            return forward.clone();
        }
        let time = self.call_expression(stage, StageId(stage));
        let time = if self.passes_tombstones(stage) { quote!(event.map(|event| #time)) } else { time };
        quote!(output.timed(#time, |output| { #forward }))
    }

    /// The function that consumes a stage's repartition topic.
    fn repartition_source(&self, stage: usize) -> Option<TokenStream> {
        let readers = &self.properties[stage].repartitioned;
        // The topic is consumed even if its readers have no effect, and so have no functions.
        let declared = || Some(self.processor.repartitions().get(&StageId(stage))?.first()?.0);
        let first = readers.first().map(|reader| reader.stage).or_else(declared)?;
        let name = &self.processor.flow[stage].name;
        let doc = format!(" Receives the records of stage `{name}` after repartitioning by key.");
        let function = self.stages.reader(FlowRole::Repartition(StageId(stage)));
        // The function belongs to the downstream sub-topology.
        if self.emits_changes(stage) {
            let (key, change) = (self.names.borrowed(self.processor.flow[stage].key), self.change_type(stage));
            let forward = self.change_calls(stage, readers, &quote!(key), &quote!(change));
            let head = quote!(pub(crate) fn #function);
            // The topic may still hold partial aggregates from before the aggregate applied retractions.
            let (name, (event, body)) =
                match self.with_partial_aggregates(stage, (change.clone(), quote!(let change = event; #forward))) {
                    Some(partial_aggregates) => ("event", partial_aggregates),
                    None => ("change", (change, forward)),
                };
            return Some(self.signature(&head, &doc, &key, (name, &quote!(&#event)), first, &body));
        }
        let forward = self.calls(stage, readers, &quote!(key), &quote!(event));
        if let Some((event, body)) = self.partial_aggregates(stage, &forward) {
            let (head, key) = (quote!(pub(crate) fn #function), self.names.borrowed(self.processor.flow[stage].key));
            return Some(self.signature(&head, &doc, &key, ("event", &quote!(&#event)), first, &body));
        }
        Some(self.source(&function, &doc, [stage, first], &forward))
    }

    /// A stage function, with a `state` parameter if its sub-topology is stateful.
    fn signature(
        &self,
        head: &TokenStream,
        doc: &str,
        key: &TokenStream,
        (event_name, event): (&str, &TokenStream),
        stage: usize,
        body: &TokenStream,
    ) -> TokenStream {
        let body = &context::define(body);
        let is_named = |name: &str| self.processor.has_state() || mentions(body, name);
        let parameter = |name: &str| if is_named(name) { ident(name) } else { ident(&format!("_{name}")) };
        let [key_name, event_name, state_name, output] = ["key", event_name, "state", "output"].map(parameter);
        let state = self.properties[stage].state.as_ref().map(|state| quote!(#state_name: &mut state::#state,));
        quote! {
            #[doc = #doc]
            #head(#key_name: #key, #event_name: #event, #state #output: &mut Output) -> Result<(), HandlerError> {
                #body
            }
        }
    }

    /// The function of a non-source stage.
    fn stage_function(&self, index: usize, doc: &str, body: &TokenStream) -> TokenStream {
        let stage = &self.processor.flow[index];
        let Some(from) = stage.inputs.first() else { return TokenStream::new() };
        let from = if stage.operation.is_merge() { StageId(index) } else { from.value };
        self.input_function(&self.stages.stage(index), index, from, doc, body)
    }

    /// The function of stage `index` that receives the output of `from`.
    fn input_function(&self, name: &Ident, index: usize, from: StageId, doc: &str, body: &TokenStream) -> TokenStream {
        let key = self.key_type(from);
        let (event_name, event) = if self.consumes_retractions(index) {
            let change = self.change_type(from.0);
            ("change", quote!(&#change))
        } else {
            ("event", self.event_type(from))
        };
        self.signature(&quote!(fn #name), doc, &key, (event_name, &event), index, &self.with_count(index, body))
    }

    /// Code that forwards a record downstream, directly or through the repartition topic.
    fn forward(&self, index: usize, key: &TokenStream, event: &TokenStream) -> TokenStream {
        let StageProperties { readers, repartitioned, tombstones, .. } = &self.properties[index];
        let calls = self.calls(index, readers, key, event);
        if repartitioned.is_empty() {
            return calls;
        }
        if self.combines(index) {
            let function = self.stages.partial_aggregate(index);
            let state = self.properties[index].state.as_ref().map(|_| quote!(state,));
            let send = quote!(#function(#key, #event, #state output));
            return if readers.is_empty() { send } else { quote!(#send?; #calls) };
        }
        let constant = self.stages.constant(FlowRole::Repartition(StageId(index)));
        let sent = match (tombstones, self.processor.flow[index].value) {
            (false, _) => quote!(#event),
            // A topic with nullable values accepts only an `Option` of an owned value.
            (true, Payload::String | Payload::Bytes) => quote!(&#event.map(ToOwned::to_owned)),
            (true, _) => quote!(&#event.cloned()),
        };
        let send = quote!(output.send(&state::#constant, #key, #sent));
        if readers.is_empty() { send } else { quote!(#send?; #calls) }
    }

    /// The calls to the downstream stages `readers`.
    fn calls(&self, index: usize, readers: &[Reader], key: &TokenStream, event: &TokenStream) -> TokenStream {
        let call = |reader: &Reader| {
            let is_wrapped = self.processor.flow[reader.stage].operation.is_merge()
                && self.properties[reader.stage].tombstones
                && !self.properties[index].tombstones;
            let event = if is_wrapped { quote!(Some(#event)) } else { event.clone() };
            self.call(*reader, key, &event)
        };
        let calls: Vec<TokenStream> = readers.iter().map(call).collect();
        match calls.split_last() {
            None => quote!(Ok(())),
            Some((last, others)) => quote!(#(#others?;)* #last),
        }
    }

    fn call(
        &self,
        Reader { stage, position, subscription }: Reader,
        key: &TokenStream,
        event: &TokenStream,
    ) -> TokenStream {
        let name = match subscription {
            Some(store) => {
                let (module, function) = (self.stages.pair(stage), self.stages.stage(store));
                quote!(#module::#function)
            }
            None => self.stages.input(stage, position).into_token_stream(),
        };
        let state = self.properties[stage].state.as_ref().map(|_| quote!(state,));
        quote!(#name(#key, #event, #state output))
    }

    fn sets_deprecated_fields(&self) -> bool {
        self.processor.flow.iter().filter_map(|stage| stage.operation.fields()).any(|(computed, into)| {
            let Payload::Schema(schema) = into else { return false };
            computed
                .into_iter()
                .filter_map(|field| fields::target(self.names, schema, field))
                .any(|field| field.is_deprecated)
        })
    }
}
