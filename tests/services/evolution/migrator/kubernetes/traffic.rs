//! Writes sales with the time of the wall clock, and keeps a copy of them for SQLite.

use std::io::Write as _;
use std::iter;
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, Sender};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, SystemTime};

use super::super::rollouts::SHOPS;
use super::super::{MIDNIGHT, send};
use crate::admin::Servers;

const INTERVAL: Duration = Duration::from_millis(200);
const QUERY: &str = "
import sqlite3, sys
database = sqlite3.connect(':memory:')
database.execute('CREATE TABLE sales (shop TEXT, cents INTEGER)')
database.executemany('INSERT INTO sales VALUES (?, ?)', map(str.split, sys.stdin))
for row in database.execute('SELECT shop, sum(cents), count(*) FROM sales GROUP BY shop ORDER BY shop'):
    print(*row)
";

pub(super) struct Traffic {
    sales: Arc<Mutex<Vec<(&'static str, i64)>>>,
    /// Takes the amount of the next sale of each shop.
    running: Option<(Sender<i64>, JoinHandle<()>)>,
}

impl Traffic {
    pub(super) fn start(cluster: &dyn Servers) -> Self {
        let (servers, sales) = (cluster.servers(), Arc::<Mutex<Vec<_>>>::default());
        let ((amounts, requested), copy) = (mpsc::channel(), Arc::clone(&sales));
        let thread = thread::spawn(move || {
            let rounds = iter::from_fn(|| match requested.recv_timeout(INTERVAL) {
                Ok(cents) => Some(SHOPS.map(|shop| (shop, cents))),
                Err(mpsc::RecvTimeoutError::Timeout) => Some(SHOPS.map(|shop| (shop, fastrand::i64(1..1000)))),
                Err(mpsc::RecvTimeoutError::Disconnected) => None,
            });
            let records = rounds.flatten().map(|(shop, cents)| {
                copy.lock().expect("no thread has panicked").push((shop, cents));
                let now = SystemTime::UNIX_EPOCH.elapsed().expect("the clock is set").as_secs().cast_signed();
                (shop, cents, now - MIDNIGHT / 1000)
            });
            send(&servers, "till-sales", records);
        });
        Self { sales, running: Some((amounts, thread)) }
    }

    /// Has each shop sell for 0 cents, on which the bad release fails.
    pub(super) fn sell_nothing(&self) {
        self.running.iter().for_each(|(amounts, _)| amounts.send(0).expect("the thread is running"));
    }

    /// The number of sales that each shop has made at least.
    pub(super) fn rounds(&self) -> usize {
        self.sales.lock().expect("no thread has panicked").len() / SHOPS.len()
    }

    /// Stops the traffic, and returns a line with the shop, the sum and the count for each shop.
    pub(super) fn finish(&mut self) -> Vec<String> {
        let (amounts, thread) = self.running.take().expect("the traffic is running");
        drop(amounts);
        thread.join().expect("the records are written");
        let mut python = Command::new("python3");
        let mut child =
            python.args(["-c", QUERY]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("Python starts");
        let mut input = child.stdin.take().expect("stdin is piped");
        for (shop, cents) in self.sales.lock().expect("no thread has panicked").iter() {
            writeln!(input, "{shop} {cents}").expect("Python reads its input");
        }
        drop(input);
        let output = child.wait_with_output().expect("Python exits");
        let rows: Vec<String> = String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect();
        assert_eq!(rows.len(), SHOPS.len());
        rows
    }
}
