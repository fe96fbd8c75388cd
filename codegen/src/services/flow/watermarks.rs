//! Event time in generated code: the watermark configuration, and a function for each stage that emits when its
//! watermark advances.

use proc_macro2::TokenStream;
use quote::quote;
use topology::internal::ir::{
    Aggregate, Dependencies, FlowRole, Input, InputTopic, Join, Operation, Part, Shuffle, StageId, TopicId, Watermark,
};

use super::state::milliseconds;
use super::{Flow, mentions};
use crate::internal::services::preamble;

impl Flow<'_> {
    /// The builder calls of a sub-topology: its watermarks and its idle timeout.
    pub(super) fn watermarks(&self, part: &Part) -> TokenStream {
        let watermarks = self.event_time.watermarks.iter().filter(|watermark| part.stages.contains(&watermark.stage));
        let watermarks = watermarks.filter(|watermark| self.is_reached(watermark.stage.0));
        let watermarks = watermarks.map(|watermark| self.watermark(watermark));
        let idle = self.processor.idle.as_ref().filter(|_| part.stages.iter().any(|stage| self.fires(*stage)));
        let idle = idle.map(|idle| preamble::duration(idle.value)).map(|idle| quote!(.idle_timeout(#idle)));
        quote!(#(#watermarks)* #idle)
    }

    fn watermark(&self, Watermark { stage, dependencies, delay }: &Watermark) -> TokenStream {
        let (name, operation) = (self.name(stage.0), &self.processor.stage(*stage).operation);
        let changelog = self
            .processor
            .stage(*stage)
            .has_clock()
            .then(|| self.topic_name(InputTopic::Internal(FlowRole::Changelog(*stage))));
        let changelog = changelog.map_or(quote!(None), |changelog| quote!(Some(#changelog)));
        let (dependencies, delay, function) =
            (self.dependencies(dependencies), milliseconds(*delay), self.stages.tick(stage.0));
        let fire = if self.fires(*stage) { quote!(Some(flow::#function)) } else { quote!(None) };
        let drops_late = matches!(
            operation,
            Operation::Aggregate(Aggregate { window: Some(_), .. })
                | Operation::Join(Join { within: Some(_), .. })
                | Operation::Reorder { .. }
        );
        quote! {
            .watermark(topology_runtime::stream::Watermark {
                stage: #name, changelog: #changelog, #dependencies, delay: #delay, drops_late: #drops_late, fire: #fire,
            })
        }
    }

    /// The builder calls of the processor: its shuffles, and how its inputs are merged.
    pub(super) fn event_time(&self) -> Vec<TokenStream> {
        if !self.processor.has_state() {
            return Vec::new();
        }
        let extractors = self.parts.iter().flat_map(|part| &part.inputs).filter_map(|input| match input {
            Input::Topic(topic, sources) => self.extractor(*topic, sources),
            Input::Own(_) => None,
        });
        let shuffles = self.event_time.shuffles.iter().map(|Shuffle { role, writers, is_timed }| {
            let (topic, writers) =
                (self.topic_name(InputTopic::Internal(*role)), writers.iter().map(|writer| self.dependencies(writer)));
            quote! {
                .shuffle(topology_runtime::stream::Shuffle {
                    topic: #topic, writers: &[#(topology_runtime::stream::Writer { #writers }),*], is_timed: #is_timed,
                })
            }
        });
        let tables = self.event_time.tables.iter().map(|table| self.topic_name(*table));
        let waits = self.event_time.waits.iter().map(|(input, awaited)| {
            let (input, awaited) = (self.topic_name(*input), awaited.iter().map(|input| self.topic_name(*input)));
            quote!(.waits_for(#input, &[#(#awaited),*]))
        });
        let delay =
            self.processor.max_producer_delay.map(preamble::duration).map(|it| quote!(.max_producer_delay(#it)));
        let skew = self.processor.max_clock_skew.map(preamble::duration).map(|it| quote!(.max_clock_skew(#it)));
        let tables = tables.map(|table| quote!(.table_input(#table)));
        extractors.chain(shuffles).chain(tables).chain(waits).chain(delay).chain(skew).collect()
    }

    /// The timestamp extractor of a topic, if a source has `time`. If several sources read the topic, it returns the
    /// earliest of their times.
    fn extractor(&self, topic: TopicId, sources: &[StageId]) -> Option<TokenStream> {
        let timed = *sources.iter().find(|source| self.processor.stage(**source).time.is_some())?;
        let time = |source: &StageId| {
            let (stage, moment) = (self.processor.stage(*source), self.call_expression(source.0, *source));
            let time = quote!(topology_runtime::stream::event_time(#moment, timestamp));
            match (&stage.time, self.passes_tombstones(source.0), &stage.operation) {
                (None, ..) => quote!(Some(timestamp)),
                (_, false, _) => quote!(Some(#time)),
                // A tombstone has no value to evaluate the expression on. The runtime moves its timestamp back to that
                // of the next row.
                (Some(expression), true, Operation::Table { .. }) => {
                    let constant = expression.parse().ok().filter(|parsed| matches!(parsed, syn::Expr::Lit(_)));
                    let deleted = constant.map_or_else(|| quote!(timestamp), |constant| quote!(#constant));
                    quote!(Some(event.map_or(#deleted, |event| #time)))
                }
                (_, true, _) => quote!(event.map(|event| #time)),
            }
        };
        let times: Vec<TokenStream> = sources.iter().map(time).collect();
        let time =
            if let [time] = &times[..] { time.clone() } else { quote!([#(#times),*].into_iter().flatten().min()) };
        let (constant, borrow) = (self.source_topic(topic, sources), self.borrow_nullable_event(timed.0));
        let key = if mentions(&time, "key") { quote!(key) } else { quote!(_) };
        Some(quote!(.event_time(#constant, |#key, event, timestamp| { #borrow #time })))
    }

    /// The fields `inputs` and `after`.
    fn dependencies(&self, Dependencies { inputs, after }: &Dependencies) -> TokenStream {
        let mut inputs: Vec<String> = inputs.iter().map(|input| self.topic_name(*input)).collect();
        let mut after: Vec<&str> = after.iter().map(|stage| self.name(stage.0)).collect();
        // The first input identifies the writer in stored records, so it must not depend on the order in the manifest.
        inputs.sort_unstable();
        after.sort_unstable();
        quote!(inputs: &[#(#inputs),*], after: &[#(#after),*])
    }

    fn topic_name(&self, topic: InputTopic) -> String {
        match topic {
            InputTopic::Declared(topic) => self.names.topology[topic].name.to_string(),
            InputTopic::Internal(role) => {
                self.topics.iter().find(|topic| topic.role == role).map_or_default(|topic| topic.name.to_string())
            }
        }
    }

    /// Whether a stage emits records when its watermark advances.
    fn fires(&self, stage: StageId) -> bool {
        self.processor.stage(stage).fires() && self.is_reached(stage.0)
    }

    /// The functions that run when a watermark advances.
    pub(super) fn ticks(&self) -> Vec<TokenStream> {
        let stages = (0..self.processor.flow.len()).filter(|stage| self.fires(StageId(*stage)));
        stages.flat_map(|stage| [self.tick(stage), self.expire_function(stage)]).flatten().collect()
    }

    fn tick(&self, index: usize) -> Option<TokenStream> {
        let (stage, store, before_each) =
            (&self.processor.flow[index], self.stages.stage(index), quote!(passes = true;));
        let (from, pair) = (stage.inputs.first().map_or(StageId(index), |input| input.value), self.stages.pair(index));
        let due = match &stage.operation {
            _ if self.has_ttl(index) => self.expire_due_rows(index, &before_each),
            Operation::Aggregate(aggregate) => self.emit_closed_windows((index, from), aggregate, &before_each),
            Operation::Suppress { .. } => self.emit_due_updates(index, from, &before_each),
            Operation::Reorder { .. } => self.emit_reordered(index, from, &before_each),
            Operation::Process { .. } => self.timers(index, from, &before_each),
            _ => quote!(for pair in state.#store.over(time) { #before_each #pair(&pair, state, output)?; }),
        };
        let needs_time =
            !matches!(stage.operation, Operation::Join(_) | Operation::Reorder { .. }) && !self.has_ttl(index);
        let pass = needs_time.then(|| quote!(state.#store.pass(time);));
        let (name, state) = (self.stages.tick(index), self.properties[index].state.as_ref()?);
        let doc = format!(" Stage `{}`: emits the results that are due at the watermark `time`.", self.name(index));
        Some(quote! {
            #[doc = #doc]
            pub(crate) fn #name(time: i64, state: &mut state::#state, output: &mut Output) -> Result<bool, HandlerError> {
                let mut passes = false;
                #pass
                #due
                Ok(passes)
            }
        })
    }
}
