// Recordings: play, step and jump. All of them are shown at the same time since the release.

import { ask } from "./timeline_data.js";

const USES_ARROWS = "input:not([type=range]), select";
const USES_SPACE = `${USES_ARROWS}, button, summary`;

const $ = (id) => document.getElementById(id);

export class Player {
  constructor(robots, show) {
    this.robots = robots;
    this.show = show; // Shows a tick of the first, and answers when it is drawn.
    this.first = robots[0].about;
    this.tick = this.first.start_tick;
    this.playing = false;
    this.stepped = Promise.resolve();
    this.switches = 0; // Counts starts and pauses. Each one ends the play loop that is waiting.
    this.last = Math.max(...robots.map(({ about }) => Math.round(((about.start_tick + about.ticks) * about.tick_s) / this.first.tick_s)));
    $("at").min = this.first.start_tick;
    $("at").max = this.last;
    $("at").addEventListener("input", (event) => this.go(Number(event.target.value)));
    $("play").addEventListener("click", () => this.play(!this.playing));
    for (const button of document.querySelectorAll("[data-step]")) button.addEventListener("click", () => this.step(button));
    for (const button of document.querySelectorAll("[data-next]")) button.addEventListener("click", () => this.next(button.dataset.next));
    document.addEventListener("keydown", (event) => this.key(event));
  }

  async go(tick) {
    this.tick = Math.min(Math.max(tick, this.first.start_tick), this.last);
    $("at").value = Math.round(this.tick);
    if (this.busy) return; // What is asked for meanwhile is shown next; the newest counts.
    this.busy = true;
    let shown;
    while (shown !== Math.round(this.tick)) {
      shown = Math.round(this.tick);
      await this.show(shown);
    }
    this.busy = false;
  }

  async play(playing) {
    if (this.playing === playing) return;
    this.playing = playing;
    this.switches += 1;
    const { switches } = this;
    $("play").textContent = playing ? "Pause" : "Play";
    if (playing && this.tick >= this.last) this.tick = this.first.start_tick;
    let before = performance.now();
    while (playing) {
      await new Promise((resolve) => { requestAnimationFrame(resolve); });
      if (this.switches !== switches) return;
      const now = performance.now();
      await this.go(this.tick + ((now - before) / 1e3 / this.first.tick_s) * Number($("speed").value));
      before = now;
      if (this.switches === switches && this.tick >= this.last) this.play(false);
    }
  }

  step({ dataset: { step, by } }) {
    this.play(false);
    if (step === "epoch" && this.first.own_timers) {
      this.stepped = this.stepped.then(() => this.stepToOpening(Number(by)));
      return;
    }
    const length = step === "epoch" ? this.first.epoch_ticks : 1;
    // From within an epoch, a step in either direction ends at the nearest start of one.
    const round = by < 0 ? Math.ceil : Math.floor;
    this.go((round(Math.round(this.tick) / length) + Number(by)) * length);
  }

  // Own timers open their epochs at ticks that only the server knows.
  async stepToOpening(by) {
    const tick = Math.round(this.tick);
    const found = await ask("epoch", by < 0 ? { to: tick } : { from: tick + 1 });
    const exists = !found.refused && Math.sign(found.first_tick - tick) === by;
    this.go(exists ? found.first_tick : by * Infinity);
  }

  next(kind) {
    this.play(false);
    const ticks = this.robots.flatMap(({ about }) => about.events
      .filter((event) => kind === "event" || event.kind === kind)
      .map((event) => Math.round((event.tick * about.tick_s) / this.first.tick_s)));
    const later = ticks.filter((tick) => tick > Math.round(this.tick));
    if (later.length) this.go(Math.min(...later));
  }

  key(event) {
    if (event.target.matches(event.key === " " ? USES_SPACE : USES_ARROWS)) return;
    if (event.key === " ") this.play(event.repeat ? this.playing : !this.playing);
    else if (event.key === "ArrowLeft" || event.key === "ArrowRight") {
      this.step({ dataset: { step: event.shiftKey ? "epoch" : "tick", by: event.key === "ArrowLeft" ? -1 : 1 } });
    } else return;
    event.preventDefault();
  }
}
