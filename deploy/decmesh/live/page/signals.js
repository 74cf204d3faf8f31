// The named signals of custom code: one plot per name, one line per board. Only plots that are shown load data.
// A point is [tick, value], and holds until the next. Null is a gap, and a text is a value that no axis can show.

import { PLAIN_MAX, colour, dashes, drawGrid, element, figure, legendKey, number, plotArea, search, stroke, surface, write } from "./chart.js";
import { ExactTicks, PENDING } from "./exact_ticks.js";
import { COMPARED } from "./plot_choice.js";
import { ask } from "./timeline_data.js";

const PLOTS_AT_FIRST = 3;
const LIVE_PAUSE_MS = 300;
const MARK_PX = 3;
const POINT_RADIUS_PX = 2;
const [LEGEND_DIGITS, AXIS_DIGITS] = [5, 12]; // Grid lines are at round values, which may differ only in a late digit.

function label(value, digits = LEGEND_DIGITS) {
  const size = Math.abs(value);
  return size && (size < 1e-3 || size >= PLAIN_MAX) ? Number(value.toPrecision(digits)).toExponential().replace(/^-/, "−") : number(value, digits);
}

class SignalChart {
  constructor(timeline, name, index) {
    Object.assign(this, { timeline, name, index, lines: [], values: new Map() }, figure(timeline.charts, name, `Signal ${name}`));
    this.figure.className = "tl-signal";
    this.lag = element(this.caption, "span", "tl-note tl-lag");
    this.note = element(this.caption, "span", "tl-note");
    this.exact = new ExactTicks((range) => this.request(range), () => timeline.redraw());
  }

  request(range) { return ask("signal", { robot: this.timeline.about.index ?? 0, index: this.index, ...range }); }

  // One request at a time. Each ends with a redraw, which asks again if the range or the run has moved.
  async load({ from, to }) {
    const { about, live, data, setup } = this.timeline;
    const range = { from: Math.max(Math.floor(from / about.tick_s), 0), to: Math.ceil(to / about.tick_s) + 1 };
    if (this.loading || (this.summary === data.summary && this.range.from === range.from && this.range.to === range.to)) return;
    Object.assign(this, { loading: true, summary: data.summary, range });
    const reply = await this.request(range);
    this.lines = reply.lines ?? this.lines;
    for (const { board } of this.lines) {
      if (!this.values.has(board)) this.values.set(board, legendKey(this.caption, setup.joints[board], board));
    }
    const marked = this.lines.some(({ points }) => points.some(([, value]) => typeof value === "string"));
    const discarded = reply.kept_from && `values before ${number(reply.kept_from * about.tick_s)} s are only in the recording`;
    write(this.note, [reply.refused, marked && "×: non-finite or off the scale", discarded].filter(Boolean).join("; "));
    if (live) {
      this.timeline.redraw();
      await new Promise((resolve) => setTimeout(resolve, LIVE_PAUSE_MS));
    }
    this.loading = false;
    this.timeline.redraw();
  }

  limits(scales) {
    let [low, high] = [Infinity, -Infinity];
    for (const { points } of this.figure.hidden ? [] : this.lines) {
      for (const [, value] of points) if (typeof value === "number") [low, high] = [Math.min(low, value), Math.max(high, value)];
    }
    [low, high] = scales.cover(`signal ${this.name}`, this, low, high);
    if (low > high) return [0, 1];
    const margin = Math.max((high - low || Math.abs(high) || 1) * 0.05, Math.abs(high) * 1e-9, 1e-300);
    return [low - margin, high + 2 * margin];
  }

  draw(scene) {
    const [low, high] = this.limits(scene.scales);
    if (this.figure.hidden) return;
    this.load(scene.axis);
    const [area, tickS] = [surface(this.canvas), this.timeline.about.tick_s];
    const y = drawGrid(area, low, high, (value) => label(value, AXIS_DIGITS));
    plotArea(area, scene, () => {
      const x = (tick) => scene.axis.x(tick * tickS, area.width);
      for (const line of this.lines) {
        drawSteps(area.pen, line, x, y);
        drawIsolated(area.pen, line, x, y);
      }
    });
    this.showValues(scene);
  }

