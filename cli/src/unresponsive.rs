//! Reports unresponsive brokers while a command is slow.
//!
//! A frozen broker keeps its connections open but never responds. Each request to it has to time out, and some requests
//! cannot go to another broker.

use std::collections::BTreeSet;
use std::future::Future;
use std::time::{Duration, Instant};

use provision::Connection;
use provision::error::Reason;

use crate::failure::Failure;
use crate::interrupt;
use crate::terminal::Terminal;

/// The time between checks for unresponsive brokers.
const CHECK_INTERVAL: Duration = Duration::from_secs(8);

/// An operation that fails after this long may have hit a request timeout.
const SLOW_FAILURE: Duration = Duration::from_secs(4);

/// Like [`interrupt::block_on`], but reports unresponsive brokers.
pub(crate) fn block_on<T>(
    connection: &Connection,
    terminal: Terminal,
    future: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    interrupt::block_on(work(connection, terminal, future))
}

/// Runs an operation to completion, and meanwhile reports each unresponsive broker once.
pub(crate) async fn work<T, E>(
    connection: &Connection,
    terminal: Terminal,
    work: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let (began, mut reported) = (Instant::now(), BTreeSet::new());
    let watching = async {
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            report_brokers(connection, terminal, &mut reported).await;
        }
    };
    let done = tokio::select! {
        done = work => done,
        () = watching => unreachable!("the loop never ends"),
    };
    if done.is_err() && began.elapsed() > SLOW_FAILURE {
        report_brokers(connection, terminal, &mut reported).await;
    }
    done
}

async fn report_brokers(connection: &Connection, terminal: Terminal, reported: &mut BTreeSet<String>) {
    for broker in provision::silent(connection).await {
        // A failed login is not the broker's fault, and the command reports it as its error.
        let is_login = matches!(broker.reason, Reason::Authentication(_));
        if !is_login && reported.insert(broker.server.clone()) {
            terminal.step("No response", &broker.to_string());
            terminal.info("             restart it, or try again after its partitions have failed over");
        }
    }
}
