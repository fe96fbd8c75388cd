//! Every public path of the runtime at 0.1.0 still resolves, without a deprecation warning.

#![deny(deprecated)]
#![allow(unused_imports, reason = "the imports are the test")]

use runtime::stream::Stage;

mod root {
    use runtime::sqlx;
    use runtime::{Asking, CommandError};
    use runtime::{
        BatchHandler, Bounds, Consumer, Context, Delivery, FailureTopics, Format, Handler, HandlerError, Headers,
        Message, Moment, OnError, Output, Processor, Producer, ProducerService, Queueing, Secret, SendError,
        ServiceInfo, Staged, Start, Stream, Then, Topic, codec, header,
    };
}

mod consumer {
    use runtime::consumer::{BatchHandler, Consumer, Handler};
}

mod context {
    use runtime::context::{Context, ServiceInfo};
}

mod error {
    use runtime::error::{HandlerError, SendError};
}

mod format {
    use runtime::format::{Avro, Bytes, Format, Int, Json, Long, Nothing, Nullable, OneOf, Presence, Protobuf, Utf8};
    use runtime::format::{Plain, Subtotals};
}

mod message {
    use runtime::message::{Headers, Message};
}

mod own_settings {
    use runtime::own_settings::{OwnSettings, Value, read};
}

mod policy {
    use runtime::policy::{OnError, Start, Then};
}

mod processor {
    use runtime::processor::{Output, Processor};
}

mod producer {
    use runtime::producer::{Asking, CommandError};
    use runtime::producer::{Delivery, Payload, Producer, ProducerService, Queueing};
}

mod producer_outbox {
    use runtime::producer::outbox::{Inserting, Next, Noted, Outbox, OutboxService, Relayer, Row, Storage};
}

mod stream {
    use runtime::stream::{
        Answer, Change, Ending, Final, Gap, Held, Hold, Join, Key, Once, Pace, Pair, Pairs, Part, Query, Reach,
        Readable, References, Refusal, Rejection, Rules, Sessions, Sliding, Sourced, Span, Stage, State, Step, Store,
        Subtotal, Table, Tick, Timers, Told, Total, Versions, Whole, Window, Windows, Within, decide, happen,
        unknown_row,
    };
}

mod stream_aggregate {
    use runtime::stream::aggregate::{Average, Collect, Count, CountDistinct, Fold, Number, Sum};
}

mod stream_calls {
    use runtime::stream::calls::{Answer, Refusal};
}

mod stream_change {
    use runtime::stream::change::{Change, unknown_row};
}

mod stream_decide {
    use runtime::stream::decide::{Rejection, Rules, Sourced, decide, happen};
}

mod stream_held {
    use runtime::stream::held::{Held, Hold, Told};
}

mod stream_key {
    use runtime::stream::key::Key;
}

mod stream_once {
    use runtime::stream::once::Once;
}

mod stream_pairs {
    use runtime::stream::pairs::{Join, Pair, Pairs, Within};
}

mod stream_part {
    use runtime::stream::part::{Part, State, Step, Tick};
}

mod stream_process {
    use runtime::stream::process::{Ending, Stage};
}

mod stream_query {
    use runtime::stream::query::{Asked, Query};
}

mod stream_references {
    use runtime::stream::references::{Answer, Question, References, ask};
}

mod stream_sessions {
    use runtime::stream::sessions::{Gap, Sessions};
}

mod stream_sliding {
    use runtime::stream::sliding::{Reach, Sliding};
}

mod stream_store {
    use runtime::stream::store::{Foreign, Readable, See, Span, Store, Tell};
}

mod stream_subtotal {
    use runtime::stream::subtotal::{Subtotal, Total};
}

mod stream_table {
    use runtime::stream::table::Table;
}

mod stream_timers {
    use runtime::stream::timers::{Due, Timers, Turn};
}

mod stream_versions {
    use runtime::stream::versions::Versions;
}

mod stream_window {
    use runtime::stream::window::{Pace, Window};
}

mod stream_windows {
    use runtime::stream::windows::{Final, Windows};
}

mod testing {
    use runtime::testing::{DeadLetter, Harness, Outcome, Written, context, message};
    use runtime::testing::{Followed, Past, given};
}

mod topic {
    use runtime::topic::Topic;
}

pub(crate) fn the_earlier_timer_methods_still_set_and_cancel_the_timer() {
    let mut context = Stage::<String>::new(0);
    context.wake_at(5);
    assert_eq!((context.wakes_at(), context.timer()), (Some(5.into()), Some(5.into())));
    context.sleep();
    assert_eq!(context.timer(), None);
}
