//! Takes the screenshots for the README and the manual, by opening the shop example's console in Chromium.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::shell;

/// Each screenshot: its name in `docs/images`, the page, the window height, and whether to use the dark theme.
const SCREENSHOTS: [(&str, &str, u32, bool); 3] = [
    ("console-overview", "/", 860, false),
    ("console-processor", "/services/report", 1000, true),
    ("console-messages", "/topics/orders", 640, false),
];

/// How long the shop runs before the screenshots are taken. This fills the default time range of the charts.
const WARM_UP: Duration = Duration::from_mins(10);

/// Takes the screenshots of the console at `url`. Without a URL, starts the shop example first.
pub(crate) fn run(url: Option<&str>) -> Result<(), String> {
    if let Some(url) = url {
        return capture(url);
    }
    shell::step("release build", shell::cargo().args(["build", "--release", "--package", "topology-cli"]))?;
    shell::step("start the shop", shop().args(["up", "--detach", "--wait"]))?;
    let started = Instant::now();
    let captured = console_url().and_then(|url| {
        eprintln!("\n== the charts fill for {} minutes", WARM_UP.as_secs() / 60);
        while started.elapsed() < WARM_UP {
            // `status` sends the console a request, which keeps it polling at its faster rate.
            console_url()?;
            std::thread::sleep(Duration::from_secs(10));
        }
        capture(&url)
    });
    captured.and(shell::step("stop the shop", shop().arg("down")))
}

fn shop() -> Command {
    let mut command = shell::command(shell::target().join("release/topology"));
    command.current_dir(shell::root().join("examples/shop"));
    command
}

fn console_url() -> Result<String, String> {
    let status = shell::output(shop().args(["status", "--format", "json"]))?;
    let status: Value = serde_json::from_str(&status).map_err(|error| format!("`topology status`: {error}"))?;
    status["endpoints"]["console"].as_str().map(str::to_owned).ok_or_else(|| "the shop has no console".to_owned())
}

fn capture(url: &str) -> Result<(), String> {
    for (name, page, height, is_dark) in SCREENSHOTS {
        let mut chromium = shell::command("chromium");
        chromium.args(["--headless", "--no-sandbox", "--hide-scrollbars", "--virtual-time-budget=2000"]);
        chromium.arg(format!("--blink-settings=preferredColorScheme={}", u8::from(!is_dark)));
        chromium.arg(format!("--window-size=1440,{height}"));
        chromium.arg(format!("--screenshot={}", shell::root().join(format!("docs/images/{name}.png")).display()));
        shell::step(name, chromium.arg(format!("{}{page}", url.trim_end_matches('/'))).stderr(Stdio::null()))?;
    }
    Ok(())
}
