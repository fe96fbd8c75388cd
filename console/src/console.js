// Keeps a live page current: of what is shown, it changes what differs between two answers, and leaves the rest alone.
const every = 1000;
const state = document.getElementById("state");
const main = document.querySelector("main[data-live]");
// What was answered last. The page itself may differ from it, by what somebody has chosen.
let last = main?.cloneNode(true);

function adapt(shown, old, next) {
  if (old.isEqualNode(next)) return;
  if (old.nodeType === Node.TEXT_NODE) {
    shown.data = next.data;
    return;
  }
  for (const { name, value } of next.attributes) if (old.getAttribute(name) !== value) shown.setAttribute(name, value);
  for (const { name } of old.attributes) if (!next.hasAttribute(name)) shown.removeAttribute(name);
  const [own, before, after] = [shown, old, next].map((node) => [...node.childNodes]);
  // Children that are alike at the beginning and at the end stay; those between them come and go.
  const least = Math.min(before.length, after.length);
  const isAlike = (one, other) => one.nodeName === other.nodeName;
  let start = 0;
  while (start < least && isAlike(before[start], after[start])) start++;
  let end = 0;
  while (end < least - start && isAlike(before.at(-1 - end), after.at(-1 - end))) end++;
  for (let index = 0; index < start; index++) adapt(own[index], before[index], after[index]);
  for (let index = 1; index <= end; index++) adapt(own.at(-index), before.at(-index), after.at(-index));
  own.slice(start, own.length - end).forEach((child) => child.remove());
  const added = after.slice(start, after.length - end).map((child) => document.importNode(child, true));
  if (end > 0) own.at(-end).before(...added);
  else shown.append(...added);
}

async function renew() {
  // Whoever selects something wants to copy it as it is.
  if (!document.hidden && getSelection().isCollapsed) await ask();
  setTimeout(renew, every);
}

async function ask() {
  try {
    const answer = await fetch(location.href);
    const page = new DOMParser().parseFromString(await answer.text(), "text/html");
    const next = page.querySelector("main");
    adapt(main, last, next);
    last = next;
    document.title = page.title;
    if (state.textContent) state.textContent = "";
  } catch {
    if (!state.textContent) state.textContent = `The console has not responded since ${new Date().toLocaleTimeString()}.`;
  }
}

if (main) setTimeout(renew, every);
