//! Operates the Kubernetes export of `tests/fixtures/rollback` under traffic, with only the steps that `export` prints.
//!
//! The API server, the controllers and Prometheus are real, and the pods are local processes.

mod site;
mod traffic;

use fastrand::Rng;
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::poll;

use self::site::{Release, Site};
use super::cluster;
use crate::kills::number;

#[derive(Clone, Copy, Debug)]
enum Operation {
    /// Rolls out another build of the same flow.
    Rebuild,
    /// Rolls out the other flow.
    Edit,
    /// The same, but every pod is deleted as soon as the rollout has begun.
    EditWithEvictions,
    /// Rolls out the bad release, lets it crash, and goes back.
    CrashAndUndo,
    Evict,
    Scale(usize),
}

pub(crate) fn drawn_operations_keep_the_results_exact() {
    use Operation::{CrashAndUndo, Edit, EditWithEvictions, Evict, Rebuild, Scale};

    let seed = number("TOPOLOGY_TEST_SEED", 7);
    let mut rng = Rng::with_seed(seed as u64);
    let releases = Release::build_all();
    let kafka = Kafka::shared_exclusively(SharedCluster::Single);
    let mut site = Site::start(&kafka, releases);
    site.deploy(Release::Released, 2);
    site.expect_healthy();
    // The upgrade from the previous release comes with an edit or without.
    let mut operations = vec![[Rebuild, Edit][rng.usize(..2)]];
    let mut drawn = [Rebuild, Edit, EditWithEvictions, EditWithEvictions, Evict, Evict];
    rng.shuffle(&mut drawn);
    for (pods, drawn) in [2, 4, 1].into_iter().zip(drawn.chunks(2)) {
        let mut round = [drawn[0], drawn[1], CrashAndUndo];
        rng.shuffle(&mut round);
        operations.extend([Scale(pods)].into_iter().chain(round));
    }
    for operation in operations {
        println!("seed {seed}: {operation:?} with {} pods of {:?}", site.pods, site.release);
        let (same, other) =
            if site.release == Release::Bad { (Release::Bad, Release::Good) } else { (Release::Good, Release::Bad) };
        match operation {
            Rebuild => site.deploy(same, site.pods),
            Edit => site.deploy(other, site.pods),
            EditWithEvictions => {
                site.deploy(other, site.pods);
                site.evict("-l app.kubernetes.io/name=summed");
            }
            CrashAndUndo => {
                crash(&mut site);
                site.deploy(Release::Good, site.pods);
            }
            Evict => site.evict(&format!("till-summed-{}", rng.usize(..site.pods))),
            Scale(pods) => site.deploy(site.release, pods),
        }
        site.expect_healthy();
    }
    assert_eq!(site.fired_alerts(), Vec::<String>::new());
    site.expect_exact_results();
}

pub(crate) fn a_crash_loop_raises_its_alerts() {
    let (releases, cluster) = (Release::build_all(), cluster());
    let mut site = Site::start(&cluster, releases);
    site.deploy(Release::Good, 2);
    site.expect_healthy();
    site.expect_printed_job_to_scrape();
    crash(&mut site);
    poll::until("the crash loop raises a critical alert", 600, || {
        let alerts = site.fired_alerts();
        if alerts.iter().any(|name| name == "RecordsWaiting") { Ok(()) } else { Err(format!("{alerts:?}")) }
    });
    let alerts = site.fired_alerts();
    assert!(!alerts.iter().any(|name| name == "RecordsNotWritten" || name == "ConsoleDown"), "{alerts:?}");
    site.deploy(Release::Good, 2);
    site.expect_healthy();
    site.expect_exact_results();
}

/// Deploys the bad release, and waits until a sale has stopped its pods twice.
fn crash(site: &mut Site<'_>) {
    site.deploy(Release::Bad, site.pods);
    site.expect_healthy();
    let exits = site.kubelet.exits();
    site.traffic.sell_nothing();
    poll::until("the pods crash", 90, || {
        if site.kubelet.exits() >= exits + 2 * site.pods { Ok(()) } else { Err(site.output()) }
    });
    site.truncate_source();
}
