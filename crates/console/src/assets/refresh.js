// Keeps a page current without reloading it. It applies the difference between two responses of the server, so whatever
// the user or another script has changed in the page stays: focus, typed text, open details, the zoom of a graph.
//
// * `main[data-live]` is fetched every second, unless it also has `data-paused`.
// * `a[data-in-place]` and `form[data-instant]` change the URL and patch the page.
// * The document receives the event `refreshed` after each patch.
{
  const INTERVAL_MS = 1000;
  const TIMEOUT_MS = 30_000;
  const TYPING_MS = 150;
  const status = document.getElementById("state");
  const shown = document.querySelector(".workspace main");

  /** @type {WeakMap<Node, Node>} The node in the page for each node of the last response. */
  const counterpart = new WeakMap();

  /** @param {Node} source @param {Node} copy */
  const pair = (source, copy) => {
    counterpart.set(source, copy);
    for (let from = source.firstChild, to = copy.firstChild; from; from = from.nextSibling, to = to.nextSibling) pair(from, to);
    return copy;
  };

  /** @param {Node} node What a node of the next response must have in common with it to replace it. */
  const identity = (node) => `${node.nodeName}#${node.id || ""}.${node.id ? "" : (node.classList?.[0] ?? "")}`;

  /** @param {Node} old @param {Node} next */
  const patch = (old, next) => {
    const node = counterpart.get(old);
    counterpart.set(next, node);
    if (old.nodeType !== Node.ELEMENT_NODE) {
      if (old.data !== next.data) node.data = next.data;
      return;
    }
    for (const { name, value } of next.attributes) if (old.getAttribute(name) !== value) node.setAttribute(name, value);
    for (const { name } of old.attributes) if (!next.hasAttribute(name)) node.removeAttribute(name);
    const candidates = Map.groupBy(old.childNodes, identity);
    const matches = [...next.childNodes].map((child) => [candidates.get(identity(child))?.shift(), child]);
    for (const unmatched of candidates.values()) for (const child of unmatched) counterpart.get(child).remove();
    let previous = null;
    for (const [match, child] of matches) {
      if (match) patch(match, child);
      const current = match ? counterpart.get(child) : pair(child, document.importNode(child, true));
      const isInOrder = match && (!previous || previous.compareDocumentPosition(current) & Node.DOCUMENT_POSITION_FOLLOWING);
      if (!isInOrder) node.insertBefore(current, previous ? previous.nextSibling : node.firstChild);
      previous = current;
    }
  };

  const regions = new Map();
  for (const selector of shown ? ["main", "#sidebar"] : []) {
    const region = document.querySelector(selector);
    // A document without a window, in which custom elements stay inert.
    const copy = document.implementation.createHTMLDocument().importNode(region, true);
    pair(copy, region);
    regions.set(selector, copy);
  }

  let latest = 0;
  const refresh = async () => {
    const request = ++latest;
    try {
      const response = await fetch(location.href, { signal: AbortSignal.timeout(TIMEOUT_MS) });
      const page = new DOMParser().parseFromString(await response.text(), "text/html");
      if (request !== latest) return;
      if (response.status === 401) return location.reload();
      for (const [selector, old] of regions) {
        const next = page.querySelector(selector);
        patch(old, next);
        regions.set(selector, next);
      }
      document.title = page.title;
      if (status.textContent) status.textContent = "";
      document.dispatchEvent(new Event("refreshed"));
    } catch {
      const time = new Date().toISOString().slice(11, 19);
      if (!status.textContent) status.textContent = `The console has not responded since ${time} UTC.`;
    }
  };

  const tick = async () => {
    // A selection is about to be copied, so it must not change.
    const isIdle = !document.hidden && getSelection().isCollapsed;
    if (isIdle && "live" in shown.dataset && !("paused" in shown.dataset)) await refresh();
    setTimeout(tick, INTERVAL_MS);
  };

  /** @param {string} url */
  const show = (url) => {
    history.replaceState(null, "", url);
    refresh();
  };

  let typing;
  shown?.addEventListener("input", ({ target }) => {
    if (!target.form?.matches("[data-instant]")) return;
    const fields = [...new FormData(target.form)].filter(([, value]) => value !== "");
    clearTimeout(typing);
    typing = setTimeout(show, TYPING_MS, `${location.pathname}${fields.length ? "?" : ""}${new URLSearchParams(fields)}`);
  });
  shown?.addEventListener("click", (event) => {
    const link = event.target.closest("a[data-in-place]");
    if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    show(link.href);
  });
  if (shown) setTimeout(tick, INTERVAL_MS);
  // On a phone the menu scrolls sideways.
  const entry = document.querySelector(".menu [aria-current]");
  if (entry) entry.parentElement.scrollLeft = entry.offsetLeft - 120;
}
