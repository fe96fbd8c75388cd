//! The console in a browser, with a stalled consumer, a dead broker and dead letters at once.

use rustix::process::Signal;
use topology_tests::browser::Browser;
use topology_tests::console::Console;

use super::{COMMON_PAGES, SHOP_PAGES, assert_pages_pass, click, wait_for_text};
use crate::audit::python;
use crate::operations::wait_for_dead_letters;
use crate::scenario::{Scenario, send};

/// Suspends a process until it is dropped, so that a failed test does not leave it suspended.
struct Suspended(u32);

impl Drop for Suspended {
    fn drop(&mut self) {
        // The supervisor may have replaced the process.
        if std::fs::exists(format!("/proc/{}", self.0)).unwrap_or_default() {
            send(self.0, Signal::CONT);
        }
    }
}

pub(crate) fn the_console_diagnoses_a_degraded_system(scenario: &mut Scenario) {
    scenario.up();
    let (console, browser) = (Console::start(&scenario.shop(), &[], &[]), &mut Browser::start());
    python(scenario, "poison.py", &["payments"]);
    wait_for_dead_letters(scenario, 3);
    browser.open(&console.address);
    let billing = Suspended(scenario.pid("billing"));
    send(billing.0, Signal::STOP);
    scenario.run(&["cluster", "fault", "stop", "3"]).expect_code(0);
    browser.wait_until("document.querySelector('.problems')?.innerText.includes('Broker 3 is down. 127.0.0.1:')");
    assert_pages_pass(browser, &console.address, &[&COMMON_PAGES[..], &SHOP_PAGES].concat(), |_| Vec::new());

    // The cause of the lag of `billing` is one click from the overview.
    browser.open(&console.address);
    click(browser, ".problems a[href='/services/billing']");
    wait_for_text(browser, "is unreachable");
    wait_for_text(browser, "payments receives");
    click(browser, ".diagnosis a[href^='/dead-letters']");
    browser.wait_until("document.querySelectorAll('.error-group .record').length === 3");

    drop(billing);
    scenario.run(&["cluster", "fault", "start", "3"]).expect_code(0);
    scenario.run(&["dlq", "purge", "billing", "--yes"]).expect_code(0);
    browser.open(&console.address);
    browser.wait_until("!document.querySelector('.problems')?.innerText.includes('Broker 3')");
}
