// Draws the body, its boards and its links. The drawing uses pixels, so text and lines keep their size.

import { BoardMap, beside, needsMap } from "./board_map.js";
import { svgElement, write } from "./chart.js";
import { BOARD_LABELS, LINK_LABELS } from "./states.js";
import { elided } from "./strip.js";

const LAYERS = ["support", "leaders", "segments", "links", "boards", "labels", "marks"];
const MARGIN = { top: 22, right: 34, rightWithMap: 16, bottom: 18 };
const LABEL = { spacing: 15, characterWidth: 6.7, charactersMax: 14 };
// A symbol repeats a board's state for readers who cannot tell the colours apart. They fit a radius of 6.
const SYMBOLS = { starting: "M-2.6,0h.01M0,0h.01M2.6,0h.01", degraded: "M0,-3V.5M0,3v.01", "shut-down": "M-2.6,0H2.6", failed: "M-2,-2L2,2M2,-2L-2,2" };

export function setTitle(element, text) {
  write(element.querySelector("title") ?? svgElement(element, "title"), text);
}

function shortened(name) {
  return name.length > LABEL.charactersMax ? `${name.slice(0, LABEL.charactersMax - 1)}…` : name;
}

/** Move coinciding joints, such as two shoulders, sideways so that each can be clicked. */
function spread(points, distance) {
  const placed = [];
  for (let [x, y] of points) {
    for (const [a, b] of placed.toSorted((p, q) => p[0] - q[0])) {
      if (Math.hypot(x - a, y - b) < distance) x = a + Math.sqrt(distance ** 2 - (y - b) ** 2);
    }
    placed.push([x, y]);
  }
  return placed;
}

/** Return the height of the upright body up to its first branch, whatever its posture. */
function trunkHeightM(view) {
  const distance = ([x, y], [a, b]) => Math.hypot(x - a, y - b);
  const segments = view.segments.filter((_, i) => view.boards[i]?.status !== "socket");
  let heightM = 0;
  for (let line = [0]; line.length === 1; ) {
    const [{ start_m: start, end_m: end }, below] = [segments[line[0]], line[0]];
    heightM += distance(start, end);
    line = segments.flatMap((segment, i) => (i > below && distance(segment.start_m, end) < 1e-6 ? [i] : []));
  }
  return heightM;
}

/** Return a curve whose middle lies `offset` pixels to the right of a straight line. */
function arc(from, to, offset) {
  return `M${from}Q${beside(from, to, 2 * offset)} ${to}`;
}

export function drawKey(parent, hasSockets, twoLegs) {
  const entry = (row, label, tag, attributes) => {
    const item = row.appendChild(document.createElement("span"));
    const icon = svgElement(item, "svg", { viewBox: "-7 -7 14 14", "aria-hidden": true });
    svgElement(icon, tag, attributes);
    item.append(label);
    return icon;
  };
  const [boards, links] = [0, 1].map(() => parent.appendChild(document.createElement("p")));
  for (const [status, label] of Object.entries(BOARD_LABELS)) {
    if (status === "socket" && !hasSockets) continue;
    const icon = entry(boards, label, "circle", { r: 6.2, class: `board ${status}` });
    if (SYMBOLS[status]) svgElement(icon, "path", { d: SYMBOLS[status], class: `symbol ${status}` });
  }
  entry(boards, "enabled", "circle", { r: 5, class: "ring enabled" });
  for (const [status, label] of Object.entries(LINK_LABELS)) entry(links, label, "path", { d: "M-6,0H7", class: `cable ${status}` });
  if (!twoLegs) return;
  entry(boards, "holder", "circle", { r: 4, class: "board running" });
  entry(links, "CoM", "circle", { r: 3, class: "com" });
  entry(links, "CoP", "circle", { r: 3, class: "cop" });
}

export class Drawing {
  constructor(svg, scales) {
    this.svg = svg;
    this.scales = scales;
    this.layers = Object.fromEntries(LAYERS.map((name) => [name, svgElement(svg, "g")]));
    this.shapes = new Map();
    this.heightM = 0; // The upright or greatest height, so that a crouch or collapse does not zoom in.
  }

  /** Create or update a shape. Reusing the element keeps it clickable and focused while it moves. */
  shape(layer, tag, key, attributes) {
    if (!this.shapes.has(key)) this.shapes.set(key, svgElement(this.layers[layer], tag));
    const element = this.shapes.get(key);
    for (const [name, value] of Object.entries(attributes)) {
      if (element.getAttribute(name) !== String(value)) element.setAttribute(name, value);
    }
    return element;
  }

  grip(layer, tag, kind, name, description, attributes) {
    const selected = this.selected === `${kind}:${name}`;
    const element = this.shape(layer, tag, `grip ${kind} ${name}`, {
      ...attributes,
      class: selected ? "grip selected" : "grip",
      role: "button",
      tabindex: 0,
      "aria-label": description,
      "aria-pressed": selected,
      "data-select": `${kind}:${name}`,
      [`data-${kind}`]: name,
    });
    setTitle(element, description);
  }

