// Draws a body with two legs from the side and from the front, and its feet from above.
// The front view carries the boards and links. In it and from above, the robot's left is on the right.

import { Drawing, setTitle } from "./body.js";
import { write } from "./chart.js";
import { fixed } from "./states.js";

const [TOP, BOTTOM, ROW, FEET_WIDTH, SIDE_SHARE] = [26, 24, 14, 128, 0.33];
const [SIDE_MARGIN, FRONT_MARGIN] = [4, 46];
const NAME = { letterWidth: 6.4, height: 13 };
const PITCH = /^(left|right)_(ankle|knee|hip)$/;
const FOOT_ROWS = [
  ["load", (foot) => fixed(foot.force_n, 0, " N")],
  ["tilt", (foot) => fixed(foot.tilt_deg, 1, "°")],
  ["roll", (foot) => fixed(foot.roll_deg, 1, "°")],
  ["shift", (foot) => fixed(foot.shift_mm, 0, " mm")],
];

const sideOf = (name) => name.split("_")[0];
const range = (values) => [Math.min(...values), Math.max(...values)];
const polygon = (points) => points.map((point) => point.join()).join(" ");
const overlap = (a, b) => Math.abs(a.x - b.x) < (a.width + b.width) / 2 && Math.abs(a.y - b.y) < (a.height + b.height) / 2;

export class BipedDrawing extends Drawing {
  draw(view, selected) {
    const { biped } = view;
    const corners = biped.feet.flatMap((foot) => foot.corners_m);
    const points = [...biped.segments.flatMap((segment) => [segment.start_m, segment.end_m]), ...corners];
    if (!points.flat().every(Number.isFinite)) return; // A diverged body keeps its last picture.
    this.selected = selected;
    this.fit(biped, points);
    for (const panel of [this.side, this.front]) this.drawBody(panel, biped);
    const positions = this.boardPositions(view);
    this.drawCables(view, positions);
    this.drawBoards(view, positions);
    this.drawNames(positions);
    this.drawFeet(biped, corners);
  }

  /** Divide the width into three panels. Side and front have one scale, at which a fallen body fits. */
  fit({ height_m: heightM }, points) {
    const { width, height } = this.svg.getBoundingClientRect();
    const room = Math.max(width - FEET_WIDTH, 60);
    const ranges = [0, 1].map((axis) => range([...points.map((point) => point[axis]), -0.1 * heightM, 0.1 * heightM]));
    // A body that leans or crouches takes the width that the front view can spare.
    const [depth, breadth] = ranges.map(([low, high]) => high - low);
    const side = Math.max(room * SIDE_SHARE, 2 * SIDE_MARGIN + ((room - 2 * (SIDE_MARGIN + FRONT_MARGIN)) * depth) / (depth + breadth));
    const panels = [["side", 0, side, SIDE_MARGIN], ["front", side, room - side, FRONT_MARGIN]];
    const scales = panels.map(([, , size, margin], axis) => Math.max(size - 2 * margin, 20) / (ranges[axis][1] - ranges[axis][0]));
    const scale = this.commonScale(Math.min(...scales, (height - TOP - BOTTOM) / Math.max(heightM, ...points.map((point) => point[2]))));
    panels.forEach(([name, left, size], axis) => {
      const origin = left + size / 2 - (scale * (ranges[axis][0] + ranges[axis][1])) / 2;
      this[name] = { name, left, size, project: (point) => [origin + scale * point[axis], height - BOTTOM - scale * point[2]] };
    });
    Object.assign(this, { width, height, radius: Math.min(Math.max(0.028 * scale * heightM, 4), 8) });
  }

  caption(key, x, y, text, anchor = "middle") {
    write(this.shape("labels", "text", `caption ${key}`, { x, y, class: `caption ${anchor}` }), text);
  }

  drawBody({ name: panel, left, size, project }, biped) {
    const ground = this.height - BOTTOM + 2;
    this.caption(panel, left + size / 2, 7, panel === "side" ? "Side" : "Front");
    this.shape("support", "line", `ground ${panel}`, { x1: left + 2, x2: left + size - 6, y1: ground, y2: ground, class: "ground" });
    for (const { side, corners_m: corners } of biped.feet) {
      this.shape("support", "polygon", `sole ${panel} ${side}`, { points: polygon(corners.map(project)), class: `sole ${side}` });
    }
    for (const [i, { name, start_m: start, end_m: end }] of biped.segments.entries()) {
      const [[x1, y1], [x2, y2]] = [project(start), project(end)];
      // From the side the right leg is nearer; it is narrower, so that the left one stays visible.
      const share = panel === "side" && sideOf(name) === "right" ? 0.7 : 1.5;
      const look = { class: `segment ${sideOf(name)}`, "stroke-width": share * this.radius };
      const pushed = name.endsWith("foot") ? {} : { "data-segment": name, "data-direction": panel === "side" ? 0 : 90 };
      setTitle(this.shape("segments", "line", `segment ${panel} ${i}`, { x1, y1, x2, y2, ...look, ...pushed }), name);
    }
    const [cx, cy] = project(biped.com_m);
    this.shape("marks", "circle", `com ${panel}`, { cx, cy, r: 3, class: "com" });
    if (panel === "side") return;
    for (const [side, share] of [["right", 0.14], ["left", 0.86]]) this.caption(side, left + share * size, TOP, side);
  }

