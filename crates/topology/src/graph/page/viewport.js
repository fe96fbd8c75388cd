// Pans and zooms diagrams. Panning is scrolling, and zooming sets the size of the SVG.
// The script adds no elements and listens on the document, so a page may update or replace a diagram at any time.
(() => {
  const STEP = 1.3;
  const MAX_SCALE = 3;
  const DRAG_THRESHOLD = 4;
  // Below this scale, text is hard to read.
  const MIN_READABLE_SCALE = 0.65;
  // The scale and the scroll position of each zoomed viewport, by label.
  const views = new Map();
  const viewportOf = (event) => event.target.closest?.(".picture");
  // A small diagram has a second drawing, which runs downwards.
  const drawingOf = (viewport) => ("down" in viewport.dataset ? viewport.lastElementChild : viewport.firstElementChild);
  const sizeOf = (viewport) => drawingOf(viewport).viewBox.baseVal;

  function orient(viewport) {
    const [wide, narrow] = [...viewport.children].map((drawing) => viewport.offsetWidth / drawing.viewBox.baseVal.width);
    viewport.toggleAttribute("data-down", wide < MIN_READABLE_SCALE && narrow > wide * STEP);
  }

  function apply(viewport) {
    const view = views.get(viewport.ariaLabel);
    if (!view) orient(viewport);
    const { style } = drawingOf(viewport);
    const { width, height } = sizeOf(viewport);
    style.width = view ? `${width * view.scale}px` : "";
    style.height = view ? `${height * view.scale}px` : "";
  }

  function fitScale(viewport) {
    const { width, height } = sizeOf(viewport);
    return Math.min((viewport.offsetWidth - 1) / width, (viewport.offsetHeight - 1) / height, 1);
  }

  // The point of the diagram at (x, y) stays there.
  function zoom(viewport, factor, x, y) {
    const svg = drawingOf(viewport);
    const frame = viewport.getBoundingClientRect();
    [x, y] = [x ?? frame.left + frame.width / 2, y ?? frame.top + frame.height / 2];
    const [before, { width, height }] = [svg.getBoundingClientRect(), sizeOf(viewport)];
    const current = Math.min(before.width / width, before.height / height);
    const scale = Math.min(Math.max(current * factor, fitScale(viewport)), MAX_SCALE);
    views.set(viewport.ariaLabel, { scale });
    apply(viewport);
    const after = svg.getBoundingClientRect();
    const shift = (point, from, to) => to + (point - from) * (scale / current) - point;
    viewport.scrollBy(
      shift(x, before.left + before.width / 2, after.left + after.width / 2),
      shift(y, before.top + before.height / 2, after.top + after.height / 2),
    );
  }

  function fit(viewport) {
    views.delete(viewport.ariaLabel);
    drawingOf(viewport).removeAttribute("style");
    apply(viewport);
    if (viewport.scrollWidth > viewport.clientWidth || viewport.scrollHeight > viewport.clientHeight + 1) zoom(viewport, 0);
  }

  const commands = { "0": fit, "+": (viewport) => zoom(viewport, STEP), "-": (viewport) => zoom(viewport, 1 / STEP) };
  commands["="] = commands["+"];

  document.addEventListener("click", ({ target }) => {
    const button = target.closest("[data-zoom]");
    if (button) commands[button.dataset.zoom](button.closest(".diagram").querySelector(".picture"));
  });

  document.addEventListener("keydown", (event) => {
    const viewport = viewportOf(event);
    if (viewport && !event.ctrlKey && !event.metaKey && !event.altKey) commands[event.key]?.(viewport);
  });

  // Browsers report a pinch on a trackpad as a wheel event with Ctrl.
  function wheel(event) {
    if (!event.ctrlKey && !event.metaKey) return;
    event.preventDefault();
    zoom(event.currentTarget, Math.exp(-Math.max(-25, Math.min(25, event.deltaY)) / 100), event.clientX, event.clientY);
  }

  let spread = 0;
  function pinch(event) {
    if (event.touches.length !== 2) return;
    if (event.cancelable) event.preventDefault();
    const [one, other] = event.touches;
    const distance = Math.hypot(one.clientX - other.clientX, one.clientY - other.clientY);
    const [x, y] = [(one.clientX + other.clientX) / 2, (one.clientY + other.clientY) / 2];
    if (event.type === "touchmove" && spread > 0) zoom(event.currentTarget, distance / spread, x, y);
    spread = distance;
  }

  let drag;
  document.addEventListener("pointerdown", (event) => {
    const viewport = viewportOf(event);
    const isScrollbar = event.target === viewport && (event.offsetX >= viewport.clientWidth || event.offsetY >= viewport.clientHeight);
    const isDrag = viewport && !isScrollbar && event.pointerType === "mouse" && event.button === 0;
    drag = isDrag && { viewport, x: event.clientX, y: event.clientY, left: viewport.scrollLeft, top: viewport.scrollTop };
  });
  document.addEventListener("pointermove", (event) => {
    if (!drag || event.buttons !== 1) return;
    const [right, down] = [event.clientX - drag.x, event.clientY - drag.y];
    drag.hasMoved ||= Math.hypot(right, down) > DRAG_THRESHOLD;
    if (drag.hasMoved) drag.viewport.scrollTo(drag.left - right, drag.top - down);
  });
  // A drag that ends on a node does not follow its link.
  document.addEventListener("click", (event) => {
    if (drag?.hasMoved && event.detail > 0) event.preventDefault();
    drag = undefined;
  }, true);
  document.addEventListener("dragstart", (event) => { if (viewportOf(event)) event.preventDefault(); });

  document.addEventListener("scroll", ({ target }) => {
    const view = target.matches?.(".picture") && views.get(target.ariaLabel);
    if (view) view.position = [target.scrollLeft, target.scrollTop];
  }, true);

  // A node that the search selects is shown at a readable size.
  document.addEventListener("diagram-reveal", (event) => {
    const viewport = viewportOf(event);
    const scale = event.target.getBoundingClientRect().width / event.target.getBBox().width;
    if (scale < 0.6) zoom(viewport, 0.9 / scale);
    const [node, frame] = [event.target, viewport].map((element) => element.getBoundingClientRect());
    viewport.scrollBy((node.left + node.right - frame.left - frame.right) / 2, (node.top + node.bottom - frame.top - frame.bottom) / 2);
  });

  const attached = new WeakSet();
  function attach() {
    for (const viewport of document.querySelectorAll(".diagram .picture")) {
      apply(viewport);
      if (attached.has(viewport)) continue;
      attached.add(viewport);
      viewport.addEventListener("wheel", wheel, { passive: false });
      for (const type of ["touchstart", "touchmove"]) viewport.addEventListener(type, pinch, { passive: false });
      viewport.scrollTo(...(views.get(viewport.ariaLabel)?.position ?? [0, 0]));
    }
    observer.takeRecords();
  }
  const observer = new MutationObserver(attach);
  observer.observe(document.body, { subtree: true, childList: true, attributeFilter: ["viewBox"] });
  addEventListener("resize", attach);
  attach();
})();
