//! The function of each operation.

use std::time::Duration;

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use topology::ir::{
    Aggregate, Emit, FieldMapping, Mapping, Operation, Payload, SchemaId, Stage, StageId, TopicId, WindowShape,
};

use super::sink::Send;
use super::{Facts, Flow};
use crate::services::aggregate::Result;
use crate::services::fields::{self, Field};
use crate::services::made::Value;
use crate::services::names::ident;

impl Flow<'_> {
    /// The function of a stage; none for a stage that leads nowhere.
    pub(super) fn function(&self, index: usize) -> Option<TokenStream> {
        let stage = &self.processor.flow[index];
        let facts = &self.facts[index];
        let from = stage.inputs.first().map(|input| input.value);
        let name = &stage.name;
        match (&stage.operation, from) {
            (Operation::Source { topic }, _) => {
                let doc = format!(" Stage `{name}`: reads the topic `{}`.", self.names.topology[topic.value].name);
                let onward = self.onward(index, &quote!(key), &quote!(event));
                Some(self.source(&self.stages.stage(index), &doc, [index; 2], &self.counting(index, &onward)))
            }
            (Operation::Table { topic, history }, _) => Some(self.table(index, topic.value, history.is_some())),
            (Operation::Global { .. }, _) | (_, None) => None,
            (Operation::Join(join), Some(from)) => Some(self.join(index, from, join)),
            (Operation::Sink { topic }, Some(from)) => Some(self.sink(index, from, topic.value)),
            (Operation::Aggregate(aggregate), Some(from)) => Some(self.aggregate(index, from, aggregate)),
            (Operation::Process { step, keeps, .. }, Some(from)) => Some(self.process(index, from, step, keeps.value)),
            (Operation::Decide { .. }, Some(from)) => {
                let (decide, happen) = (self.decide(index, from), self.happen(index));
                Some(quote!(#decide #happen))
            }
            (Operation::Peek { effect }, Some(from)) => {
                let doc = format!(" Stage `{name}`: evaluates `{}`, and passes on everything.", one_line(&effect.text));
                Some(self.peek(index, from, &doc))
            }
            _ if !self.is_reached(index) => None,
            (Operation::Dedupe { within }, Some(_)) => {
                let doc = format!(" Stage `{name}`: passes on what has not come within {within:?} before.");
                let (store, onward) = (self.stages.stage(index), self.onward(index, &quote!(key), &quote!(event)));
                let is_known = quote!(!state.#store.is_first(key, output.time()));
                // What deletes a key is no duplicate of what was there.
                let is_known = if facts.tombstones { quote!(event.is_some() && #is_known) } else { is_known };
                let body = quote! {
                    if #is_known {
                        return Ok(());
                    }
                    #onward
                };
                Some(self.stage_function(index, &doc, &body))
            }
            (Operation::Suppress { wait }, Some(from)) => Some(self.suppress(index, from, *wait)),
            (Operation::Enrich(_), Some(from)) => Some(self.enrich(index, from)),
            (Operation::Filter { predicate }, Some(from)) => {
                let doc = format!(" Stage `{name}`: passes on what `{}` holds for.", one_line(&predicate.text));
                Some(self.filter(index, from, &doc))
            }
            (Operation::Else, Some(filter)) => {
                let doc = format!(" Stage `{name}`: passes on what `{}` leaves out.", self.name(filter.0));
                let onward = if self.follows_rows(index) {
                    self.onward_change(index, &quote!(key))
                } else {
                    self.onward(index, &quote!(key), &quote!(event))
                };
                Some(self.stage_function(index, &doc, &onward))
            }
            (Operation::Merge, Some(_)) => {
                let doc = format!(" Stage `{name}`: passes on the records of several stages.");
                let onward = self.onward(index, &quote!(key), &quote!(event));
                Some(self.stage_function(index, &doc, &onward))
            }
            (Operation::Late, Some(aggregate)) => Some(self.late(index, aggregate)),
            (Operation::Map { mapping, into }, Some(from)) => Some(self.map(index, from, mapping, into.value)),
            (Operation::FlatMap { values, into }, Some(from)) => {
                let doc = format!(" Stage `{name}`: passes on each of `{}`.", one_line(&values.text));
                Some(self.flat_map(index, from, into.value, &doc))
            }
            (Operation::KeyBy { key }, Some(from)) => {
                let doc = format!(" Stage `{name}`: makes `{}` the key.", one_line(&key.text));
                Some(self.key_by(index, from, &doc))
            }
        }
    }

    fn filter(&self, index: usize, from: StageId, doc: &str) -> TokenStream {
        if self.follows_rows(index) {
            return self.changed(index, from, doc);
        }
        let Facts { tombstones, left_out, .. } = &self.facts[index];
        let [key, event] = [quote!(key), quote!(event)];
        let (call, onward) = (self.call_expression(index, from), self.onward(index, &key, &event));
        let body = match (tombstones, left_out.is_empty()) {
            (false, false) => {
                let others = self.calls(index, left_out, &key, &event);
                quote!(if #call { #onward } else { #others })
            }
            // A tombstone goes both ways: who knows where what it deletes has gone.
            (true, false) => {
                let others = left_out.iter().map(|reader| self.call(*reader, &key, &event));
                quote! {
                    let passes = event.map(|event| #call);
                    if passes != Some(true) {
                        #(#others?;)*
                    }
                    if passes == Some(false) {
                        return Ok(());
                    }
                    #onward
                }
            }
            (_, true) => {
                let refused = if *tombstones { quote!(event.is_some_and(|event| !#call)) } else { quote!(!#call) };
                quote! {
                    if #refused {
                        return Ok(());
                    }
                    #onward
                }
            }
        };
        self.stage_function(index, doc, &body)
    }

    fn peek(&self, index: usize, from: StageId, doc: &str) -> TokenStream {
        let call = self.call_expression(index, from);
        let body = if self.follows_rows(index) {
            let (lent, onward) = (self.lent(self.processor.stage(from).value), self.onward_change(index, &quote!(key)));
            quote! {
                if let Some(event) = &change.new { #lent #call; }
                #onward
            }
        } else {
            let onward = self.onward(index, &quote!(key), &quote!(event));
            let seen = if self.facts[index].tombstones {
                quote!(if let Some(event) = event { #call; })
            } else {
                quote!(#call;)
            };
            quote!(#seen #onward)
        };
        self.stage_function(index, doc, &body)
    }

    fn map(&self, index: usize, from: StageId, mapping: &Mapping, into: Payload) -> TokenStream {
        let stage = &self.processor.flow[index];
        let doc = match into {
            Payload::Schema(schema) => {
                format!(" Stage `{}`: makes a `{}` of each value.", stage.name, self.names.topology[schema].name)
            }
            _ => format!(" Stage `{}`: makes another value of each.", stage.name),
        };
        if self.follows_rows(index) {
            return self.changed(index, from, &doc);
        }
        let made = self.mapped(index, mapping, into, &self.arguments(from));
        let (made, passed) = match (self.facts[index].tombstones, into) {
            (false, _) => (made, quote!(&event)),
            (true, Payload::String | Payload::Bytes) => (quote!(event.map(|event| #made)), quote!(event.as_deref())),
            (true, _) => (quote!(event.map(|event| #made)), quote!(event.as_ref())),
        };
        let onward = self.onward(index, &quote!(key), &passed);
        let body = quote! {
            let event = #made;
            #onward
        };
        self.stage_function(index, &doc, &body)
    }

    /// What a mapping makes of these arguments.
    pub(super) fn mapped(
        &self,
        index: usize,
        mapping: &Mapping,
        into: Payload,
        arguments: &TokenStream,
    ) -> TokenStream {
        let function = self.stages.stage(index);
        match (mapping, into) {
            (Mapping::Fields(fields), Payload::Schema(schema)) => self.record(index, fields, schema, arguments),
            (_, Payload::String | Payload::Bytes) => {
                let owned = self.names.owned(into);
                quote!(Into::<#owned>::into(expressions::#function(#arguments)))
            }
            _ => quote!(expressions::#function(#arguments)),
        }
    }

    fn record(&self, index: usize, fields: &[FieldMapping], into: SchemaId, arguments: &TokenStream) -> TokenStream {
        let targets = fields.iter().enumerate().filter_map(|(position, mapping)| {
            Some((self.stages.field(index, position), fields::target(self.names, into, &mapping.field.value)?))
        });
        let targets: Vec<(Ident, Field)> = targets.collect();
        let values = targets.iter().map(|(function, field)| Value {
            field,
            code: quote!(expressions::#function(#arguments)),
            is_converted: field.is_converted,
        });
        self.names.made(into, &values.collect::<Vec<_>>())
    }

    fn flat_map(&self, index: usize, from: StageId, into: Payload, doc: &str) -> TokenStream {
        let call = self.call_expression(index, from);
        let event = match into {
            Payload::String | Payload::Bytes => quote!(event.as_ref()),
            _ => quote!(&event),
        };
        let onward = self.onward(index, &quote!(key), &event);
        let body = quote! {
            for event in #call {
                #onward?;
            }
            Ok(())
        };
        self.stage_function(index, doc, &self.with_value(from, &body))
    }

    /// The new key of a record.
    pub(super) fn new_key(&self, index: usize, from: StageId) -> TokenStream {
        self.as_key(self.processor.flow[index].key, &self.call_expression(index, from))
    }

    /// What an expression makes as a key of its own.
    pub(super) fn as_key(&self, key: Payload, call: &TokenStream) -> TokenStream {
        match key {
            Payload::String => quote!(#call.to_string()),
            payload => {
                let owned = self.names.owned(payload);
                quote!(Into::<#owned>::into(#call))
            }
        }
    }

    fn key_by(&self, index: usize, from: StageId, doc: &str) -> TokenStream {
        if self.follows_rows(index) {
            return self.regrouped(index, from, doc);
        }
        let key = self.new_key(index, from);
        let onward = self.onward(index, &quote!(&key), &quote!(event));
        let body = quote! {
            let key = #key;
            #onward
        };
        self.stage_function(index, doc, &self.with_value(from, &body))
    }

    /// Passes on the last value that each key had in a while, or each key and window.
    fn suppress(&self, index: usize, from: StageId, wait: Duration) -> TokenStream {
        let (stage, store) = (&self.processor.flow[index], self.stages.stage(index));
        let doc = format!(" Stage `{}`: passes on the last value of each key that came within {wait:?}.", stage.name);
        let kept = self.held(stage.value, self.facts[index].tombstones);
        let put = if self.processor.windows_before(stage).is_some() {
            quote!(put_in(key, output.window(), output.time(), #kept))
        } else {
            quote!(put(key, output.time(), #kept))
        };
        let due = self.held_long_enough(index, from, &TokenStream::new());
        let body = quote! {
            state.#store.#put;
            #due
            Ok(())
        };
        self.stage_function(index, &doc, &body)
    }

    /// Passes on what a `suppress` has held back for long enough. `note` comes before each.
    pub(super) fn held_long_enough(&self, index: usize, from: StageId, note: &TokenStream) -> TokenStream {
        let event = self.lend_on(self.processor.flow[index].value, &quote!(due.value));
        let event = if self.facts[index].tombstones {
            quote!(let event = #event;)
        } else {
            quote!(let Some(event) = #event else { continue };)
        };
        let (store, key) = (self.stages.stage(index), self.borrow_key(from, &quote!(due.key)));
        let onward = self.onward(index, &quote!(key), &quote!(event));
        quote! {
            while let Some(due) = state.#store.next_due() {
                #note
                let key = #key;
                #event
                output.at(due.time, |output| { #onward })?;
            }
        }
    }

    /// Passes on what the windows of an aggregate have come to that are over. `note` comes before each.
    pub(super) fn finals(
        &self,
        (index, from): (usize, StageId),
        aggregate: &Aggregate,
        note: &TokenStream,
    ) -> TokenStream {
        let (store, key) = (self.stages.stage(index), self.borrow_key(from, &quote!(closed.key)));
        let pass_on = self.pass_on(index, aggregate);
        quote! {
            while let Some(closed) = state.#store.next_final() {
                #note
                let (key, window, kept, time) = (#key, closed.window, &closed.value, closed.time);
                #pass_on?;
            }
        }
    }

    /// A key that a store has given, as stages take it.
    pub(super) fn borrow_key(&self, from: StageId, key: &TokenStream) -> TokenStream {
        match self.processor.stage(from).key {
            Payload::String => quote!(#key.as_str()),
            Payload::Bytes => quote!(#key.as_slice()),
            _ => quote!(&#key),
        }
    }

    fn aggregate(&self, index: usize, from: StageId, aggregate: &Aggregate) -> TokenStream {
        if self.follows_rows(index) {
            return self.aggregate_rows(index, from, aggregate);
        }
        let store = self.stages.stage(index);
        let results = Result::all(self.names, aggregate, self.stages, index);
        let arguments = self.arguments(from);
        let adds: Vec<TokenStream> = results.iter().filter_map(|result| result.add(&arguments)).collect();
        let change = quote!(|kept| { #(#adds)* });
        let pass_on = self.pass_on(index, aggregate);
        let windows = aggregate.window.as_ref().map(|window| match window.shape {
            WindowShape::Regular { .. } => quote!(state.#store.of(time)),
            WindowShape::Sliding(_) => quote!(state.#store.of(key, time)),
            WindowShape::Session(_) => {
                let key = results.iter().any(Result::is_fold).then(|| quote!(key,));
                quote!(state.#store.of(key, time, |all, one| all.merge(#key one)))
            }
        });
        let name = self.processor.flow[index].name.as_str();
        let late = self.facts[index].left_out.iter().map(|reader| self.call(*reader, &quote!(key), &quote!(event)));
        let late: Vec<TokenStream> = late.collect();
        let windows = windows.map(|windows| {
            quote! {
                let mut windows = #windows.peekable();
                if windows.peek().is_none() {
                    output.late(#name);
                    #(#late?;)*
                }
            }
        });
        let (what, body) = match aggregate.window.as_ref().map(|window| window.emit) {
            None => (
                "puts the records of each key together",
                quote! {
                    let time = output.time();
                    let (kept, time) = state.#store.update(key, time, #change);
                    #pass_on
                },
            ),
            Some(Emit::Eager) => (
                "puts the records of each key and window together",
                quote! {
                    let time = output.time();
                    #windows
                    for window in windows {
                        let (kept, time) = state.#store.update(key, window, time, #change);
                        #pass_on?;
                    }
                    Ok(())
                },
            ),
            Some(Emit::Final) => {
                let finals = self.finals((index, from), aggregate, &TokenStream::new());
                (
                    "puts the records of each key and window together, and passes on what that is when the window is over",
                    quote! {
                        let time = output.time();
                        #windows
                        for window in windows {
                            state.#store.update(key, window, time, #change);
                        }
                        #finals
                        Ok(())
                    },
                )
            }
        };
        let doc = format!(" Stage `{}`: {what}.", self.processor.flow[index].name);
        let function = self.stage_function(index, &doc, &self.with_value(from, &body));
        let made = self.made(index, from, aggregate, &results);
        quote!(#function #made)
    }

    /// The function for records that `aggregate` leaves out.
    fn late(&self, index: usize, aggregate: StageId) -> TokenStream {
        let Stage { name, key, value, .. } = &self.processor.flow[index];
        let aggregate = &self.processor.stage(aggregate).name;
        let doc = format!(" Stage `{name}`: passes on what comes too late for `{aggregate}`.");
        let (key, event) = (self.names.borrowed(*key), self.names.borrowed(*value));
        let (function, onward) = (self.stages.stage(index), self.onward(index, &quote!(key), &quote!(event)));
        self.signature(&quote!(fn #function), &doc, &key, ("event", &event), index, &self.counting(index, &onward))
    }

    /// Passes on what an aggregate has come to: `kept`, at a `time`.
    pub(super) fn pass_on(&self, index: usize, aggregate: &Aggregate) -> TokenStream {
        let Facts { readers, apart, .. } = &self.facts[index];
        if readers.is_empty() && apart.is_empty() {
            return quote!(Ok::<(), HandlerError>(()));
        }
        let made = self.stages.made(index);
        let window = aggregate.window.is_some().then(|| quote!(window,));
        let onward = self.onward(index, &quote!(key), &quote!(&event));
        let is_held = |stage: &Stage| {
            matches!(stage.operation, Operation::Suppress { .. })
                && self.processor.windows_before(stage).is_some_and(|(aggregate, _)| aggregate.0 == index)
        };
        let told = self.processor.flow.iter().any(is_held).then(|| quote!(output.set_window(window);));
        quote! {
            let event = #made(key, #window kept);
            #told
            output.at(time, |output| { #onward })
        }
    }

    /// The function that makes what an aggregate passes on of what it keeps. Whoever asks the processor gets that too.
    pub(super) fn made(
        &self,
        index: usize,
        from: StageId,
        aggregate: &Aggregate,
        results: &[Result<'_>],
    ) -> Option<TokenStream> {
        let (from, into) = (self.processor.stage(from).key, aggregate.into.value);
        let (key, other) =
            (argument("key", from), if aggregate.window.is_some() { quote!(window) } else { quote!(&()) });
        let shared = quote!(#key, #other);
        let values: Vec<Value<'_>> = results.iter().filter_map(|result| result.field_value(&shared)).collect();
        let value = match into {
            Payload::Schema(schema) if !values.is_empty() => self.names.made(schema, &values),
            _ => {
                let values = results.iter().map(|result| result.value(&shared));
                quote!(#(#values)*)
            }
        };
        let (name, kept) = (self.stages.made(index), self.state.kept(index)?);
        let (key, made) = (self.names.borrowed(from), self.names.owned(into));
        let window = aggregate.window.is_some().then(|| quote!(window: stream::Window,));
        let doc = format!(" Stage `{}`: what its records have come to.", self.name(index));
        Some(quote! {
            #[doc = #doc]
            pub(crate) fn #name(key: #key, #window kept: &state::#kept) -> #made {
                #value
            }
        })
    }

    /// A body that needs a value: tombstones end before it.
    pub(super) fn with_value(&self, from: StageId, body: &TokenStream) -> TokenStream {
        if !self.facts[from.0].tombstones {
            return body.clone();
        }
        quote! {
            let Some(event) = event else { return Ok(()) };
            #body
        }
    }

    fn sink(&self, index: usize, from: StageId, topic: TopicId) -> TokenStream {
        let node = &self.names.topology[topic];
        let doc = format!(" Stage `{}`: writes the topic `{}`.", self.processor.flow[index].name, node.name);
        let is_update = self.processor.writes_updates(StageId(index));
        let send = Send::new(self.names, topic, self.processor.stage(from), is_update);
        let body = match (self.facts[index].tombstones, node.tombstones) {
            (false, false) => send.plain(),
            (false, true) => send.value(),
            (true, false) => {
                let plain = send.plain();
                quote! {
                    match event {
                        Some(event) => #plain,
                        None => Ok(()),
                    }
                }
            }
            (true, true) => send.value_or_tombstone(),
        };
        self.stage_function(index, &doc, &self.with_headers(index, from, body))
    }

    /// Adds the headers of a sink to what it has written. A tombstone gets none.
    fn with_headers(&self, index: usize, from: StageId, written: TokenStream) -> TokenStream {
        let (headers, arguments) = (&self.processor.flow[index].headers, self.arguments(from));
        if headers.is_empty() {
            return written;
        }
        let headers = headers.iter().enumerate().map(|(position, header)| {
            let (name, function) = (header.field.value.as_str(), self.stages.field(index, position));
            quote!(output.header(#name, expressions::#function(#arguments));)
        });
        let headers = self.with_value(from, &quote!(#(#headers)* Ok(())));
        quote!(#written?; #headers)
    }

    pub(super) fn call_expression(&self, index: usize, from: StageId) -> TokenStream {
        let function = self.stages.stage(index);
        let arguments = self.arguments(from);
        quote!(expressions::#function(#arguments))
    }

    /// The key and the event as expressions get them: numbers by value.
    pub(super) fn arguments(&self, from: StageId) -> TokenStream {
        let stage = self.processor.stage(from);
        let key = argument("key", stage.key);
        let event = argument("event", stage.value);
        quote!(#key, #event)
    }
}

/// A variable as an expression gets it.
pub(super) fn argument(name: &str, payload: Payload) -> TokenStream {
    let name = ident(name);
    if matches!(payload, Payload::Int | Payload::Long) { quote!(*#name) } else { quote!(#name) }
}

/// An expression in a sentence of documentation.
pub(super) fn one_line(text: &str) -> String {
    let line = text.split_whitespace().collect::<Vec<_>>().join(" ").replace('`', "'");
    if line.chars().count() <= 80 { line } else { line.chars().take(77).chain("...".chars()).collect() }
}
