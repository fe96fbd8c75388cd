// The message browser: follows the progress of a scan, pauses a live tail, picks times, and copies records.
{
  const KEEP_ALIVE_MS = 20_000;
  const TAIL_KEEP_ALIVE_MS = 5000;
  const FEEDBACK_MS = 1500;
  const main = document.querySelector(".workspace main");
  const pollUrl = () => document.getElementById("scan")?.dataset.poll;

  // The page is refreshed from its URL, which therefore names the scan while it runs. Afterwards a reload scans again.
  const updateUrl = () => {
    if (!document.getElementById("scan")) return;
    const url = new URL(pollUrl() ?? location.href, location.href);
    if (!pollUrl()) for (const name of ["scan", "cancel"]) url.searchParams.delete(name);
    if (url.href !== location.href) history.replaceState(null, "", url);
  };
  updateUrl();
  document.addEventListener("refreshed", updateUrl);

  // A hidden tab is not refreshed, and the server stops a scan that no page asks about.
  if (pollUrl()) setInterval(() => pollUrl() && fetch(pollUrl(), { method: "HEAD" }).catch(() => {}), KEEP_ALIVE_MS);

  // The server also stops a tail that no page asks about, and then starts a new one from the newest records.
  const tailStart = () => document.getElementById("scan-results")?.dataset.tailStart;
  if (document.getElementById("tail-restarted")) {
    let firstStart = tailStart();
    document.addEventListener("refreshed", () => {
      firstStart ??= tailStart();
      if (tailStart() && tailStart() !== firstStart) document.getElementById("tail-restarted").hidden = false;
    });
    const isRefreshed = () => !document.hidden && !main.hasAttribute("data-paused") && getSelection().isCollapsed;
    setInterval(() => isRefreshed() || fetch(location.href, { method: "HEAD" }).catch(() => {}), TAIL_KEEP_ALIVE_MS);
  }

  // A picker only fills its text field, so that the URL has one parameter for the position.
  for (const picker of document.querySelectorAll(".time-picker")) {
    const field = picker.previousElementSibling;
    picker.removeAttribute("name");
    picker.tabIndex = -1;
    picker.addEventListener("input", () => (field.value = picker.value.replace("T", " ")));
    picker.nextElementSibling.addEventListener("click", () => {
      picker.value = field.value.match(/^\d{4}-\d\d-\d\d[ T]\d\d:\d\d(:\d\d)?/)?.[0].replace(" ", "T") ?? "";
      picker.showPicker();
    });
  }
  const ownZone = new Option("This browser's zone", Intl.DateTimeFormat().resolvedOptions().timeZone);
  document.getElementById("time-zones")?.prepend(ownZone);

  /** @param {boolean} isPaused */
  const pause = (isPaused) => {
    const button = document.getElementById("tail-pause");
    if (!button) return;
    main.toggleAttribute("data-paused", isPaused);
    button.textContent = isPaused ? "Resume" : "Pause";
  };

  /** @param {string} text */
  const copy = async (text) => {
    if (navigator.clipboard) return navigator.clipboard.writeText(text);
    // The clipboard API is absent over plain HTTP from another machine.
    const write = (event) => {
      event.clipboardData.setData("text/plain", text);
      event.preventDefault();
    };
    document.addEventListener("copy", write, { once: true });
    if (!document.execCommand("copy")) throw new Error("the browser refused to copy");
  };

  main?.addEventListener("click", async ({ target }) => {
    if (target.closest("#tail-pause")) pause(!main.hasAttribute("data-paused"));
    // New records would push the expanded one out of view.
    if (target.closest(".record > details:not([open]) > summary")) pause(true);
    const button = target.closest("[data-clipboard]");
    if (!button) return;
    const label = (button.dataset.label ??= button.textContent);
    button.textContent = await copy(button.dataset.clipboard).then(() => "Copied", () => "Copy failed");
    setTimeout(() => (button.textContent = label), FEEDBACK_MS);
  });
}
