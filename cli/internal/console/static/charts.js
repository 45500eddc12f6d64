// Draws each [data-chart] with uPlot, from the JSON that the surrounding [data-charts] names.
"use strict";

(() => {
  const every = 2000;
  const dashes = [[], [6, 3], [2, 3], [8, 3, 2, 3]]; // lines differ by more than their colour
  const colour = name => () => getComputedStyle(document.documentElement).getPropertyValue(name);
  const compact = new Intl.NumberFormat("en", {notation: "compact", maximumSignificantDigits: 4});
  const exact = v => v.toLocaleString("en", v >= 100 ? {maximumFractionDigits: 0} : {maximumSignificantDigits: 3});
  const time = seconds => new Date(seconds * 1000).toISOString();
  const plots = new Map(); // by element

  // marks draws a line where the primary changed.
  function marks(u) {
    const {ctx, bbox} = u;
    ctx.save();
    ctx.strokeStyle = ctx.fillStyle = colour("--muted")();
    ctx.lineWidth = devicePixelRatio;
    ctx.setLineDash([3, 3]);
    ctx.font = `${11 * devicePixelRatio}px ${colour("--sans")()}`;
    ctx.textAlign = "right";
    ctx.textBaseline = "top";
    let labelled = -Infinity;
    for (const at of u.marks ?? []) {
      const x = u.valToPos(at, "x", true);
      if (x < bbox.left) continue;
      ctx.beginPath();
      ctx.moveTo(x, bbox.top);
      ctx.lineTo(x, bbox.top + bbox.height);
      ctx.stroke();
      if (x - labelled > 48 * devicePixelRatio) ctx.fillText("switch", (labelled = x) - 4 * devicePixelRatio, 0);
    }
    ctx.restore();
  }

  // alone lists the values between two gaps, which no line would show.
  const alone = values => values.flatMap((v, i) => v != null && values[i - 1] == null && values[i + 1] == null ? [i] : []);

  function create(element, chart) {
    const unit = {"s": " s", "%": "%"}[chart.unit] ?? "";
    const axis = {stroke: colour("--muted"), font: `11px ${colour("--sans")()}`, ticks: {show: false}, grid: {stroke: colour("--line"), width: 1}};
    const item = chart.id === "item";
    return new uPlot({
      width: element.clientWidth, height: Number(getComputedStyle(element).getPropertyValue("--height")), padding: [14, 24, 0, 0],
      tzDate: seconds => uPlot.tzDate(new Date(seconds * 1000), "Etc/UTC"),
      cursor: {y: false, drag: {x: false}},
      scales: {y: {range: (u, min, max) => {
        const [low, high] = uPlot.rangeNum(Math.min(min ?? 0, 0), item && max > 0 ? max : Math.max(max ?? 1, 1), 0.1, true);
        return [low - (high - low) / 25, high]; // a line at zero stays whole
      }}},
      axes: [
        {...axis, grid: {show: false}, size: 24, space: 80, values: (u, ticks, _, __, step) =>
          ticks.map(t => step >= 86400 || t % 86400 === 0 ? time(t).slice(5, 10) : time(t).slice(11, step < 60 ? 19 : 16))},
        {...axis, size: 48, values: (u, ticks) => ticks.map(v => ["held", "connections"].includes(chart.id) && v % 1 ? null : compact.format(v) + unit)},
      ],
      series: [
        {value: (u, t) => t == null ? "" : time(t).slice(5, 19).replace("T", " ") + " UTC"},
        ...chart.series.map((s, i) => ({
          label: s.label ?? s.name, stroke: colour(`--series-${i % 4 + 1}`), width: 1.6, dash: dashes[i % 4].map(d => d * devicePixelRatio),
          points: {show: u => item && u.data[0].length < 30, size: 4, filter: (u, series, shown) => shown ? null : alone(u.data[series])},
          // Without the pointer, the legend has the newest value of the last steps.
          value: (u, v, series, at) => {
            if (at == null) v = u.data[series].slice(item ? -6 : -3).findLast(n => n != null);
            return v == null ? "–" : exact(v) + unit;
          },
        })),
      ],
      legend: {markers: {stroke: (u, i) => `var(--series-${(i + 3) % 4 + 1})`, dash: (u, i) => ["solid", "dashed", "dotted", "dashed"][(i + 3) % 4]}},
      hooks: {draw: [marks]},
    }, [], element);
  }

  function draw(element, chart) {
    const names = chart.series.map(s => s.label ?? s.name).join();
    let u = plots.get(element);
    if (u?.names !== names) {
      u?.destroy();
      plots.set(element, u = Object.assign(create(element, chart), {names}));
    }
    u.marks = chart.marks;
    u.setData([chart.times, ...chart.series.map(s => s.values)]);
  }

  async function refresh() {
    const holder = document.querySelector("[data-charts]");
    for (const [element, u] of plots) {
      if (!element.isConnected) {
        u.destroy();
        plots.delete(element);
      }
    }
    if (holder && !document.hidden) {
      // The page itself says when the console does not answer.
      const answer = await fetch(holder.dataset.charts, {signal: AbortSignal.timeout(10000)}).then(r => r.json()).catch(() => null);
      for (const chart of answer?.data?.charts ?? []) draw(holder.querySelector(`[data-chart="${chart.id}"]`), chart);
      const note = document.querySelector("[data-charts-partial]"), why = answer?.data?.partial ?? answer?.error?.message;
      if (note) note.textContent = why ? `Values may be missing: ${why}` : "";
    }
  }

  new ResizeObserver(() => plots.forEach((u, element) => u.setSize({width: element.clientWidth, height: u.height}))).observe(document.body);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => plots.forEach(u => u.redraw(false)));
  (function loop() { refresh().finally(() => setTimeout(loop, every)); })();
})();
