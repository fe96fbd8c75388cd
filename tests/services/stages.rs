//! Tests `process` with `grace` and tombstones, `enrich` after other stages, and `collect_set`.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::binary::assert_contains;
use topology_tests::registry::Registry;
use topology_tests::{poll, project};

use crate::admin::{self, Servers as _};
use crate::executables;
use crate::process::Service;

const PARCELS: usize = 3000;
const KEYS: usize = 10;

pub(crate) fn manifest_tests_pass_and_errors_of_all_processors_are_shown() {
    let (folder, _lock) = (project::fixture("stages", "services-stages-tests"), project::build_lock());
    executables::run(&folder, &["test"]).expect_code(0);

    let manifest = folder.join("topology.yaml");
    project::edit(&manifest, "{ page: new, referrer: old }", "{ pgae: new }");
    let refused = executables::run(&folder, &["test"]).expect_code(1);
    assert_contains(&refused.stderr, &["this is not a valid value for stage `targets`"]);
    project::edit(&manifest, "{ pgae: new }", "{ page: new, referrer: old }");

    project::edit(&manifest, "word.as_str()", "word.first_error()");
    project::edit(&manifest, "event.to_uppercase()", "event.second_error()");
    project::edit(&manifest, "collect_set(page)", "collect_set(page.third_error())");
    let mut test = executables::command(&folder);
    let output = test.arg("test").env("CARGO_BUILD_JOBS", "1").output().expect("the binary starts");
    assert_contains(&String::from_utf8_lossy(&output.stderr), &["`first_error`", "`second_error`", "`third_error`"]);
}

/// The repartition topics hold packs, whose records share an offset.
pub(crate) fn each_record_gets_its_own_answers_once_and_in_order() {
    let folder = executables::build(project::fixture("stages", "services-stages"), &["shipping"]);
    let cluster = admin::cluster();
    let (servers, registry) = (cluster.servers(), Registry::start(&cluster.servers()));
    let apply = ["apply", "--yes", "--bootstrap-servers", &servers, "--registry-url", &registry.url];
    executables::run(&folder, &apply).expect_code(0);

    // Each key has its records in reverse order of event time, all within the grace period.
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("the clock is set").as_millis();
    let producer: BaseProducer = admin::client(&cluster, &[]);
    for number in 0..PARCELS {
        let (key, town) = (format!("k{}", number % KEYS), format!("t{number}"));
        let time = i64::try_from(now - number as u128).expect("the time fits");
        let record = BaseRecord::to("parcels").key(&key).payload(&town).timestamp(time);
        producer.send(record).expect("the queue has room");
    }
    producer.flush(Duration::from_secs(30)).expect("the records are written");

    let variables = [("TOPOLOGY_SCHEMA_REGISTRY_URL", registry.url.as_str()), ("TOPOLOGY_MAX_PRODUCER_DELAY", "1s")];
    let shipping = Service::start_program(&folder.join("shipping"), &cluster, &variables);
    for (topic, is_reversed) in [("labels", false), ("sorted", true)] {
        let values = poll::until(&format!("`{topic}` has every parcel"), 90, || {
            let values = admin::committed_values(&cluster, topic);
            if values.len() < PARCELS { Err(format!("{}\n{}", values.len(), shipping.output())) } else { Ok(values) }
        });
        for key in 0..KEYS {
            let mut expected: Vec<_> = (key..PARCELS).step_by(KEYS).map(|it| format!("k{key}:zone of T{it}")).collect();
            if is_reversed {
                expected.reverse();
            }
            let found: Vec<_> = values.iter().filter(|value| value.starts_with(&format!("k{key}:"))).cloned().collect();
            assert_eq!(found, expected, "{topic}");
        }
    }
    let offsets = (0..3).map(|number| admin::end_offset(&cluster, "stages-shipping-zones-input-repartition", number));
    assert!(offsets.sum::<i64>() < i64::try_from(PARCELS).expect("the number fits"), "the records were not packed");
    shipping.stop();
}
