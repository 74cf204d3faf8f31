// The body as a drawing: links, a board at each joint, a line for each directed link.
// All of it is drawn from positions in space, so it does not matter how the links hang together.

const SVG = "http://www.w3.org/2000/svg";
const LOOKS = { running: "running", syncing: "syncing", enrolling: "syncing", boot: "syncing", holding: "impaired",
  extrapolating: "impaired", reckoning: "impaired", safe: "fault", fault: "fault", absent: "absent" };
const LABELS = { syncing: "starting (syncing)", enrolling: "starting (enrolling)", boot: "starting (boot)", holding: "degraded (holding)",
  extrapolating: "degraded (extrapolating)", reckoning: "degraded (reckoning)", safe: "shut down (safe)", fault: "failed", absent: "no board" };

export const stateLabel = (board) => LABELS[board.state] ?? board.state;
export const lookOf = (board) => LOOKS[board.state] ?? "fault";

const at = ([x, y]) => [x, -y]; // In SVG, y points down.

function piece(parent, kind, key, attributes) {
  // The same element each time, so that it can be clicked while the body moves.
  let found = parent.querySelector(`[data-key="${CSS.escape(key)}"]`);
  if (!found) {
    found = document.createElementNS(SVG, kind);
    found.dataset.key = key;
    parent.append(found);
  }
  for (const [name, value] of Object.entries(attributes)) {
    if (found.getAttribute(name) !== String(value)) found.setAttribute(name, value);
  }
  return found;
}

function titled(element, words) {
  let title = element.querySelector("title");
  if (!title) {
    title = document.createElementNS(SVG, "title");
    element.append(title);
  }
  if (title.textContent !== words) title.textContent = words;
}

function lengthOf(robot) {
  return robot.segments.reduce((sum, { start_m: [x, y], end_m: [a, b] }) => sum + Math.hypot(a - x, b - y), 0) || 1;
}

function bow(from, to, bulge) {
  // From one joint to the next beside the limb: there on one side of the cable, back on the other.
  const [dx, dy] = [to[0] - from[0], to[1] - from[1]];
  return [(from[0] + to[0]) / 2 - dy * bulge, (from[1] + to[1]) / 2 + dx * bulge];
}

function drawLinks(svg, robot, size, places) {
  for (const link of robot.links) {
    const [from, to] = [places[link.sender], places[link.receiver]];
    const up = robot.boards.findIndex((b) => b.joint === link.sender) < robot.boards.findIndex((b) => b.joint === link.receiver);
    const middle = bow(from, to, up ? 0.62 : -0.42);
    const path = `M${from}Q${middle} ${to}`;
    const key = `${link.sender}>${link.receiver}`;
    const words = `${link.sender} to ${link.receiver}: ${link.faults || "no faults"}`;
    const flow = link.look === "cut" ? 0 : -((robot.time_s * 0.1) % 11); // It flows with the robot's time.
    piece(svg, "path", key, { d: path, class: `cable ${link.look}`, "stroke-width": 0.008 * size, "stroke-dashoffset": flow.toFixed(4) });
    const grip = piece(svg, "path", `grip ${key}`, { d: path, class: "grip", "stroke-width": 0.05 * size, role: "button",
      tabindex: 0, "aria-label": words, "data-link": `${link.sender}-${link.receiver}`, "data-cut": link.look === "cut" });
    titled(grip, `${words}. Click to ${link.look === "cut" ? "heal" : "cut"} the link.`);
  }
}

function drawBoards(svg, robot, size, places) {
  robot.boards.forEach((board) => {
    const [x, y] = places[board.joint];
    const words = `${board.joint}: ${stateLabel(board)}${board.enabled ? ", enabled" : ""}`;
    piece(svg, "circle", `ring ${board.joint}`, { cx: x, cy: y, r: 0.038 * size, class: board.enabled ? "ring on" : "ring" });
    const sphere = piece(svg, "circle", `board ${board.joint}`, { cx: x, cy: y, r: 0.024 * size, class: `board ${lookOf(board)}`,
      role: "button", tabindex: 0, "aria-label": words, "data-board": board.joint, "data-absent": board.state === "absent" });
    titled(sphere, `${words}. Click to ${board.state === "absent" ? "plug a board in" : "unplug it"}.`);
    const label = piece(svg, "text", `name ${board.joint}`, { x: x - 0.055 * size, y: y + 0.012 * size, "font-size": 0.036 * size });
    if (label.textContent !== board.joint) label.textContent = board.joint;
  });
}

function drawFoot(svg, robot, size) {
  // A free foot has its own pose; a fixed one is a symbol that tilts with the support.
  const pivot = at(robot.foot?.pivot_m ?? robot.segments[0].start_m);
  const lean = `rotate(${robot.tilt_deg} ${pivot})`;
  piece(svg, "line", "ground", { x1: -0.75 * size, x2: 0.75 * size, y1: 0.03 * size, y2: 0.03 * size, class: "ground",
    "stroke-width": 0.004 * size, transform: lean });
  const [[x1, y1], [x2, y2]] = robot.foot ? [at(robot.foot.heel_m), at(robot.foot.toes_m)]
    : [[pivot[0] - 0.04 * size, 0], [pivot[0] + 0.11 * size, 0]];
  piece(svg, "line", "foot", { x1, x2, y1: y1 + 0.015 * size, y2: y2 + 0.015 * size, class: "foot", "stroke-width": 0.02 * size,
    transform: robot.foot ? "rotate(0)" : lean });
}

export function drawBody(svg, robot) {
  const size = Math.max(Number(svg.dataset.size ?? 0), lengthOf(robot)); // It grows with a module.
  svg.dataset.size = size;
  svg.setAttribute("viewBox", `${-0.7 * size} ${-1.06 * size} ${1.4 * size} ${1.12 * size}`);
  drawFoot(svg, robot, size);
  for (const segment of robot.segments) {
    const [[x1, y1], [x2, y2]] = [at(segment.start_m), at(segment.end_m)];
    const limb = piece(svg, "line", `segment ${segment.name}`, { x1, y1, x2, y2, class: "segment", "stroke-width": 0.035 * size,
      "data-segment": segment.name });
    titled(limb, `${segment.name}: drag sideways to push the body`);
  }
  const places = {};
  robot.boards.forEach((board, i) => { places[board.joint] = at(robot.segments[i].start_m); });
  drawLinks(svg, robot, size, places);
  drawBoards(svg, robot, size, places);
  const [x, y] = at(robot.com_m);
  titled(piece(svg, "circle", "com", { cx: x, cy: y, r: 0.012 * size, class: "com", "stroke-width": 0.006 * size }), "centre of mass");
}
