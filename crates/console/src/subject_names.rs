//! Caches the names of the registry's subjects, which the global search needs for every typed character.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::Mutex;
use tokio::time::timeout;

use crate::poller::{Poller, run_detached};

const MAX_AGE: Duration = Duration::from_secs(5);

/// How long a search waits for the registry. The request continues, and its result serves later searches.
const WAIT: Duration = Duration::from_secs(2);

/// The names, or why they are unknown.
pub(crate) type Names = Result<Arc<[String]>, String>;

#[derive(Debug, Default)]
pub(crate) struct SubjectNames(Arc<Mutex<Option<(Instant, Names)>>>);

impl SubjectNames {
    pub(crate) async fn get(&self, poller: &Arc<Poller>) -> Names {
        let (cache, poller) = (Arc::clone(&self.0), Arc::clone(poller));
        let read = tokio::spawn(async move {
            let mut cache = cache.lock().await;
            if let Some((_, names)) = cache.as_ref().filter(|(at, _)| at.elapsed() < MAX_AGE) {
                return names.clone();
            }
            let names = run_detached(move || poller.system.subject_names().map(Arc::from)).await;
            *cache = Some((Instant::now(), names.clone()));
            names
        });
        match timeout(WAIT, read).await {
            Ok(Ok(names)) => names,
            _ => Err(format!("the registry has not responded within {} s", WAIT.as_secs())),
        }
    }
}
