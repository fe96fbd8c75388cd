// <time-chart data-chart="…"> draws the data of `ui::chart` with uPlot. It uses a shadow tree, which a refresh leaves alone.
{
  const FONT = "11px system-ui, sans-serif";
  const MARKER_REACH_PX = 8;
  const MARKER_WIDTH_PX = 11;

  /** @param {string} kind The colour of a marker, which the style sheet also gives to its legend. */
  const markerToken = (kind) => `--marker-${kind.replace("_", "-")}`;

  const sheet = new CSSStyleSheet();
  sheet.replaceSync(`
    /* The canvas keeps its width until the frame after a resize. */
    :host { position: relative; contain: inline-size; overflow-x: clip; }
    .u-wrap { position: relative; user-select: none; }
    .u-over, .u-under, .u-axis, .u-cursor-x, .u-cursor-pt, .u-select { position: absolute; }
    canvas { display: block; position: relative; width: 100%; height: 100%; }
    .u-cursor-x { top: 0; left: 0; height: 100%; border-right: 1px dashed var(--muted); pointer-events: none; }
    .u-cursor-pt { top: 0; left: 0; border: 0 solid; border-radius: 50%; pointer-events: none; }
    .u-off { display: none; }
    .tip { position: absolute; z-index: 2; top: 0; max-width: 70%; padding: 6px 10px; border: 1px solid var(--line-strong); border-radius: 8px;
      background: var(--surface); box-shadow: 0 4px 14px #0002; font-size: 12px; pointer-events: none; overflow-wrap: anywhere; }
    .tip span::before { content: "● "; color: var(--dot); }
    .tip span { display: block; }`);

  /** @param {number} value */
  const digits = (value) => value.toLocaleString("en-US", value >= 100 ? { maximumFractionDigits: 0 } : { maximumSignificantDigits: 3 });

  /** @param {number} value @param {[number, string][]} steps The units, largest first. */
  const scaled = (value, steps) => {
    const [size, name] = steps.find(([size]) => value >= size) ?? steps.at(-1);
    return digits(value / size) + name;
  };

  /** @param {number} value */
  const compact = (value) => scaled(value, [[1e9, "G"], [1e6, "M"], [1e3, "k"], [1, ""]]);
  const bytes = (value) => scaled(value, [[1e9, " GB/s"], [1e6, " MB/s"], [1e3, " kB/s"], [1, " B/s"]]);
  const duration = (value) => (value ? scaled(value, [[3600, " h"], [60, " min"], [1, " s"], [1e-3, " ms"], [1e-6, " µs"]]) : "0");

  /** How each unit is written on the axis and in the tooltip. */
  const UNITS = { count: [compact, digits], rate: [compact, (value) => `${digits(value)}/s`], bytes: [bytes, bytes], seconds: [duration, duration] };
  const SECONDS = [...[1e-6, 1e-5, 1e-4, 1e-3, 1e-2, 0.1, 1].flatMap((step) => [step, 2 * step, 5 * step]), 10, 20, 30, 60, 120, 300, 600, 1800,
    ...[1, 2, 6, 12, 24, 120, 480, 2400, 24_000, 240_000].map((hours) => hours * 3600)];
  const COUNTS = Array.from({ length: 18 }, (_, power) => [1, 2, 5].map((step) => step * 10 ** power)).flat();

  /** @param {number} seconds @param {number} end The index at which the text is cut. */
  const clock = (seconds, end) => new Date(seconds * 1000).toISOString().slice(11, end);

  /** @param {string} text @param {number} start The times and the values of a series; `null` starts a gap. */
  const decode = (text, start) => {
    const points = text.split(" ").map((point) => point.split(":"));
    return [points.map(([time]) => start + Number(time)), points.map(([, value]) => (value === "" ? null : Number(value)))];
  };

  /** The value of a decoded series at a time, or `null` in a gap. A flat stretch has points only at its ends. */
  const valueAt = ([times, values], time) => {
    const index = times.findLastIndex((at) => at <= time);
    if (index < 0 || values[index] === null) return null;
    if (times[index] === time) return values[index];
    const next = values[index + 1] ?? null;
    return next === null ? null : values[time - times[index] <= times[index + 1] - time ? index : index + 1];
  };

  class TimeChart extends HTMLElement {
    static observedAttributes = ["data-chart"];
    #plot;
    #chart;
    #lines;
    #shape;
    #tip = Object.assign(document.createElement("div"), { className: "tip", hidden: true });
    #resize = new ResizeObserver(() => this.#plot?.setSize(this.#size()));
    #restyle = () => this.#plot?.redraw(false, true);

    connectedCallback() {
      if (!this.shadowRoot) this.attachShadow({ mode: "open" }).adoptedStyleSheets = [sheet];
      this.#resize.observe(this);
      document.addEventListener("themechange", this.#restyle);
      this.#draw();
    }

    disconnectedCallback() {
      this.#resize.disconnect();
      document.removeEventListener("themechange", this.#restyle);
      this.#plot?.destroy();
      this.#plot = this.#shape = undefined;
    }

    attributeChangedCallback() {
      if (this.#plot) this.#draw();
    }

    #size() {
      return { width: this.clientWidth, height: this.clientHeight };
    }

    /** @param {string} token A canvas needs the colour that `light-dark()` resolves to. */
    #color(token) {
      this.#tip.style.outlineColor = `var(${token})`;
      return getComputedStyle(this.#tip).outlineColor;
    }

    #draw() {
      const chart = (this.#chart = JSON.parse(this.dataset.chart));
      this.#lines = chart.series.map(([, text]) => decode(text, chart.start));
      const data = uPlot.join(this.#lines);
      const shape = `${chart.unit} ${chart.series.length}`;
      if (shape === this.#shape) return this.#plot.setData(data);
      this.#shape = shape;
      this.#plot?.destroy();
      this.shadowRoot.append(this.#tip);
      this.#plot = new uPlot(this.#options(), data, (plot, ready) => {
        this.shadowRoot.prepend(plot.root);
        ready();
      });
    }

    #options() {
      const { unit, series } = this.#chart;
      const axis = { font: FONT, stroke: () => this.#color("--muted"), ticks: { show: false } };
      const line = (_, index) => {
        const stroke = () => this.#color(`--series-${index}`);
        // A sample between two gaps has no line, so it needs a dot.
        const filter = () => {
          const [times, values] = this.#lines[index];
          const alone = times.filter((_, at) => values[at] !== null && (values[at - 1] ?? values[at + 1] ?? null) === null);
          return alone.length ? alone.map((time) => this.#plot.data[0].indexOf(time)) : null;
        };
        const fill = series.length === 1 ? () => stroke().replace("rgb(", "rgba(").replace(")", ", 0.08)") : undefined;
        return { stroke, fill, width: 1.6, points: { show: false, filter, size: 5, fill: stroke } };
      };
      return {
        ...this.#size(),
        padding: [16, 16, 0, 0],
        legend: { show: false },
        cursor: { y: false, drag: { x: false, y: false }, points: { size: 6 } },
        tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), "Etc/UTC"),
        scales: {
          x: { range: () => [this.#chart.start, this.#chart.end] },
          y: { range: (_, min, max) => [0, Math.max(max * 1.1 || 1, unit === "count" ? 4 : 0)] },
        },
        axes: [
          { ...axis, size: 24, space: 70, grid: { show: false }, incrs: [60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200],
            values: (_, ticks) => ticks.map((tick) => clock(tick, 16)) },
          { ...axis, size: unit === "bytes" ? 66 : 52, space: 32, incrs: { seconds: SECONDS, count: COUNTS }[unit],
            grid: { width: 1, stroke: () => this.#color("--line") }, values: (_, ticks) => ticks.map(UNITS[unit][0]) },
        ].map(({ incrs, ...options }) => (incrs ? { ...options, incrs } : options)),
        series: [{}, ...series.map(line)],
        hooks: { draw: [(plot) => this.#drawMarkers(plot)], setCursor: [(plot) => this.#showTip(plot)] },
      };
    }

    #drawMarkers(plot) {
      const { ctx: context, bbox } = plot;
      context.save();
      context.font = `${10 * devicePixelRatio}px system-ui, sans-serif`;
      [context.textAlign, context.textBaseline, context.lineWidth] = ["center", "bottom", devicePixelRatio];
      context.setLineDash([3 * devicePixelRatio, 3 * devicePixelRatio]);
      const labelled = [];
      for (const [time, kind, , symbol] of this.#chart.markers) {
        const x = Math.round(plot.valToPos(time, "x", true));
        context.strokeStyle = context.fillStyle = this.#color(markerToken(kind));
        context.beginPath();
        context.moveTo(x, bbox.top);
        context.lineTo(x, bbox.top + bbox.height);
        context.stroke();
        // The most important markers come first, and get the room for their symbols.
        if (labelled.some((other) => Math.abs(other - x) < MARKER_WIDTH_PX * devicePixelRatio)) continue;
        context.fillText(symbol, x, bbox.top - 2);
        labelled.push(x);
      }
      context.restore();
    }

    #showTip(plot) {
      const { left, idx: index } = plot.cursor;
      this.#tip.hidden = left < 0 || index === null;
      if (this.#tip.hidden) return;
      const { unit, series, markers } = this.#chart;
      const isNear = (time) => Math.abs(plot.valToPos(time, "x") - left) <= MARKER_REACH_PX;
      const time = isNear(plot.data[0][index]) ? plot.data[0][index] : plot.posToVal(left, "x");
      const row = (text, token) => {
        const span = Object.assign(document.createElement("span"), { textContent: text });
        span.style.setProperty("--dot", `var(${token})`);
        return span;
      };
      const values = this.#lines.map((line) => valueAt(line, time));
      this.#tip.replaceChildren(
        `${clock(time, 19)} UTC`,
        ...series.map(([label], at) => row(`${label}: ${values[at] === null ? "no data" : UNITS[unit][1](values[at])}`, `--series-${at}`)),
        ...markers.filter(([at]) => isNear(at)).slice(0, 5).map(([at, kind, text]) => row(`${clock(at, 19)} ${text}`, markerToken(kind))),
      );
      const x = left + plot.over.offsetLeft;
      const isLeftHalf = x < this.clientWidth / 2;
      Object.assign(this.#tip.style, { left: isLeftHalf ? `${x + 14}px` : "", right: isLeftHalf ? "" : `${this.clientWidth - x + 14}px` });
    }
  }

  customElements.define("time-chart", TimeChart);
}
