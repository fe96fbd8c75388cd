//! Rates across restarts and outages, and quantiles of the handler histogram.

use monitoring::InstanceReport;

use super::*;

fn scrape(second: u64, consumed: Option<u64>) -> Vec<InstanceScrape> {
    let metrics = consumed.map(|count| format!("topology_records_consumed_total{{topic=\"orders\"}} {count}\n"));
    let report = metrics.map(|metrics| InstanceReport { metrics, ..InstanceReport::default() });
    vec![InstanceScrape {
        service: "billing".to_owned(),
        instance: "a".to_owned(),
        address: "a".to_owned(),
        started_at: None,
        at_ms: second * 1000,
        report: report.ok_or_else(|| "connection refused".to_owned()),
    }]
}

#[test]
fn neither_a_first_scrape_nor_a_restart_nor_an_outage_gives_a_spike() {
    let (mut instances, mut events) = (Instances::default(), Events::default());
    let counts = [Some(9000), Some(9100), Some(50), None, Some(8000), Some(8100), None, Some(3)];
    let rates = (0..).step_by(10).zip(counts).map(|(second, consumed)| {
        instances.update(scrape(second, consumed), &mut events);
        instances.of("billing")[0].rates(Period::LastScrape).map(|rates| rates.sum(Counter::Consumed, |_| true))
    });
    assert_eq!(rates.collect::<Vec<_>>(), [None, Some(10.0), Some(5.0), None, None, Some(10.0), None, None]);
    assert_eq!(events.since(0).map(|event| event.at_ms).collect::<Vec<_>>(), [20_000, 70_000]);
}

#[test]
fn a_quantile_is_interpolated_within_its_bucket_over_all_topics() {
    let bucket =
        |(topic, le, count)| format!("topology_handler_seconds_bucket{{topic=\"{topic}\",le=\"{le}\"}} {count}\n");
    let buckets =
        [("a", "1.0", 40), ("a", "5.0", 50), ("a", "+Inf", 50), ("b", "1.0", 0), ("b", "5.0", 30), ("b", "+Inf", 50)];
    let counts = Exposition::parse(&buckets.map(bucket).concat()).counts;
    assert_eq!([0.2, 0.5, 0.99].map(|quantile| counts.latency(quantile)), [Some(0.5), Some(2.0), Some(5.0)]);
    assert_eq!(Counts::default().latency(0.5), None);
}