  /** Place each board on its hinge, and move it outwards until it covers no other. */
  boardPositions({ boards, biped }) {
    const [positions, gap] = [new Map(), 2 * this.radius + 5];
    for (const { joint } of boards) {
      let [x, y] = this.front.project(biped.hinges_m[joint]);
      const covers = ([a, b]) => Math.hypot(x - a, y - b) < gap;
      while ([...positions.values()].some(covers)) x += sideOf(joint) === "left" ? 1 : -1;
      positions.set(joint, [x, y]);
    }
    return positions;
  }

  boardRadius(joint) {
    return PITCH.test(joint) ? this.radius : 0.7 * this.radius;
  }

  /** Name each board at the nearest free place. The captions give its side, and a holder is beside its joint's pitch board. */
  drawNames(positions) {
    const discs = new Map([...positions].map(([joint, [x, y]]) => {
      const size = 2 * this.boardRadius(joint) + 4;
      return [joint, { x, y, width: size, height: size }];
    }));
    const taken = [...discs.values()];
    const { left, size } = this.front;
    const isFree = (box) => Math.abs(box.x - left - size / 2) < (size - box.width) / 2 + SIDE_MARGIN && box.y < this.height - box.height / 2 && !taken.some((other) => overlap(box, other));
    for (const [joint, disc] of discs) {
      const text = joint.split("_").at(-1);
      const [width, { height }] = [NAME.letterWidth * text.length, NAME];
      const [out, up] = [(sideOf(joint) === "left" ? 1 : -1) * ((disc.width + width) / 2 + 1), this.radius + height / 2 + 3];
      const offsets = [[out, 0], [0, -up], [0, up], [out / 2, -up], [out / 2, up], [0, -up - height - 1], [0, up + height + 1]];
      const places = offsets.map(([dx, dy]) => ({ x: disc.x + dx, y: disc.y + dy, width, height }));
      const place = places.find(isFree); // A fallen body may leave none.
      if (place) taken.push(place);
      const { x, y } = place ?? disc;
      const key = `board:${joint}`;
      const look = this.selected === key ? "board-name selected" : "board-name";
      write(this.shape("labels", "text", `label ${joint}`, { x, y, class: look, "data-select": key }), place ? text : "");
    }
  }

  /** The links of a leg bend outwards, a spare one furthest. The one between the ankles bends below the floor. */
  cableOffset({ ends, spare }) {
    if (sideOf(ends[0]) !== sideOf(ends[1])) return -22;
    return (spare ? 46 : 16) * (sideOf(ends[0]) === "left" ? 1 : -1);
  }

  drawCables(view, positions) {
    for (const cable of view.cables) this.drawCable(cable, positions, this.cableOffset(cable));
  }

  drawFeet({ feet, com_m: com }, corners) {
    const left = this.width - FEET_WIDTH;
    const [[back, ahead], [rightmost, leftmost]] = [0, 1].map((axis) => range(corners.map((point) => point[axis])));
    const room = Math.max(this.height - TOP - (FOOT_ROWS.length + 1) * ROW - 6, 20);
    const fitting = Math.min((FEET_WIDTH - 40) / (leftmost - rightmost), room / (ahead - back));
    const [scale] = this.scales.cover("pixels per metre of sole", this, fitting, fitting);
    const project = ([x, y]) => [left + 80 + scale * (y - (leftmost + rightmost) / 2), TOP - 4 + scale * (x - back)];
    const below = TOP + scale * (ahead - back) + 8;
    this.caption("feet", left + FEET_WIDTH / 2, 7, "Soles, toes down");
    for (const [row, [label]] of FOOT_ROWS.entries()) this.caption(label, left, below + (row + 1) * ROW, label, "start");
    for (const foot of feet) {
      const { side, cop_m: cop } = foot;
      const x = left + (side === "left" ? FEET_WIDTH - 2 : 77);
      const look = { points: polygon(foot.corners_m.map(project)), class: `sole above ${side}${cop ? "" : " lifted"}` };
      setTitle(this.shape("support", "polygon", `sole ${side}`, look), `${side} sole`);
      const [cx, cy] = project(cop ?? foot.corners_m[0]);
      setTitle(this.shape("marks", "circle", `cop ${side}`, { cx, cy, r: cop ? 3 : 0, class: "cop" }), "centre of pressure");
      this.caption(`${side} foot`, x, below, side, "end");
      for (const [row, [label, text]] of FOOT_ROWS.entries()) this.caption(`${side} ${label}`, x, below + (row + 1) * ROW, text(foot), "end");
    }
    const [cx, cy] = project(com);
    const inside = cx > left && cx < this.width && cy > TOP - 10 && cy < below;
    this.shape("marks", "circle", "com above", { cx, cy, r: inside ? 3 : 0, class: "com" });
  }
}
