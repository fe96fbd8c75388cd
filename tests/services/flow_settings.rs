//! The settings that a flow sees in lint, in a test harness and inside an application. `watermarks::standalone` and the
//! tests in its manifest cover generated code.

use runtime::embed::Config;
use runtime::format::{Nothing, Utf8};
use runtime::testing::{self, Harness};
use runtime::{Processor, ServiceInfo, Topic, current_settings};
use topology_tests::{binary, poll, project};

use crate::admin::{self, Servers as _};

const ORDERS: Topic<Nothing, Utf8> = Topic::new("orders");
const COPIES: Topic<Nothing, Utf8> = Topic::new("copies");

struct Settings {
    factor: i64,
}

fn factor() -> String {
    current_settings::<Settings>().factor.to_string()
}

fn processor(group: &'static str) -> Processor {
    Processor::new(ServiceInfo { topology: "tests", name: "scale" }, group)
        .flow(ORDERS, |(), _, output| output.send(&COPIES, &(), &factor()))
        .reads_settings(|own| Settings { factor: own.take("factor", Some("1")) })
        .sink(COPIES)
}

pub(crate) fn unit_tests_use_defaults_or_given_settings() {
    let given = Harness::from(processor("a").with_settings(Settings { factor: 2 }));
    testing::with_settings(Settings { factor: 3 }, || {
        for (mut harness, expected) in [(Harness::from(processor("a")), "1"), (given, "2")] {
            harness.send(&ORDERS, &(), "tea");
            assert_eq!(harness.written(&COPIES)[0].value, expected);
        }
        assert_eq!(factor(), "3");
    });
}

pub(crate) fn services_on_one_thread_see_their_own_settings() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 3, &[]);
    let tokio = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
    let tokio = tokio.expect("a runtime can be created");
    let _entered = tokio.enter();
    let spawn =
        |factor| processor(factor).spawn(Config::new(&cluster.servers()).set("TOPOLOGY_SETTING_FACTOR", factor));
    assert!(spawn("many").is_err_and(|error| error.to_string().contains("FACTOR: expected an integer")));
    let _services = ["2", "3"].map(|factor| spawn(factor).expect("the service starts"));
    (0..3).for_each(|partition| admin::write(&cluster, "orders", partition, &["tea"; 100]));
    poll::until("each service has used its own factor", 60, || {
        let copies = admin::committed_values(&cluster, "copies");
        let counts = ["2", "3"].map(|factor| copies.iter().filter(|copy| *copy == factor).count());
        if counts == [300, 300] { Ok(()) } else { Err(format!("{counts:?}")) }
    });
}

pub(crate) fn lint_checks_the_names_and_types_of_settings() {
    for (settings, filter, code, text) in [
        ("settings: { limit: 1 },", "event > settings.limit", 0, ""),
        ("settings: { limit: 1 },", "event > settings.limt", 1, "did you mean `limit`?"),
        ("settings: { limit: 0.5 },", "event > settings.limit", 1, "`f64`"),
        ("", "event > settings.limit", 1, "declares no settings"),
    ] {
        let folder = project::manifest(&format!(
            "topology: shop\nversion: 1\ntopics: {{ a: {{ value: long }}, b: {{ value: long }} }}\n\
             processors: {{ large: {{ {settings} flow: {{ a: {{ source: a }}, \
             large: {{ from: a, filter: {filter} }}, b: {{ from: large, sink: b }} }} }} }}\n"
        ));
        let output = binary::run(folder.path(), &["lint"]).expect_code(code).transcript();
        assert!(output.contains(text), "{output}");
    }
}
