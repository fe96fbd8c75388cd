//! A closed-loop load generator: each client sends its next request as soon as it has a response.

use std::time::Instant;

use crate::connection::Connection;
use crate::process::{Registry, load_average};

/// The throughput, the sorted latencies and the registry's CPU time of one load run.
pub(crate) struct Figures {
    per_second: f64,
    milliseconds: Vec<f64>,
    cpu_seconds: f64,
}

impl Figures {
    pub(crate) fn print(&self, title: &str) {
        let at = |percentile: usize| self.milliseconds[self.milliseconds.len() * percentile / 100];
        let max = self.milliseconds.last().copied().unwrap_or_default();
        let cpu = self.cpu_seconds / self.milliseconds.len() as f64;
        println!("  {title}");
        println!(
            "    {:.0}/s, p50 {:.2} ms, p99 {:.2} ms, max {max:.2} ms; {:.1} µs of registry CPU time per request, \
             {:.0}/s per fully used core; load {}",
            self.per_second,
            at(50),
            at(99),
            cpu * 1e6,
            1.0 / cpu,
            load_average(),
        );
    }
}

/// Sends `requests` requests on each of `connections` independent connections.
pub(crate) fn concurrently(
    registry: &Registry,
    connections: usize,
    requests: usize,
    send: impl Fn(&mut Connection, usize, usize) -> Option<u16> + Copy + Send,
) -> Figures {
    let (started, cpu) = (Instant::now(), registry.cpu_seconds());
    let mut milliseconds: Vec<f64> = std::thread::scope(|scope| {
        let workers: Vec<_> = (0..connections)
            .map(|worker| {
                scope.spawn(move || {
                    let mut connection = registry.connect();
                    let one = |number| {
                        let started = Instant::now();
                        let status = send(&mut connection, worker, number);
                        assert_eq!(status, Some(200), "{}", connection.body());
                        started.elapsed().as_secs_f64() * 1e3
                    };
                    (0..requests).map(one).collect::<Vec<f64>>()
                })
            })
            .collect();
        workers.into_iter().flat_map(|worker| worker.join().expect("every request succeeds")).collect()
    });
    let per_second = milliseconds.len() as f64 / started.elapsed().as_secs_f64();
    let cpu_seconds = registry.cpu_seconds() - cpu;
    milliseconds.sort_by(f64::total_cmp);
    Figures { per_second, milliseconds, cpu_seconds }
}
