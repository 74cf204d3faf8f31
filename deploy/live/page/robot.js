// One robot: its body, a table of its boards, plots over time, and what happened to it.

import { drawBody, lookOf, stateLabel } from "./body.js";
import { plotsOf } from "./plots.js";

const EVENTS_SHOWN = 500;

const degrees = (value) => (value === null ? "–" : `${value.toFixed(2)}°`.replace("-", "−"));
const newton = (value) => (value === null ? "–" : `${value.toFixed(1)} N m`.replace("-", "−"));

function cell(row, i, words, name = "") {
  const found = row.cells[i] ?? row.insertCell();
  if (found.textContent !== words) found.textContent = words;
  if (found.className !== name) found.className = name;
}

export class Robot {
  constructor(parent, about) {
    this.about = about;
    this.points = about.points ?? [];
    this.place = document.getElementById("robot").content.cloneNode(true).firstElementChild;
    this.place.querySelector(".title").textContent = about.name;
    parent.append(this.place);
    this.plots = plotsOf(this.place.querySelector(".plots"), about.curves);
    this.tell(about.events ?? []);
  }

  draw(robot) {
    drawBody(this.place.querySelector("svg"), robot);
    const body = this.place.querySelector("tbody");
    [...robot.boards].reverse().forEach((board, i) => {
      const row = body.rows[i] ?? body.insertRow();
      row.className = board.enabled ? "enabled" : "";
      cell(row, 0, board.joint);
      cell(row, 1, [stateLabel(board), ...(board.enabled ? ["enabled"] : []), ...board.notes].join(", "), lookOf(board));
      const [own, ...rounds] = board.rounds;
      cell(row, 2, own ? degrees(own.error_deg) : "–", "n");
      cell(row, 3, rounds.map((one) => `${one.joint} ${degrees(one.error_deg)}`).join(" → ") || "–");
      cell(row, 4, newton(board.torque_nm), "n");
    });
  }

  plot(fromS, toS, atS) {
    for (const plot of this.plots) plot.draw(this.points, fromS, toS, atS);
  }

  tell(events) {
    // The newest is on top while a robot runs; a recording is read from its beginning.
    const list = this.place.querySelector(".events");
    for (const { tick, words, kind } of events) {
      const line = document.createElement("li");
      line.className = kind;
      line.dataset.tick = tick;
      const time = document.createElement("time");
      time.textContent = `${(tick * this.about.tick_s).toFixed(3)} s`.replace("-", "−");
      line.append(time, ` ${words}`);
      if (this.about.events) list.append(line);
      else list.prepend(line);
    }
    while (!this.about.events && list.children.length > EVENTS_SHOWN) list.lastChild.remove();
  }
}
