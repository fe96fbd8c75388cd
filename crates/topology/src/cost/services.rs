//! The cost of running the services, independent of the Kafka provider: machines, a load balancer and internet egress.

use super::HOURS;
use super::bill::{Bill, Part, Share};
use super::load::Load;
use super::provider::Provider;

/// The number of processes that share a machine with 2 CPUs and 4 GiB.
const PROCESSES_PER_MACHINE: f64 = 4.0;

/// The price tiers for internet egress, each with its volume in GB.
const INTERNET: [(&str, f64); 4] = [
    ("aws.internet.first-10-tb", 10_240.0),
    ("aws.internet.next-40-tb", 40_960.0),
    ("aws.internet.next-100-tb", 102_400.0),
    ("aws.internet.more", f64::MAX),
];

pub(super) fn charge(load: &Load, provider: Provider, bill: &mut Bill<'_>) {
    let is_google = provider == Provider::Google;
    let machines = (f64::from(load.instances) / PROCESSES_PER_MACHINE).ceil();
    let item = if is_google { "google.machine" } else { "aws.ec2.t3.medium" };
    bill.add(Part::Compute, "services", item, Share::Services, &[(machines, "machines for 4 processes each"), HOURS]);
    if load.answers {
        let item = if is_google { "google.load-balancer" } else { "aws.load-balancer" };
        bill.add(Part::LoadBalancer, "interactive queries", item, Share::Services, &[HOURS]);
        if !is_google {
            let capacity = [(1.0, "capacity unit")];
            bill.add(
                Part::LoadBalancer,
                "load balancer capacity",
                "aws.load-balancer.capacity",
                Share::Services,
                &capacity,
            );
        }
    }
    if is_google {
        bill.add(Part::Network, "to the internet", "google.internet", Share::Services, &[(load.internet, "GB")]);
        return;
    }
    let mut left = load.internet;
    for (item, most) in INTERNET {
        bill.add(Part::Network, "to the internet", item, Share::Services, &[(left.min(most), "GB")]);
        left = (left - most).max(0.0);
    }
}
