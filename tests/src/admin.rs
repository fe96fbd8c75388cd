//! Uses asynchronous clients, such as librdkafka's admin client, from synchronous tests.

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic};
use rdkafka::config::ClientConfig;

/// Runs a future to completion on a new single-threaded runtime.
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.expect("a runtime can be created").block_on(future)
}

/// Creates topics. Panics if one exists already.
#[track_caller]
pub fn create_topics(config: &ClientConfig, topics: &[NewTopic<'_>]) {
    let admin: AdminClient<_> = config.create().expect("a valid client config");
    let created = block_on(admin.create_topics(topics, &AdminOptions::new())).expect("the cluster responds");
    assert!(created.iter().all(Result::is_ok), "{created:?}");
}
