// Runs before the scripts of each page, and defines the functions with which the test finds flaws in its layout.
{
  /** Boxes may touch or share this many pixels, because the box of a text is larger than its glyphs. */
  const TOLERANCE = 2;

  // A canvas has no elements, so its labels and colours are recorded while it is drawn.
  const drawings = new WeakMap();
  const drawing = (canvas) => drawings.get(canvas) ?? drawings.set(canvas, { labels: [], colors: new Set() }).get(canvas);
  const observe = (method, record) => {
    const original = CanvasRenderingContext2D.prototype[method];
    CanvasRenderingContext2D.prototype[method] = function (...parameters) {
      record(this, ...parameters);
      return original.apply(this, parameters);
    };
  };
  observe("clearRect", (context) => drawings.delete(context.canvas));
  observe("stroke", (context) => drawing(context.canvas).colors.add(context.strokeStyle));
  observe("fillText", (context, text, x, y) => {
    const [size, at] = [context.measureText(text), context.getTransform().transformPoint({ x, y })];
    const [left, right] = [at.x - size.actualBoundingBoxLeft, at.x + size.actualBoundingBoxRight];
    const [top, bottom] = [at.y - size.actualBoundingBoxAscent, at.y + size.actualBoundingBoxDescent];
    drawing(context.canvas).labels.push({ text: String(text), box: { left, right, top, bottom } });
  });

  const elements = (root) => [...root.querySelectorAll("*")].flatMap((element) => [element, ...(element.shadowRoot ? elements(element.shadowRoot) : [])]);
  const ancestors = (element) => (element.parentElement ? [element.parentElement, ...ancestors(element.parentElement)] : []);
  const clips = (element) => getComputedStyle(element).overflowX !== "visible";

  /** Whether an element is displayed, and not only present for screen readers. */
  const isShown = (element) =>
    element.checkVisibility({ visibilityProperty: true, opacityProperty: true }) &&
    ![element, ...ancestors(element)].some((outer) => outer.getBoundingClientRect().width <= 1 && clips(outer));

  const describe = (element) => `<${element.localName} class="${element.getAttribute("class") ?? ""}"> ${element.textContent.trim().slice(0, 40)}`;

  const pageOverflow = () => {
    const { scrollWidth, clientWidth } = document.documentElement;
    return scrollWidth > clientWidth ? [`the page is ${scrollWidth} pixels wide`] : [];
  };

  /** The first cell of each table that cannot be seen completely without scrolling sideways. */
  const hiddenColumns = () =>
    [...document.querySelectorAll("table")].filter(isShown).flatMap((table) => {
      const edges = ancestors(table).filter(clips).map((outer) => outer.getBoundingClientRect().right);
      const edge = Math.min(document.documentElement.clientWidth, ...edges);
      const parts = [...table.querySelectorAll("th, td, .button, button")];
      const hidden = parts.find((part) => part.getBoundingClientRect().right > edge + TOLERANCE && isShown(part));
      return hidden ? [`a column is out of view: ${describe(hidden)}`] : [];
    });

  const overlaps = (labels) =>
    labels.flatMap(({ text, box }, index) =>
      labels.slice(0, index).flatMap((other) => {
        const width = Math.min(box.right, other.box.right) - Math.max(box.left, other.box.left);
        const height = Math.min(box.bottom, other.box.bottom) - Math.max(box.top, other.box.top);
        return width > TOLERANCE / 2 && height > Math.min(TOLERANCE * 2, (box.bottom - box.top) / 4) ? [`"${text}" overprints "${other.text}"`] : [];
      }),
    );

  const diagramFlaws = (svg) => {
    const texts = [...svg.querySelectorAll("text")].filter((text) => text.textContent.trim() && isShown(text));
    return overlaps(texts.map((text) => ({ text: text.textContent, box: text.getBoundingClientRect() })));
  };

  const chartFlaws = (canvas) => {
    const { labels } = drawing(canvas);
    const isCut = ({ box }) => box.left < -TOLERANCE || box.right > canvas.width + TOLERANCE;
    return [...overlaps(labels), ...labels.filter(isCut).map(({ text }) => `the chart label "${text}" is cut off`)];
  };

  /** Whether a colour is a saturated red of any lightness. It does not ask the style sheet which colour means an error. */
  const isRed = (color) => {
    const hex = /^#(..)(..)(..)$/.exec(color)?.slice(1).map((digits) => parseInt(digits, 16));
    const scale = String(color).startsWith("color(") ? 255 : 1;
    const [red, green, blue, alpha = 1] = hex ?? String(color).match(/[\d.]+/g)?.map((part, index) => part * (index < 3 ? scale : 1)) ?? [];
    const chroma = red - Math.min(green, blue);
    const saturation = chroma / (255 - Math.abs(red + Math.min(green, blue) - 255));
    return alpha > 0 && chroma > 10 && saturation > 0.35 && Math.abs(green - blue) < chroma / 4;
  };

  /** The colours that an element or one of its pseudo-elements paints. */
  const colors = (element) => {
    if (element instanceof HTMLCanvasElement) return [...drawing(element).colors];
    const hasText = [...element.childNodes].some((node) => node instanceof Text && node.data.trim());
    return [null, "::before", "::after"].flatMap((pseudo) => {
      const style = getComputedStyle(element, pseudo);
      if (pseudo && style.content === "none") return [];
      if (element instanceof SVGElement) return hasText || element instanceof SVGGeometryElement || element instanceof SVGUseElement ? [style.fill, style.stroke] : [];
      const borders = ["Top", "Left"].filter((side) => parseFloat(style[`border${side}Width`])).map((side) => style[`border${side}Color`]);
      return [style.backgroundColor, ...borders, ...(hasText || pseudo ? [style.color] : [])];
    });
  };

  /** Waits until resize observers have run, and charts have been drawn again. */
  const settled = async () => {
    for (let frame = 0; frame < 2; frame++) await new Promise(requestAnimationFrame);
  };

  const shown = (type) => elements(document).filter((element) => element instanceof type && isShown(element));

  globalThis.layoutFlaws = async () => {
    await settled();
    return [...pageOverflow(), ...hiddenColumns(), ...shown(SVGSVGElement).flatMap(diagramFlaws), ...shown(HTMLCanvasElement).flatMap(chartFlaws)];
  };

  globalThis.redElements = async () => {
    await settled();
    return elements(document).filter((element) => colors(element).some(isRed) && isShown(element)).map((element) => `red: ${describe(element)}`);
  };

  globalThis.chartLabelCount = () => shown(HTMLCanvasElement).flatMap((canvas) => drawing(canvas).labels).length;
}
