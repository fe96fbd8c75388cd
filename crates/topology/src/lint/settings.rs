//! Checks the settings of services and their values in environments.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{EnvironmentSetting, Service, Topology};
use crate::rule::Rule;

const UNKNOWN_SETTING: Rule = Rule {
    code: "environment::unknown-setting",
    severity: Severity::Error,
    summary: "An environment that sets an undeclared setting, or a value of the wrong type.",
    why: "A service receives only the settings that it declares. A value with a misspelled name would be ignored, and \
          the service would use its default.",
    example: "\
environments: { local: { cluster: { provider: embedded }, settings: { log: { rte: 5 } } } }
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], settings: { rate: 10 } } }
",
    fix: "\
environments: { local: { cluster: { provider: embedded }, settings: { log: { rate: 5 } } } }
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], settings: { rate: 10 } } }
",
};

const SHARED_VARIABLE: Rule = Rule {
    code: "service::shared-variable",
    severity: Severity::Warning,
    summary: "Two settings of a service that read the same environment variable.",
    why: "A service reads the setting `rate` from `TOPOLOGY_SETTING_RATE`, or from the file that \
          `TOPOLOGY_SETTING_RATE_FILE` names. A setting `rate_file` is read from that second variable too, so the \
          variable would set both, one of them incorrectly.",
    example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], settings: { rate: 10, rate_file: rates.txt } } }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], settings: { rate: 10, rates: rates.txt } } }
",
};

pub(super) const RULES: &[Rule] = &[UNKNOWN_SETTING, SHARED_VARIABLE];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let given = topology.environments.iter().flat_map(|environment| &environment.settings);
    let services: BTreeMap<&str, &Service> =
        topology.services.iter().map(|node| (node.name.as_str(), node)).collect_map();
    findings.extend(given.filter_map(|given| fault(&services, given)));
    findings.extend(topology.services.iter().flat_map(shared_variables));
}

fn shared_variables(service: &Service) -> impl Iterator<Item = Diagnostic> {
    service.settings.iter().filter_map(|setting| {
        let named = setting.name.as_str().strip_suffix("_file")?;
        let other = service.settings.iter().find(|other| other.name.as_str() == named)?;
        let variable = format!("TOPOLOGY_SETTING_{}", setting.name.as_str().to_uppercase());
        let (noun, name) = (service.noun(), &service.name);
        Some(
            SHARED_VARIABLE
                .finding(format!("settings `{}` and `{named}` of {noun} `{name}` share a variable", setting.name))
                .label(setting.declared, format!("read from `{variable}`"))
                .label(other.declared, "read from the file that the same variable names")
                .note("The variable would set both settings, one of them incorrectly.")
                .help("rename one of the settings"),
        )
    })
}

fn fault(services: &BTreeMap<&str, &Service>, given: &EnvironmentSetting) -> Option<Diagnostic> {
    let EnvironmentSetting { service, setting, value, declared } = given;
    let Some(node) = services.get(service.as_str()) else {
        let finding = UNKNOWN_SETTING.finding(format!("settings are given for `{service}`, which is not a service"));
        return Some(finding.label(*declared, "for this setting").help("write the name of a service"));
    };
    let Some(known) = node.settings.iter().find(|known| known.name.as_str() == setting) else {
        let names: Vec<String> = node.settings.iter().map(|known| format!("`{}`", known.name)).collect();
        let has = if names.is_empty() {
            "the service has no settings".to_owned()
        } else {
            format!("the service has {}", names.join(", "))
        };
        let finding = UNKNOWN_SETTING.finding(format!("{} `{service}` has no setting `{setting}`", node.noun()));
        return Some(
            finding
                .label(*declared, "this setting")
                .label(node.declared, has)
                .help("declare it under `settings` of the service, or correct the name"),
        );
    };
    // The values of variables are known only when the service starts.
    let text = value.fill(|_| None).ok()?;
    (!known.kind.takes(&text)).then(|| {
        let kind = known.kind.as_str();
        let finding = UNKNOWN_SETTING.finding(format!("setting `{setting}` of `{service}` must be a {kind}"));
        finding
            .label(value.location(), format!("not a {kind}"))
            .label(known.declared, "declared here")
            .help(format!("write a {kind}"))
    })
}
