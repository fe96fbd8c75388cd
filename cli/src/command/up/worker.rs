//! Prepares the Connect worker. It must be ready before the plan, which validates connectors on it.

use std::time::Duration;

use launch::ports::PortPlan;
use launch::proc::identity::RunId;
use launch::{Kind, ProcessSpec};
use operate::internal::local::Endpoints;
use operate::internal::local::worker::{LocalWorker, PROCESS};
use provision::Plan;
use provision::internal::ConnectorRules;
use provision::plan::Change;

use super::Job;
use crate::failure::Failure;

/// How long a worker may take to load its plugins and join its group.
pub(super) const READY_TIMEOUT: Duration = Duration::from_mins(3);

impl<'a> Job<'a> {
    /// The worker, if `up` starts one.
    pub(super) fn worker(&self) -> Option<LocalWorker<'a>> {
        LocalWorker::of(self.project, self.topology, self.environment)
    }

    /// Nobody reviews the plan of `up`. It deletes a removed connector of its own worker, as it stops a removed service.
    pub(super) fn set_connector_rules(&self, rules: &mut ConnectorRules) {
        let on_worker =
            |name: &String| self.topology.connector(name).map_or_else(|| name.clone(), |it| it.name.to_string());
        rules.deletes_removed = self.worker().is_some();
        rules.may_reread = Some(self.may_reread.iter().map(on_worker).collect());
    }

    pub(super) fn show_connector_risks(&self, plan: &Plan) {
        let tables = self.topology.existing_connectors().flat_map(|it| &it.capture).flat_map(|it| &it.tables);
        let topics: Vec<&str> = tables.map(|table| self.topology[table.topic].name.as_str()).collect();
        for step in &plan.steps {
            let resource = match &step.change {
                Change::SetConnector(change) => format!("connector {}", change.connector),
                Change::CreateTopic(change) if topics.contains(&change.topic.as_str()) => {
                    format!("topic {}", change.topic)
                }
                _ => continue,
            };
            for risk in &step.risks {
                self.terminal.info(&format!("     attention: {resource}: {risk}"));
            }
        }
    }

    /// The worker's process, if `up` starts one. `others` has the name and the kind of each process that is running.
    pub(super) async fn worker_process(
        &self,
        (endpoints, others): (&Endpoints, impl Iterator<Item = (&String, Kind)>),
        run: &RunId,
        ports: &PortPlan,
    ) -> Result<Option<ProcessSpec>, Failure> {
        let Some((worker, port)) = self.worker().zip(ports.get(PROCESS)) else { return Ok(None) };
        let needed = others.filter(|(_, kind)| matches!(kind, Kind::Broker | Kind::Registry));
        let mut depends_on: Vec<String> = needed.map(|(name, _)| name.clone()).collect();
        depends_on.sort();
        let progress = |line: &str| self.terminal.step("Connect", line);
        Box::pin(worker.process((endpoints, depends_on), port, run, &progress)).await.map(Some)
    }
}
