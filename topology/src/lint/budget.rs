//! What the system may cost.

use crate::cost::{Estimate, Load, Prices, estimate};
use crate::diagnostic::{Diagnostic, Severity};
use crate::explain::Rule;
use crate::ir::{Budget, Topology};

const OVER_BUDGET: Rule = Rule {
    code: "cost::over-budget",
    severity: Severity::Warning,
    summary: "A system that is estimated to cost more a month than the manifest allows.",
    why: "Traffic, retention, replicas and groups that read a topic all cost money, and who adds them seldom sees the bill.",
    example: "\
topics: { clicks: { value: string, traffic: { rate: 20000/s, size: 1kB } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
cost: { provider: aws-msk, budget: 1000 }
",
    fix: "\
topics: { clicks: { value: string, retention: 1h, traffic: { rate: 2000/s, size: 1kB } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
cost: { provider: aws-msk, budget: 1000 }
",
};

const BUDGET_NOT_ASSURED: Rule = Rule {
    code: "cost::budget-not-assured",
    severity: Severity::Advice,
    summary: "A budget at a provider whose published prices do not say whether the system keeps it.",
    why: "Where a price is a range or not published, the estimate is only the least that the system costs, and no warning \
          about the budget does not mean that it is kept.",
    example: "\
topics: { clicks: { value: string, traffic: { rate: 200/s, size: 1kB } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
cost: { provider: google, budget: 1000 }
",
    fix: "\
topics: { clicks: { value: string, traffic: { rate: 200/s, size: 1kB } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
cost: { provider: aws-msk, budget: 1000 }
",
};

pub(super) const RULES: &[Rule] = &[OVER_BUDGET, BUDGET_NOT_ASSURED];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let Some(budget) = &topology.budget else { return };
    let load = Load::of(topology);
    let Some(estimate) = estimate(budget.provider.value, &load, &Prices::published(), None) else { return };
    let total = estimate.total();
    if load.is_idle() || total.most.is_some_and(|most| most <= budget.dollars) {
        return;
    }
    let is_over = total.least > budget.dollars;
    findings.push(if is_over { over(budget, &estimate, &load) } else { not_assured(budget, total.least) });
}

fn not_assured(budget: &Budget, least: f64) -> Diagnostic {
    let provider = budget.provider.value.as_str();
    BUDGET_NOT_ASSURED
        .finding(format!("the system costs at least {least:.0} dollars a month at `{provider}`, and may cost more than its budget"))
        .label(budget.declared, "this is what it may cost")
        .label(budget.provider.location, "not all prices of this provider are known exactly")
        .help("see which with `topology cost --explain`, and estimate with those of an offer: `topology cost --prices FILE`")
}

fn over(budget: &Budget, estimate: &Estimate, load: &Load) -> Diagnostic {
    let total = estimate.total().least;
    let bound = if estimate.total().is_exact() { "" } else { "at least " };
    let costs = estimate.by_topic(load);
    let dearest = load.topics.iter().zip(costs).max_by(|(_, one), (_, other)| one.total_cmp(other));
    let dearest = dearest.map(|(topic, cost)| format!(" Most of it is for topic `{}`: {cost:.0}.", topic.name));
    let provider = budget.provider.value.as_str();
    OVER_BUDGET
        .finding(format!(
            "the system costs {bound}{total:.0} dollars a month at `{provider}`, which is more than its budget"
        ))
        .label(budget.declared, "this is what it may cost")
        .label(budget.provider.location, "by the published prices of this provider")
        .note(format!("It is an estimate from the `traffic` of topics.{}", dearest.unwrap_or_default()))
        .help("see `topology cost --explain` for what would save most, or raise the budget")
}
