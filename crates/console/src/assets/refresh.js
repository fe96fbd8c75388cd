// Keeps a page current without reloading it. It applies the difference between two responses of the server, so whatever
// the user or another script has changed in the page stays: focus, typed text, open details, the zoom of a graph.
//
// * `main[data-live]` is fetched every second, unless it also has `data-paused`.
// * While a live page is not refreshed, `#state` says why, and how old the page is.
// * `a[data-in-place]` and `form[data-instant]` change the URL and patch the page.
// * The document receives the event `refreshed` after each patch.
{
  const INTERVAL_MS = 1000;
  const TIMEOUT_MS = 30_000;
  const TYPING_MS = 150;
  const STALE_MS = 5000;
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
  const identity = (node) => `${node.nodeName}#${node.id || ""}.${node.id ? "" : (node.classList?.[0] ?? "")}[${node.getAttribute?.("name")}]`;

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
  for (const selector of shown ? ["main", "#sidebar", ".top"] : []) {
    const region = document.querySelector(selector);
    // A document without a window, in which custom elements stay inert.
    const copy = document.implementation.createHTMLDocument().importNode(region, true);
    pair(copy, region);
    regions.set(selector, copy);
  }

  let [refreshedAt, hasFailed, isWaiting] = [Date.now(), false, false];

  const whyStale = () => {
    if (hasFailed) return "The console is not responding.";
    if (!("live" in shown.dataset)) return "";
    if ("paused" in shown.dataset) return "Paused.";
    if (!getSelection().isCollapsed) return "Updates are paused while text is selected.";
    return isWaiting && Date.now() - refreshedAt > STALE_MS ? "The console is slow to respond." : "";
  };

  const showAge = () => {
    const [why, seconds] = [whyStale(), Math.floor((Date.now() - refreshedAt) / 1000)];
    const age = seconds < 120 ? `${seconds} s` : seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
    // A screen reader announces the reason once, and ignores the age.
    const [reason, detail] = status.children;
    if (reason.textContent !== why) reason.textContent = why;
    if (why || detail.textContent) detail.textContent = why && ` This page is ${age} old.`;
    if (why) status.className = hasFailed ? "bad" : "warning";
  };

  let latest = 0;
  const refresh = async () => {
    const request = ++latest;
    isWaiting = true;
    try {
      const response = await fetch(location.href, { signal: AbortSignal.timeout(TIMEOUT_MS) });
      const page = new DOMParser().parseFromString(await response.text(), "text/html");
      if (request !== latest) return;
      if (response.status === 401) return location.reload();
      // A proxy answers with a page of its own while the console is down.
      if (!page.querySelector(".workspace main")) throw new Error("not a page of the console");
      for (const [selector, old] of regions) {
        const next = page.querySelector(selector);
        patch(old, next);
        regions.set(selector, next);
      }
      document.title = page.title;
      [refreshedAt, hasFailed] = [Date.now(), false];
      document.dispatchEvent(new Event("refreshed"));
    } catch {
      if (request === latest) hasFailed = true;
    }
    isWaiting = request !== latest && isWaiting;
    showAge();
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
  if (shown) {
    setTimeout(tick, INTERVAL_MS);
    setInterval(showAge, INTERVAL_MS);
  }
  // The server never sees the fragment of a link, but the redirect after signing in keeps that of the form.
  const login = document.querySelector(".login form");
  if (login) login.action += location.hash;
  // On a phone the menu scrolls sideways.
  const entry = document.querySelector(".menu [aria-current]");
  if (entry) entry.parentElement.scrollLeft = entry.offsetLeft - 120;
}
