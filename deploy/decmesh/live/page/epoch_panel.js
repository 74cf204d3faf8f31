// One election: boards as lines, rounds from left to right, messages as arrows, and the same as text.

import { element, number, svgElement } from "./chart.js";
import { boardColour, elided, plural } from "./strip.js";

const [NAMES, RESULTS, PAD, TOP, ROW, COLUMN_MIN] = [100, 54, 12, 26, 38, 22];
const [MANY_BOARDS, COMPACT_ROW] = [10, 22];
const NAME_LETTERS_MAX = 8;
const ARRIVED = ["on time", "late", "received"];
const BREAK_AT = 0.36; // Not half way, where the two directions cross.

const missed = ({ status }) => ![...ARRIVED, "broadcast", "pending"].includes(status);
const frames = (messages) => messages.reduce((sum, message) => sum + message.frames, 0);

function describe(message, joints) {
  const route = message.receiver === null ? joints[message.sender] : `${joints[message.sender]} → ${joints[message.receiver]}`;
  const status = message.late_ticks ? `${plural(message.late_ticks, "tick")} late` : message.status;
  return `${route} ${status}${message.frames > 1 ? ` (${message.frames} frames)` : ""}`;
}

function outcome(epoch, joints) {
  const enabled = joints.filter((_, board) => epoch.enabled[board]);
  const others = [...new Set(epoch.messages.map(({ status }) => status))]
    .filter((status) => !["on time", "received", "broadcast"].includes(status))
    .map((status) => `, ${frames(epoch.messages.filter((one) => one.status === status))} ${status}`);
  return `${epoch.failed ? "Failed: " : ""}${enabled.join(", ") || "no board"} enabled; ${epoch.agreement}; ${plural(frames(epoch.messages), "message")}${others.join("")}`;
}

// Names and results stay in view; only the rounds between them scroll sideways.
class Diagram {
  constructor(parent, epoch, joints, side) {
    Object.assign(this, { epoch, joints, side });
    this.last = epoch.own_timers ? Math.max(epoch.latch_tick - epoch.first_tick, 1) : epoch.rounds;
    this.votes = new Map(epoch.votes.map((vote) => [`${vote.round} ${vote.board}`, vote]));
    const [row, height] = [element(parent, "div", "tl-diagram"), this.y(0) + 12];
    this.names = svgElement(row, "svg", { width: NAMES, height });
    const rounds = element(row, "div");
    this.results = svgElement(row, "svg", { width: RESULTS, height, class: "tl-results" });
    this.column = Math.max((rounds.clientWidth - 2 * PAD - 1) / this.last, COLUMN_MIN);
    const size = { width: Math.floor(this.x(this.last) + PAD), height };
    this.svg = svgElement(rounds, "svg", { ...size, role: "img", "aria-label": "Messages by round; the list below has the same content" });
    svgElement(this.names, "text", { x: NAMES - 2, y: 10, class: "tl-end" }, epoch.own_timers ? "tick" : "round");
    for (let column = 0; column <= this.last; column += 1) {
      svgElement(this.svg, "text", { x: this.x(column), y: 10, class: "tl-middle" }, column === epoch.vote_round && !epoch.own_timers ? "vote" : `${column}`);
    }
    for (const board of joints.keys()) this.board(board);
    for (const message of epoch.messages) this.message(message);
    for (const vote of epoch.votes) {
      const knot = svgElement(this.svg, "circle", { cx: this.x(vote.column), cy: this.y(vote.board), r: 4.5, fill: boardColour(vote.candidate, side) });
      svgElement(knot, "title", {}, `${joints[vote.board]} after round ${vote.round}: ${joints[vote.candidate]} leads with ${number(vote.error_deg)}°`);
    }
  }

  x(column) { return PAD + column * this.column; }

  y(board) { return TOP + (this.joints.length - 1 - board) * (this.joints.length < MANY_BOARDS ? ROW : COMPACT_ROW); }

  board(board) {
    const { epoch, svg } = this;
    const [y, joint, own] = [this.y(board), this.joints[board], this.votes.get(`0 ${board}`)];
    svgElement(svg, "line", { x1: PAD, x2: this.x(this.last), y1: y, y2: y, class: epoch.absent[board] ? "tl-lane tl-absent" : "tl-lane" });
    svgElement(this.names, "rect", { x: 0, y: y - 4, width: 8, height: 8, fill: boardColour(board, this.side) });
    const name = svgElement(this.names, "text", { x: 12, y: y + 4 }, `${elided(joint, NAME_LETTERS_MAX)}${own ? ` ${number(+own.error_deg?.toFixed(2))}°` : ""}`);
    svgElement(name, "title", {}, joint);
    const missing = epoch.absent[board] ? "no board" : "no vote";
    const result = epoch.enabled[board] ? "enabled" : "disabled";
    svgElement(this.results, "text", { x: 0, y: y + 4, class: epoch.enabled[board] ? "tl-enabled" : "" }, epoch.members[board] ? result : missing);
  }