  draw(view, selected) {
    const ends = view.segments.flatMap((segment) => [segment.start_m, segment.end_m]);
    if (!ends.flat().every(Number.isFinite)) return; // A diverged body keeps its last picture.
    this.selected = selected;
    this.map = needsMap(view) ? new BoardMap(view.boards.map(({ joint }) => joint), this.svg.getBoundingClientRect()) : null;
    this.fit(view, view.foot ? [...ends, view.foot.heel_m, view.foot.toes_m] : ends);
    this.drawSupport(view);
    this.drawSegments(view);
    if (this.map) this.drawMap(view);
    else this.drawOnBody(view);
    const [cx, cy] = this.project(view.com_m);
    this.shape("marks", "circle", "com", { cx, cy, r: 3, class: "com" });
  }

  drawOnBody(view) {
    const joints = spread(view.segments.map((segment) => this.project(segment.start_m)), 2 * this.radius + 5);
    const positions = new Map(view.boards.map((board, i) => [board.joint, joints[i]]));
    this.drawCables(view, positions);
    this.drawBoards(view, positions);
    this.drawLabels(positions);
  }

  /** Draw the boards beside the body. Dots on the body mark the joints, and show which are selected. */
  drawMap(view) {
    const { positions, letters, labelRise, heightMin } = this.map;
    this.svg.classList.add("mapped");
    this.svg.parentElement.style.setProperty("--map-height", `${heightMin}px`);
    for (const [cable, offset] of this.map.route(view.cables)) this.drawCable(cable, positions, offset);
    this.drawBoards(view, positions);
    const selectedEnds = view.cables.find(({ name }) => this.selected === `link:${name}`)?.ends ?? [];
    view.boards.forEach(({ joint }, i) => {
      const [[x, y], [cx, cy], key] = [positions.get(joint), this.project(view.segments[i].start_m), `board:${joint}`];
      const look = this.selected === key || selectedEnds.includes(joint) ? "selected" : "";
      write(this.shape("labels", "text", `label ${joint}`, { x, y: y - labelRise, class: look, "data-select": key }), elided(joint, letters));
      this.shape("marks", "circle", `joint ${joint}`, { cx, cy, r: look ? 4 : 1.3, class: `joint ${look}` });
    });
  }

  /** Choose a scale at which the whole body fits beside the labels, also when it falls. */
  fit(view, points) {
    const { width, height } = this.svg.getBoundingClientRect();
    const [xs, ys] = [0, 1].map((axis) => points.map((point) => point[axis]));
    this.heightM = Math.max(this.heightM || trunkHeightM(view), ...ys, 0.01);
    const [behind, ahead] = this.map ? [0.1, 0.12] : [0.14, 0.2];
    const [left, right] = [Math.min(...xs, -behind * this.heightM), Math.max(...xs, ahead * this.heightM)];
    const bottom = Math.min(...ys, 0);
    this.width = width;
    this.labelWidth = this.map?.width ?? LABEL.characterWidth * Math.max(...view.boards.map((board) => shortened(board.joint).length)) + 6;
    const room = Math.max(width - this.labelWidth - (this.map ? MARGIN.rightWithMap : MARGIN.right), 20);
    this.scale = this.commonScale(Math.min(room / (right - left), (height - MARGIN.top - MARGIN.bottom) / (this.heightM - bottom)));
    this.origin = [this.labelWidth + 10 + room / 2 - (this.scale * (left + right)) / 2, height - MARGIN.bottom + this.scale * bottom];
    this.radius = this.map?.radius ?? Math.min(Math.max((0.24 * this.scale * this.heightM) / view.boards.length, 4), 9);
  }

  /** Return the pixels per metre at which every body on the page fits, given those of this one. */
  commonScale(scale) {
    return this.scales.cover("pixels per metre", this, scale, scale)[0];
  }

  project([x, y]) {
    return [this.origin[0] + this.scale * x, this.origin[1] - this.scale * y];
  }

  drawSupport(view) {
    // A robot without a sole gets a symbol, which tilts with the support.
    const [x, y] = this.project(view.foot?.pivot_m ?? view.segments[0].start_m);
    const transform = `rotate(${view.tilt_deg} ${x} ${y})`;
    const size = this.scale * this.heightM;
    this.shape("support", "line", "ground", { x1: this.map?.width ?? 0, x2: this.width, y1: y + 11, y2: y + 11, class: "ground", transform });
    const [[x1, y1], [x2, y2]] = view.foot
      ? [this.project(view.foot.heel_m), this.project(view.foot.toes_m)]
      : [[x - 0.04 * size, y], [x + 0.12 * size, y]];
    this.shape("support", "line", "foot", { x1, x2, y1: y1 + 7, y2: y2 + 7, class: "foot", transform: view.foot ? "rotate(0)" : transform });
  }

