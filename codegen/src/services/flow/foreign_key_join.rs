//! Foreign-key joins. The two sides are in different partitions, and communicate through internal topics.
//!
//! A left row subscribes to the right row that it references. The right side stores the subscription, and responds
//! immediately and whenever its row changes.

use proc_macro2::TokenStream;
use quote::quote;
use topology::internal::ir::{FlowRole, Join, JoinKind, Payload, StageId};

use super::Flow;

impl Flow<'_> {
    /// The functions of a foreign-key join: for left-side changes, subscriptions, right-side changes and responses.
    pub(super) fn foreign_key_join(&self, index: usize, sides: [StageId; 2], join: &Join) -> TokenStream {
        let [from, with] = sides;
        let functions = [
            self.subscribe(index, from, join),
            self.handle_subscription(index, with),
            self.notify_subscribers(index, with),
            self.handle_response(index, sides),
            self.value_joiner(index, sides, join),
        ];
        quote!(#(#functions)*)
    }

    /// The closure that extracts the foreign key of a left row.
    fn foreign_key(&self, index: usize, from: StageId) -> TokenStream {
        let [right_key, _] = self.reference_keys(StageId(index));
        let (on, arguments, borrow) =
            (self.stages.on(index), self.arguments(index, from), self.borrow_row(self.processor.stage(from).value));
        let key = self.nullable_key(right_key, &quote!(expressions::#on(#arguments)));
        quote!(|event| { #borrow #key })
    }

    fn subscribe(&self, index: usize, from: StageId, join: &Join) -> TokenStream {
        let [_, left_key] = self.reference_keys(StageId(index));
        let (left_key, foreign_key) = (self.names.key_format(left_key), self.foreign_key(index, from));
        let both = self.stages.pair(index);
        let subscriptions = self.stages.constant(FlowRole::Questions(StageId(index)));
        let (store, forward) = (self.stages.stage(index), self.forward_change(index, &quote!(key)));
        let doc = format!(" Stage `{}`: subscribes to the row that a foreign key refers to.", self.name(index));
        let dropped = (join.kind.value == JoinKind::Inner).then(|| self.dropped(index, "NullJoinKey")).into_iter();
        // Every subscription gets a response, as for a left join. A row's foreign key can change and change back while
        // a response is in flight, and only a second response corrects the stale one.
        let body = quote! {
            let mut awaits_answer = false;
            for (other, question) in stream::operator::foreign_key_join::ask::<#left_key, _, _>(key, change, stream::Join::Left, #foreign_key) {
                awaits_answer |= question.subscribes();
                output.send(&state::#subscriptions, &other, &question)?;
            }
            if awaits_answer {
                return Ok(());
            }
            #(if change.new.is_some() { #dropped })*
            // The row is deleted or its foreign key is null, so it matches no right row.
            let row = change.new.as_ref().and_then(|event| #both(key, Some(event), None));
            let change = state.#store.change(key, output.time(), row);
            if change.old.is_none() && change.new.is_none() {
                return Ok(());
            }
            #forward
        };
        self.stage_function(index, &doc, &body)
    }

    fn handle_subscription(&self, index: usize, with: StageId) -> TokenStream {
        let (row, store) = (self.look_up_row(with, &quote!(i64::MAX)), self.stages.references(index));
        let responses = self.stages.constant(FlowRole::Answers(StageId(index)));
        let body = quote! {
            let row = #row;
            let row = row.as_ref().map(|(row, time)| (row, *time));
            let Some((by, answer, time)) = state.#store.ask(key, question, output.time(), row) else {
                return Ok(());
            };
            output.at(time, |output| output.send(&state::#responses, &by, &answer))
        };
        let doc = format!(" Stage `{}`: responds to a subscription.", self.name(index));
        self.internal_topic_reader(FlowRole::Questions(StageId(index)), &doc, "question", with, &body)
    }

    fn notify_subscribers(&self, index: usize, with: StageId) -> TokenStream {
        let store = self.stages.references(index);
        let responses = self.stages.constant(FlowRole::Answers(StageId(index)));
        let body = quote! {
            for (by, answer) in state.#store.answers(key, change.new.as_ref()) {
                output.send(&state::#responses, &by, &answer)?;
            }
            Ok(())
        };
        let doc = format!(" Stage `{}`: sends a changed row to all its subscribers.", self.name(index));
        let (name, key) = (self.stages.other(index), self.names.borrowed(self.processor.stage(with).key));
        let change = self.change_type(with.0);
        self.signature(&quote!(fn #name), &doc, &key, ("change", &quote!(&#change)), with.0, &body)
    }

    fn handle_response(&self, index: usize, [from, _]: [StageId; 2]) -> TokenStream {
        let (row, both) = (self.look_up_row(from, &quote!(i64::MAX)), self.stages.pair(index));
        let (store, forward) = (self.stages.stage(index), self.forward_change(index, &quote!(key)));
        let [right_key, _] = self.reference_keys(StageId(index));
        let (right_key, foreign_key) = (self.names.key_format(right_key), self.foreign_key(index, from));
        let body = quote! {
            let row = #row;
            // Ignore a stale response: a row whose foreign key has changed has sent a new subscription.
            let row = row.filter(|(event, _)| answer.applies_to::<#right_key, _>(event, #foreign_key));
            let Some((event, time)) = row else { return Ok(()) };
            let row = #both(key, Some(&event), answer.row.as_ref());
            let change = state.#store.change(key, time.max(output.time()), row);
            if change.old.is_none() && change.new.is_none() {
                return Ok(());
            }
            output.at(change.time, |output| { #forward })
        };
        let doc = format!(" Stage `{}`: joins a row with the row that its foreign key refers to.", self.name(index));
        self.internal_topic_reader(FlowRole::Answers(StageId(index)), &doc, "answer", StageId(index), &body)
    }

    /// A function that consumes a subscription or response topic, in the sub-topology that contains the stage `part`.
    fn internal_topic_reader(
        &self,
        role: FlowRole,
        doc: &str,
        what: &str,
        part: StageId,
        body: &TokenStream,
    ) -> TokenStream {
        let [right_key, left_key] = self.reference_keys(role.stage());
        let key = self.names.borrowed(if matches!(role, FlowRole::Questions(_)) { right_key } else { left_key });
        let (name, value) = (self.stages.reader(role), self.reference_type(role));
        self.signature(&quote!(pub(crate) fn #name), doc, &key, (what, &quote!(&#value)), part.0, body)
    }

    /// The key types of the referenced (right) and the referencing (left) table.
    pub(super) fn reference_keys(&self, stage: StageId) -> [Payload; 2] {
        let stage = self.processor.stage(stage);
        let right_key = self.processor.inputs(stage).nth(1).map_or(Payload::Nothing, |right| right.key);
        [right_key, stage.key]
    }

    /// The value type of a subscription or response topic.
    pub(super) fn reference_type(&self, role: FlowRole) -> TokenStream {
        if let FlowRole::Questions(_) = role {
            return quote!(stream::operator::foreign_key_join::Subscription);
        }
        let right = self.processor.inputs(self.processor.stage(role.stage())).nth(1);
        let row = self.store_value_type(right.map_or(Payload::Nothing, |right| right.value));
        quote!(stream::operator::foreign_key_join::SubscriptionResponse<#row>)
    }

    /// The doc comment of a subscription or response topic; `None` for other roles.
    pub(super) fn reference_doc(&self, role: FlowRole) -> Option<String> {
        let what = match role {
            FlowRole::Questions(_) => "The subscription topic",
            FlowRole::Answers(_) => "The response topic",
            _ => return None,
        };
        Some(format!(" {what} of the foreign-key join in stage `{}`.", self.name(role.stage().0)))
    }
}
