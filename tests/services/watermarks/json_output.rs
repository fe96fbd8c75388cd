//! Checks the released JSON fields of the commands that need a built or running service, and the service's own routes.

use topology_tests::json_fields::JsonSurface;
use topology_tests::{project, released};

use super::batch::{Input, MINUTE, SECOND};
use super::{Project, expect_results, producer, write};
use crate::admin::{self, Servers as _};
use crate::process::Service;

pub(crate) fn released_fields_and_metrics_still_exist() {
    let fixture = Project::shared();
    let cluster = admin::cluster();
    fixture.apply(&cluster);
    let input = Input::generate(5 * MINUTE, 5 * SECOND, 24).closed();
    write(&producer(&cluster), &input);
    let tally = fixture.start(&cluster, &[("TOPOLOGY_MAX_PRODUCER_DELAY", "1s")]);
    // `verify` runs without this setting, and so has a difference to report.
    let points = Service::start_program(&fixture.folder.join("points"), &cluster, &[("TOPOLOGY_SETTING_INITIAL", "1")]);
    points.wait_ready();
    let mut fields = JsonSurface::default();
    fields.read("POST /commands", &points.post("/commands?key=ada", &"more".into()).1);
    expect_results(&cluster, &input, || tally.output());

    let run = |fields: &mut JsonSurface, name: &str, flags: &str| {
        let command = format!("{name} {flags} --format json");
        fields.add(name, &fixture.run(&command.split_whitespace().collect::<Vec<_>>()));
    };
    let servers = format!("--bootstrap-servers {}", cluster.servers());
    let address = |service: &Service| service.address().expect("the service listens");
    run(&mut fields, "processors query points state ada", &format!("--at {}", address(&points)));
    released::assert_eventually_present("service.txt", || {
        let mut fields = JsonSurface::default();
        fields.get("service", &format!("http://{}", address(&tally)), "/health /ready /metrics /state /state/minutes");
        run(&mut fields, "processors describe tally", &format!("{servers} --at {}", address(&tally)));
        fields.0
    });
    tally.stop();
    points.stop();

    // These commands build the services, and run them from the target directory.
    let _lock = project::build_lock();
    for (name, flags) in [
        ("aggregates history points ada", ""),
        ("aggregates verify points", ""),
        ("replay tally", "--dry-run"),
        ("migrate tally", "--dry-run"),
        ("processors adopt tally", "--to latest --dry-run"),
        ("processors repartition tally", "--dry-run"),
        ("processors reset tally", "--yes"),
    ] {
        run(&mut fields, name, &format!("{servers} {flags}"));
    }
    released::assert_still_present("processors.txt", &fields.0);
}
