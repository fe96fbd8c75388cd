//! Checks the estimated cost against the budget.

use crate::cost::{Estimate, Load, Prices, estimate};
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Budget, Topology};
use crate::rule::Rule;

const OVER_BUDGET: Rule = Rule {
    code: "cost::over-budget",
    severity: Severity::Warning,
    summary: "A system whose estimated monthly cost exceeds its budget.",
    why: "Traffic, retention, replicas and consumer groups all add cost, which is easy to miss when editing a \
          manifest.",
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
    summary: "A budget that cannot be verified with the provider's published prices.",
    why: "If a price is a range or is not published, the estimate is only a lower bound. The system can then exceed \
          its budget without a warning.",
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
    let load = topology.cost_load();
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
        .finding(format!(
            "the system costs at least {least:.0} dollars a month on `{provider}`, and may exceed its budget"
        ))
        .label(budget.declared, "the budget")
        .label(budget.provider.location, "some prices of this provider are not known exactly")
        .help(
            "list the uncertain prices with `topology cost --explain`, and estimate with quoted prices using \
             `topology cost --prices FILE`",
        )
}

fn over(budget: &Budget, estimate: &Estimate, load: &Load) -> Diagnostic {
    let total = estimate.total().least;
    let bound = if estimate.total().is_exact() { "" } else { "at least " };
    let costs = estimate.by_topic(load);
    let most_expensive = load.topics.iter().zip(costs).max_by(|(_, one), (_, other)| one.total_cmp(other));
    let most_expensive =
        most_expensive.map(|(topic, cost)| format!(" The largest share is for topic `{}`: {cost:.0}.", topic.name));
    let provider = budget.provider.value.as_str();
    OVER_BUDGET
        .finding(format!(
            "the system costs {bound}{total:.0} dollars a month on `{provider}`, which exceeds its budget"
        ))
        .label(budget.declared, "the budget")
        .label(budget.provider.location, "estimated from this provider's published prices")
        .note(format!("The estimate is based on the `traffic` of the topics.{}", most_expensive.unwrap_or_default()))
        .help("run `topology cost --explain` to find the largest savings, or raise the budget")
}
