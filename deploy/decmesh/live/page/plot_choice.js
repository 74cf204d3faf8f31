// Chooses the plots to show. Several plots are never squeezed: those that do not fit are off until the user turns them on.
// Recordings side by side show the same plots.

import { element } from "./chart.js";

// The button of each plot by its kind. The last plots are the first to make room.
const LABELS = new Map([
  ["angles", "Angles"],
  ["loss", "Loss"],
  ["deadlines", "Deadlines"],
  ["torques", "Torques"],
  ["bus", "Bus"],
  ["mcu", "MCU"],
  ["errors", "Errors"],
]);
/** The torques of a law and of its baseline. They are the subject of their run, so both are shown even if they must scroll. */
export const COMPARED = ["law_nm", "baseline_nm"];
// Any other plot is a signal, which the user has asked for, so it follows the first.
const rank = ({ kind, title }) => (kind ? [...LABELS.keys()].indexOf(kind) : COMPARED.includes(title) ? -1 : 0.5);

let choices = [];
/** Return the choices of all robots on the page. */
function onPage() {
  choices = choices.filter(({ area }) => area.isConnected);
  return choices;
}

export class PlotChoice {
  constructor(area, onChange) {
    Object.assign(this, { area, onChange, plots: [], offers: new Map(), automatic: true, fitted: "" });
    this.buttons = Object.assign(document.createElement("span"), { className: "tl-choice", role: "group", ariaLabel: "Plots to show" });
    choices.push(this);
  }

  add(title, figure, kind) {
    const plot = { kind, title, figure, button: element(this.buttons, "button", "", LABELS.get(kind) ?? title) };
    plot.button.title = `Show or hide: ${title}`;
    plot.button.onclick = () => this.choose(title, figure.hidden);
    this.plots.push(plot);
    this.show(plot, true);
    return plot;
  }

  // `create()` adds and returns the plot, once the user has chosen it for any robot.
  offer(title, create) {
    this.offers.set(title, create);
  }

  find(title) {
    return this.plots.find((plot) => plot.title === title);
  }

  choose(title, shown) {
    for (const choice of onPage()) {
      const plot = choice.find(title) ?? choice.offers.get(title)?.();
      choice.automatic = false;
      if (plot) choice.show(plot, shown);
      if (plot && shown) choice.scrollTo(plot);
      choice.onChange();
    }
  }

  show({ figure, button }, shown) {
    figure.hidden = !shown;
    button.setAttribute("aria-pressed", shown);
  }

  // Scrolls to a plot that the user has turned on, if the plots no longer fit.
  scrollTo({ figure }) {
    this.area.scrollTop += figure.getBoundingClientRect().top - this.area.getBoundingClientRect().top;
  }

  get overflows() {
    return this.area.scrollHeight > this.area.clientHeight;
  }

  get layout() {
    return `${this.area.offsetWidth} ${this.area.offsetHeight} ${this.plots.length}`;
  }

  // Shows as many of the plots that all robots have as fit beside each, until the user has made a choice.
  fit() {
    if (!this.automatic || (this.layout === this.fitted && !this.overflows)) return;
    const all = onPage();
    const state = () => all.flatMap(({ plots }) => plots.map(({ figure }) => figure.hidden)).join();
    const before = state();
    for (const choice of all) {
      choice.fitted = choice.layout;
      // A scrollbar would wrap the captions, and could then stay although the plots fit without it.
      choice.area.style.overflowY = "hidden";
      for (const plot of choice.plots) choice.show(plot, false);
    }
    const showInAll = (title, shown) => {
      for (const choice of all) choice.show(choice.find(title), shown);
    };
    const common = this.plots.filter(({ title }) => all.every((choice) => choice.find(title)));
    for (const [place, { title }] of common.toSorted((a, b) => rank(a) - rank(b)).entries()) {
      showInAll(title, true);
      if (place > 0 && !COMPARED.includes(title) && all.some(({ overflows }) => overflows)) showInAll(title, false);
    }
    for (const { area } of all) area.style.overflowY = "";
    if (state() !== before) for (const choice of all) if (choice !== this) choice.onChange();
  }
}
