// The global search: `/` focuses it, results appear while typing, and the arrow keys move through them.
if (document.getElementById("search")) {
  const form = document.getElementById("search");
  const [field, panel] = [form.elements.q, document.getElementById("suggestions")];

  const suggest = async () => {
    const query = field.value.trim();
    if (!query) return void (panel.hidden = true);
    try {
      const response = await fetch(`${form.action}?${new URLSearchParams(new FormData(form))}`);
      const results = new DOMParser().parseFromString(await response.text(), "text/html").querySelector(".results");
      if (query !== field.value.trim() || !results || !form.contains(document.activeElement)) return;
      panel.replaceChildren(results);
      panel.hidden = false;
    } catch {
      panel.hidden = true;
    }
  };

  field.addEventListener("input", suggest);
  field.addEventListener("focus", () => panel.hidden && suggest());
  // Safari does not focus a link that is clicked, which would close the panel before the click.
  panel.addEventListener("mousedown", (event) => event.preventDefault());
  form.addEventListener("focusout", ({ relatedTarget }) => (panel.hidden ||= !form.contains(relatedTarget)));
  form.addEventListener("keydown", (event) => {
    if (event.key === "Escape") return document.activeElement.blur();
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step || panel.hidden) return;
    event.preventDefault();
    const stops = [field, ...panel.querySelectorAll("a")];
    stops.at((stops.indexOf(document.activeElement) + step) % stops.length).focus();
  });
  document.addEventListener("keydown", (event) => {
    if (event.key !== "/" || event.ctrlKey || event.metaKey || event.target.matches("input, textarea, select")) return;
    event.preventDefault();
    field.focus();
    field.select();
  });
}