  message(message) {
    const vote = this.votes.get(`${message.round} ${message.sender}`);
    const group = svgElement(this.svg, "g", { class: `tl-message${missed(message) ? " tl-missed" : ""}`, stroke: boardColour(vote.candidate, this.side) });
    svgElement(group, "title", {}, `Round ${message.round}: ${describe(message, this.joints)}`);
    const [x1, y1] = [this.x(message.column), this.y(message.sender)];
    if (message.receiver === null) {
      svgElement(group, "path", { d: `M${x1 + 6} ${y1 - 6}q5 6 0 12m4 -16q8 10 0 20` });
      return;
    }
    const [dx, dy] = [(1 + message.late_ticks) * this.column, this.y(message.receiver) - y1];
    const inTime = message.column + 1 + message.late_ticks <= this.last;
    const arrives = ARRIVED.includes(message.status) && inTime;
    let share = arrives ? 1 - 6 / Math.hypot(dx, dy) : BREAK_AT;
    if (!inTime) share = (this.x(this.last) - x1) / dx;
    const [x2, y2] = [x1 + share * dx, y1 + share * dy];
    svgElement(group, "line", { x1, y1, x2, y2, "stroke-dasharray": ["late", "pending"].includes(message.status) ? "4 2" : "none" });
    if (arrives) svgElement(group, "path", { d: "M-5 -2.5L0 0L-5 2.5", transform: `translate(${x2} ${y2}) rotate(${(Math.atan2(dy, dx) * 180) / Math.PI})` });
    if (missed(message)) svgElement(group, "path", { d: `M${x2 - 3.5} ${y2 - 3.5}l7 7m0 -7l-7 7`, class: "tl-cross" });
  }
}

export class EpochPanel {
  constructor(root, { step, close }) {
    this.root = root;
    const head = element(this.root, "div", "tl-bar");
    this.title = element(head, "b", "tl-readout");
    for (const [text, label, action] of [["‹", "Select the previous epoch", () => step(-1)], ["›", "Select the next epoch", () => step(1)], ["×", "Close the epoch", close]]) {
      const button = element(head, "button", "", text);
      button.title = label;
      button.setAttribute("aria-label", label);
      button.addEventListener("click", action);
    }
    this.outcome = element(this.root, "p", "tl-outcome");
    this.outcome.setAttribute("role", "status");
    this.body = element(this.root, "div", "tl-rounds");
    new ResizeObserver(() => {
      if (!root.hidden && this.width !== root.clientWidth) this.show(...this.shown);
    }).observe(root.parentElement);
  }

  // `epoch` is the server's reply, which has only `refused` if there was no such election.
  show(epochNumber, epoch, joints, tickS, side) {
    const listOpen = this.body.querySelector("details")?.open ?? false;
    this.root.hidden = false;
    Object.assign(this, { shown: [epochNumber, epoch, joints, tickS, side], width: this.root.clientWidth });
    this.body.replaceChildren();
    this.title.textContent = `Epoch ${epochNumber}${epoch.refused ? "" : ` at ${number(epoch.first_tick * tickS, 9)} s`}${side && `, ${side} leg`}`;
    this.outcome.textContent = epoch.refused ?? outcome(epoch, joints);
    this.outcome.classList.toggle("tl-failed", epoch.failed === true);
    if (!epoch.refused) this.showRounds(epoch, joints, listOpen, side);
  }

  showRounds(epoch, joints, listOpen, side) {
    this.diagram = new Diagram(this.body, epoch, joints, side);
    element(this.body, "p", "tl-note", ["Colour: the leading board. Cross: not delivered. Dashed: late or pending.", ...epoch.notes].join(" "));
    const details = element(this.body, "details");
    details.open = listOpen;
    element(details, "summary", "", "Messages as a list");
    for (let round = 0; round < epoch.rounds; round += 1) {
      const line = element(details, "p");
      element(line, "b", "", `Round ${round}: `);
      const sent = epoch.messages.filter((message) => message.round === round);
      for (const [i, message] of sent.entries()) element(line, "span", missed(message) ? "tl-failed" : "", `${i ? "; " : ""}${describe(message, joints)}`);
      if (!sent.length) line.append("none sent");
    }
  }
}