  // The spool of a running robot lags behind its clock, so its newest values are shown with their own time.
  // Decimation keeps the last value of a line, after which one more point ends it.
  showValues({ newest, tick: cursorTick }) {
    const { about, data } = this.timeline;
    const tick = newest ? (this.lines[0]?.points.at(-1)[0] ?? 0) - 1 : cursorTick;
    const block = newest ? this : this.exact.at(tick, data.summary.end_tick);
    write(this.lag, tick >= 0 && tick !== cursorTick ? `at ${number(tick * about.tick_s, 9)} s` : "");
    for (const [board, node] of this.values) {
      const points = block?.lines?.find((line) => line.board === board)?.points ?? [];
      const value = block === PENDING ? "…" : points[search(points, tick + 1, (point) => point[0]) - 1]?.[1];
      write(node, typeof value === "string" ? value : label(value));
    }
  }
}

function drawSteps(pen, { board, points }, x, y) {
  const path = new Path2D();
  Object.assign(pen, { strokeStyle: colour(board), lineWidth: 1.4, lineJoin: "bevel" });
  pen.setLineDash([]);
  let free = -Infinity;
  for (let i = 0; i + 1 < points.length; i += 1) {
    const [value, left, right] = [points[i][1], x(points[i][0]), x(points[i + 1][0])];
    if (typeof value === "number") {
      path[typeof points[i - 1]?.[1] === "number" ? "lineTo" : "moveTo"](left, y(value));
      path.lineTo(right, y(value));
    } else if (value !== null && left >= free) {
      for (const side of [-MARK_PX, MARK_PX]) stroke(pen, colour(board), left - side, 1, left + side, 1 + 2 * MARK_PX);
      free = left + 3 * MARK_PX;
    }
  }
  pen.setLineDash(dashes(board));
  pen.stroke(path);
}

// Single values, and lines too short to see, get dots.
function drawIsolated(pen, { board, points }, x, y) {
  pen.fillStyle = colour(board);
  let first = 0;
  for (const [i, [end, ending]] of points.entries()) {
    if (typeof ending === "number") continue;
    const [start] = points[first];
    if (end - start === 1 || x(end) - x(start) <= 2 * POINT_RADIUS_PX) {
      for (const [tick, value] of points.slice(first, i)) {
        pen.beginPath();
        pen.arc(x(tick), y(value), POINT_RADIUS_PX, 0, 2 * Math.PI);
        pen.fill();
      }
    }
    first = i + 1;
  }
}

// The first names get a plot at once, and a menu offers the others.
export class SignalPlots {
  constructor(timeline) {
    Object.assign(this, { timeline, charts: [], count: 0 });
  }

  add(name, index) {
    const { timeline } = this;
    const chart = new SignalChart(timeline, name, index);
    timeline.axis.attach(chart.canvas, (seconds) => timeline.seek(seconds));
    this.charts.push(chart);
    return timeline.choice.add(name, chart.figure);
  }

  createMenu() {
    const { choice } = this.timeline;
    const menu = Object.assign(element(choice.buttons, "select"), { ariaLabel: "Add the plot of a signal" });
    menu.add(new Option());
    menu.onchange = () => choice.choose(menu.selectedOptions[0].text, true);
    return menu;
  }

  offer(names) {
    for (; this.count < names.length; this.count += 1) {
      if (this.count < PLOTS_AT_FIRST || COMPARED.includes(names[this.count])) this.add(names[this.count], this.count);
      else {
        this.menu ??= this.createMenu();
        const option = this.menu.appendChild(new Option(names[this.count], this.count));
        this.timeline.choice.offer(option.text, () => {
          option.remove();
          return this.add(option.text, Number(option.value));
        });
      }
    }
    if (!this.menu) return;
    this.menu.hidden = this.menu.length === 1;
    write(this.menu.options[0], `More signals (${this.menu.length - 1})`);
  }
}
