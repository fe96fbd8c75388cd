//! Measures the frame times of a large data-flow graph in Chromium, while it pans and zooms.

use serde_json::json;
use topology_tests::browser::Browser;

use crate::console::{Console, GRAPH_NODES};

/// Presses one key per frame, and returns the sorted times between frames in milliseconds.
const PAN_AND_ZOOM: &str = "(async () => {
  const [diagram, keys, times] = [document.querySelector('.picture'), ['+', 'ArrowLeft', 'ArrowDown', '-', 'ArrowRight', 'ArrowUp'], []];
  for (let frame = 0, last = await new Promise(requestAnimationFrame); frame < 300; frame++) {
    diagram.dispatchEvent(new KeyboardEvent('keydown', { key: keys[Math.floor(frame / 5) % keys.length], bubbles: true }));
    const now = await new Promise(requestAnimationFrame);
    times.push(now - last);
    last = now;
  }
  return times.sort((one, other) => one - other);
})()";

pub(crate) fn measure(console: &Console) {
    let mut browser = Browser::start();
    let window = json!({ "width": 1280, "height": 800, "deviceScaleFactor": 1, "mobile": false });
    browser.call("Emulation.setDeviceMetricsOverride", &window);
    browser.open(&format!("{}/graph", console.address));
    let nodes = browser.evaluate("document.querySelectorAll('[data-node]').length");
    assert!(nodes.as_u64() >= u64::try_from(GRAPH_NODES).ok(), "the graph has only {nodes} nodes");
    let times: Vec<f64> = serde_json::from_value(browser.evaluate(PAN_AND_ZOOM)).expect("the script returns numbers");
    let (median, p95) = (times[times.len() / 2], times[times.len() * 95 / 100]);
    println!("  a frame while a graph of {nodes} nodes pans and zooms, without a GPU: {median:.1} ms, p95 {p95:.1} ms");
}
