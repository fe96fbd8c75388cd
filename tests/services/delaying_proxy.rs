//! Clients behind the delaying proxies, on whose counters other tests and the benchmarks rely.

use std::time::{Duration, Instant};

use kafka_protocol::messages::MetadataRequest;
use topology_tests::cluster::Cluster;
use topology_tests::mock_server::{MockServer, Response};
use topology_tests::network::{Delays, Network};
use topology_tests::protocol::Connection;

pub(crate) fn pipelined_requests_share_a_round_trip_and_sequential_ones_do_not() {
    let data = tempfile::tempdir().expect("a temporary directory can be created");
    let cluster = Cluster::in_memory(&data.path().join("data"));
    let server = MockServer::start(|_| Some(Response::new(200, "x".repeat(100_000))));
    let step = Duration::from_millis(200);
    let network = Network::new(Delays { round_trip: step, jitter: step, slow_broker: 5 * step, ..Delays::default() });
    let proxy = network.kafka(&cluster.servers);

    let started = Instant::now();
    let mut connection = Connection::connect(&proxy, "remote");
    for _ in 0..10 {
        connection.send(12, &MetadataRequest::default());
    }
    assert!((0..9).all(|_| connection.frame().is_some()));
    let broker = connection.receive::<MetadataRequest>(12).expect("the broker responds").brokers.remove(0);
    assert_eq!(format!("{}:{}", broker.host.as_str(), broker.port), proxy);
    assert!(started.elapsed() >= 7 * step);
    let body = ureq::get(network.http(&server.url))
        .call()
        .expect("the server responds")
        .body_mut()
        .read_to_string()
        .expect("the body is text");
    assert_eq!(body.len(), 100_000);

    let traffic = network.take_traffic();
    assert_eq!((traffic.count("Metadata"), traffic.count("GET")), (10, 1), "{traffic}");
    assert_eq!((traffic.connections, traffic.round_trips), (2, 4), "{traffic}");
    assert!((100_000..101_000).contains(&traffic.received_by_api["GET"]), "{traffic}");
    assert_eq!(network.take_traffic().received_bytes, 0);
}
