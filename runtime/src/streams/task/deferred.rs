//! Emits the deferred updates of a task when its batch ends.

use super::{StreamTask, StreamTaskState};
use crate::client::producer::AckTracker;
use crate::engine::{Failure, RawRecord, header};
use crate::record::error::SendError;
use crate::service::ServiceError;
use crate::streams::state::local::service_error;

impl StreamTask {
    /// Emits and writes the deferred updates.
    ///
    /// The record that caused a failure is no longer known, so any failure is reported as a refusal. The task is then rolled back,
    /// and emits every update at once, so that the record fails as it is processed again.
    pub(super) async fn emit_deferred(
        &self,
        task_state: &mut StreamTaskState,
        acks: &mut AckTracker,
    ) -> Result<(), ServiceError> {
        let StreamTaskState { stores, output, .. } = task_state;
        for update in output.deferred.take() {
            let (origin, emit) = (RawRecord::from_owned(&update.origin), update.emit);
            header::set_current(&origin);
            output.begin(&origin);
            let mut outcome = self.guarded(|| emit(stores.state.as_any(), output).map_err(Failure::of_handler));
            if outcome.is_ok() {
                outcome = output.write(Some(&origin), acks).await;
            }
            let Err(failure) = outcome else {
                output.count_drops(&self.resources.engine.metrics);
                continue;
            };
            stores.check_disks().map_err(service_error)?;
            return Err(ServiceError::Lost(match *failure {
                Failure::Undelivered(error) => error,
                failure => {
                    let mut topic = "";
                    stores.state.each(&mut |changelog, _| topic = changelog);
                    SendError::Refused { topic: topic.to_owned(), reason: format!("an update has failed: {failure}") }
                }
            }));
        }
        output.publish_counts();
        Ok(())
    }
}