  drawSegments(view) {
    for (const { name, start_m: start, end_m: end } of view.segments) {
      const [[x1, y1], [x2, y2]] = [this.project(start), this.project(end)];
      const hangs = end[1] < start[1]; // It can then lie over the segment that carries it.
      const look = { class: hangs ? "segment hanging" : "segment", "stroke-width": (hangs ? 0.9 : 1.5) * this.radius };
      const attributes = { x1, y1, x2, y2, ...look, "data-segment": name };
      setTitle(this.shape("segments", "line", `segment ${name}`, attributes), name);
    }
  }

  /** Spare links pass behind the body, or in front of it if a board would cover their middle. */
  drawSpareCables(view, positions) {
    for (const [i, cable] of view.cables.filter(({ spare }) => spare).entries()) {
      const [[x, y], [a, b]] = cable.ends.map((joint) => positions.get(joint));
      const offset = (42 + 14 * i) * (b > y ? 1 : -1);
      const [u, v] = beside([x, y], [a, b], offset);
      const covered = [...positions.values()].some(([p, q]) => Math.hypot(p - u, q - v) < 3 * this.radius);
      this.drawCable(cable, positions, covered ? -offset : offset);
    }
  }

  drawCables(view, positions) {
    this.drawSpareCables(view, positions);
    const children = new Map();
    const sides = new Map(); // Sibling branches use opposite sides, and keep them further out.
    const cables = view.cables.filter(({ spare }) => !spare);
    for (const cable of cables) {
      const { ends } = cable;
      const [from, to] = ends.map((joint) => positions.get(joint));
      const siblings = children.get(ends[0]) ?? 0;
      const branches = cables.filter((other) => other.ends[0] === ends[0]).length > 1;
      children.set(ends[0], siblings + 1);
      const side = branches ? (siblings % 2 ? 1 : -1) : (sides.get(ends[0]) ?? 1);
      sides.set(ends[1], side);
      const distance = Math.min(0.12 * Math.hypot(to[0] - from[0], to[1] - from[1]), 18) + 12 + 14 * Math.floor(siblings / 2);
      this.drawCable(cable, positions, distance * side * (to[1] > from[1] ? -1 : 1));
    }
  }

  drawCable({ name, ends, links, spare, unused }, positions, offset) {
    if (unused) return; // A free socket has no cable yet.
    const [from, to] = ends.map((joint) => positions.get(joint));
    const states = links.map((link) => `${link.sender} to ${link.receiver}: ${LINK_LABELS[link.status]}`);
    this.grip("links", "path", "link", name, `${spare ? "Spare link" : "Link"} ${states.join(", ")}`, { d: arc(from, to, offset) });
    for (const link of links) {
      const d = arc(from, to, offset + (link.sender === ends[0] ? 2.5 : -2.5));
      this.shape("links", "path", `cable ${link.sender} ${link.receiver}`, { d, class: `cable ${link.status}` });
    }
  }

  boardRadius(_joint) {
    return this.radius;
  }

  drawBoards(view, positions) {
    for (const { joint, status, enabled } of view.boards) {
      const [[cx, cy], r] = [positions.get(joint), this.boardRadius(joint)];
      this.shape("boards", "circle", `board ${joint}`, { cx, cy, r, class: `board ${status}` });
      const transform = `translate(${cx} ${cy}) scale(${r / 6})`;
      this.shape("boards", "path", `symbol ${joint}`, { d: SYMBOLS[status] ?? "", transform, class: `symbol ${status}` });
      this.shape("boards", "circle", `ring ${joint}`, { cx, cy, r: r + 2, class: enabled ? "ring enabled" : "ring" });
      const description = `Board ${joint}: ${BOARD_LABELS[status]}${enabled ? ", enabled" : ""}`;
      this.grip("boards", "circle", "board", joint, description, { cx, cy, r: r + 4 });
    }
  }

  drawLabels(positions) {
    // Of two boards at one height, the left one keeps the straight leader line.
    const upwards = [...positions].sort(([, a], [, b]) => b[1] - a[1] + 0.2 * (a[0] - b[0]));
    const spacing = Math.min(LABEL.spacing, this.origin[1] / upwards.length);
    let below = Infinity;
    upwards.forEach(([joint, [x, y]], i) => {
      below = Math.max(Math.min(y, below - spacing), (upwards.length - i - 0.5) * spacing);
      const key = `board:${joint}`;
      const attributes = { x: 1, y: below, class: this.selected === key ? "selected" : "", "data-select": key };
      const label = this.shape("labels", "text", `label ${joint}`, attributes);
      label.style.fontSize = `${Math.min(12, spacing)}px`;
      write(label, shortened(joint));
      const start = LABEL.characterWidth * shortened(joint).length + 6;
      this.shape("leaders", "path", `leader ${joint}`, { d: `M${start},${below}H${Math.max(start, x - Math.abs(y - below))}L${x},${y}`, class: "leader" });
    });
  }

  /** Show the arrow of a drag from a point in the drawing; a length of 0 hides it. */
  drawForce([x, y], length) {
    const head = 7 * Math.sign(length);
    this.shape("marks", "path", "force", { d: length ? `M${x},${y}h${length}m${-head},-5l${head},5l${-head},5` : "", class: "force" });
  }
}
