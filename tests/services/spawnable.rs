//! The futures that applications spawn stay `Send`. The signature of an `async fn` does not show that.

use runtime::embed::{Config, ServiceHandle};
use runtime::format::Utf8;
use runtime::{Context, Producer, ProducerService, Topic};

fn spawnable(_: impl Future + Send) {}

const _: fn(&Producer, &Topic<Utf8, Utf8>, &Context) = |producer, topic, context| {
    spawnable(producer.send(topic, "key", "value"));
    spawnable(producer.queue_all(topic, []));
    spawnable(producer.flush());
    spawnable(context.stopping());
};

const _: fn(ProducerService, Config, &ServiceHandle) = |service, config, handle| {
    spawnable(service.connect(config));
    spawnable(handle.ready());
    spawnable(handle.shutdown());
    spawnable(handle.stopped());
};
