// Searches a diagram, and highlights the lineage of a node in the diagram and its table.
// The selection is the URL fragment, so that links can select a node and the back button clears it.
(() => {
  const all = (selector) => [...document.querySelectorAll(selector)];
  const SHOWN = ":is(.picture:not([data-down]) > :first-child, .picture[data-down] > :last-child)";
  const nodes = () => all(`${SHOWN} [data-node]`);
  const edges = () => all(`${SHOWN} [data-from]`);
  // An edge can end at a node or at the group around it.
  const idsOf = (node) => [node.dataset.node, node.closest("[data-group]")?.dataset.group];
  let query = "";

  // The edges upstream and downstream of a node. A processor can have several flows: `only` lists an output's inputs.
  function lineage(node) {
    const links = edges().map((element) => ({ element, ...element.dataset }));
    const continues = (before, after) => !after.only || after.only.split(" ").includes(before.from);
    const follow = (near, far, isNext) => {
      const byEnd = Map.groupBy(links, (link) => link[near]);
      const found = new Set(idsOf(node).flatMap((id) => byEnd.get(id) ?? []));
      for (const link of found) for (const next of byEnd.get(link[far]) ?? []) if (isNext(link, next)) found.add(next);
      return [...found].map((link) => link.element);
    };
    return new Set([...follow("from", "to", continues), ...follow("to", "from", (link, next) => continues(next, link))]);
  }

  function show() {
    const everything = nodes();
    const selected = everything.find((node) => `#${node.dataset.node}` === location.hash);
    const traced = selected ? lineage(selected) : new Set();
    const ends = new Set([...traced].flatMap(({ dataset }) => [dataset.from, dataset.to]));
    const isShown = (node) =>
      selected ? node === selected || idsOf(node).some((id) => ends.has(id)) : node.textContent.toLowerCase().includes(query);
    const shown = new Set(everything.filter(isShown).map((node) => node.dataset.node));
    for (const node of everything) {
      node.toggleAttribute("data-dimmed", !shown.has(node.dataset.node));
      node.toggleAttribute("data-selected", node === selected);
    }
    for (const edge of edges()) edge.toggleAttribute("data-dimmed", selected ? !traced.has(edge) : query !== "");
    if (everything.length > 0) for (const row of all("[data-row]")) row.hidden = !shown.has(row.dataset.row);
    const status = selected
      ? `Lineage of ${selected.dataset.name}: ${shown.size} of ${everything.length} nodes. Escape shows all.`
      : query && `${shown.size} of ${everything.length} nodes match.${shown.size > 0 ? " Enter shows the lineage of the first." : ""}`;
    for (const output of all(".find output")) if (output.textContent !== status) output.textContent = status;
    observer.takeRecords();
  }

  function select(node) {
    if (!node) return;
    location.hash = node.dataset.node;
    node.focus({ preventScroll: true });
    node.dispatchEvent(new Event("diagram-reveal", { bubbles: true }));
  }

  let hovered = null;
  function trace({ type, target }) {
    const node = type === "focusout" ? null : target.closest(".picture [data-node]");
    if (node === hovered) return;
    hovered = node;
    const traced = node ? lineage(node) : new Set();
    for (const edge of edges()) edge.toggleAttribute("data-traced", traced.has(edge));
  }
  for (const type of ["pointerover", "focusin", "focusout"]) document.addEventListener(type, trace);

  addEventListener("hashchange", show);

  document.addEventListener("input", ({ target }) => {
    if (!target.closest(".find")) return;
    query = target.value.trim().toLowerCase();
    if (location.hash) history.replaceState(null, "", location.pathname + location.search);
    show();
  });

  document.addEventListener("submit", (event) => {
    if (!event.target.matches(".find")) return;
    event.preventDefault();
    const matches = nodes().filter((node) => !node.hasAttribute("data-dimmed"));
    select(matches.find((node) => node.dataset.name.toLowerCase() === query) ?? matches[0]);
  });

  // Left and right follow edges; up and down go to the previous and the next node.
  document.addEventListener("keydown", (event) => {
    if (event.key === "Escape" && document.querySelector(".picture [data-selected]")) {
      query = "";
      for (const form of all(".find")) form.querySelector("input").value = "";
      history.pushState(null, "", location.pathname + location.search);
      show();
    }
    const node = event.target.closest?.(".picture [data-node]");
    if (!node) return;
    const everything = nodes();
    const along = (near, far) => {
      const edge = edges().find(({ dataset }) => idsOf(node).includes(dataset[near]));
      return edge && everything.find((other) => idsOf(other).includes(edge.dataset[far]));
    };
    const next = {
      ArrowUp: () => everything[everything.indexOf(node) - 1],
      ArrowDown: () => everything[everything.indexOf(node) + 1],
      ArrowLeft: () => along("to", "from"),
      ArrowRight: () => along("from", "to"),
    }[event.key]?.();
    if (!next) return;
    event.preventDefault();
    next.focus();
    next.scrollIntoView({ block: "nearest", inline: "nearest" });
  });

  const observer = new MutationObserver(() => { if (query || location.hash) show(); });
  observer.observe(document.body, { subtree: true, childList: true, attributeFilter: ["data-node", "data-from", "data-dimmed", "data-down"] });
  if (location.hash) show();
})();
