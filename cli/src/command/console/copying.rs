//! A reassignment that goes on after its page was shown, and how it ends.

use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

/// For so long people are told that it has failed.
const MEMORY: Duration = Duration::from_hours(1);

/// The last reassignment that somebody has confirmed.
#[derive(Debug, Default)]
pub(super) enum Copying {
    /// There was none, it went well, or somebody has cancelled it.
    #[default]
    Nothing,
    /// Its command runs, and will send what it said.
    UnderWay(Receiver<Result<String, String>>),
    /// Its command has failed at a time, and said this.
    Failed(Instant, String),
}

impl Copying {
    /// For people, why it has failed.
    pub(super) fn failure(&mut self) -> Option<String> {
        if let Self::UnderWay(ended) = self
            && let Ok(said) = ended.try_recv()
        {
            *self = said.map_or_else(|said| Self::Failed(Instant::now(), said), |_| Self::Nothing);
        }
        let Self::Failed(since, said) = self else { return None };
        (since.elapsed() < MEMORY).then(|| format!("`topology topic reassign` has failed: {}", why(said)))
    }
}

/// What a command says of its failure, without the progress before it.
fn why(said: &str) -> String {
    let failure = said.find("error: ").map_or(said, |start| &said[start + "error: ".len()..]);
    failure.lines().map(str::trim).filter(|line| !line.is_empty()).take(4).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[test]
    fn a_reassignment_that_fails_later_is_told() {
        let (done, ended) = mpsc::channel();
        let mut copying = Copying::UnderWay(ended);
        assert_eq!(copying.failure(), None);
        done.send(Err("Copying 3 partitions\nerror: broker 2 is gone\n  help: start it".to_owned())).unwrap();
        let told = Some("`topology topic reassign` has failed: broker 2 is gone; help: start it".to_owned());
        assert_eq!((copying.failure(), copying.failure()), (told.clone(), told));
    }
}
