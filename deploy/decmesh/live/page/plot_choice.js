// Chooses the plots to show. A plot is never squeezed: those that do not fit are off until the user turns them on.

import { element } from "./chart.js";

const PLOT_HEIGHT_MIN_PX = 100;
// The button of each plot by its title. The last plots are the first to make room.
const LABELS = new Map([
  ["Segment angles", "Angles"],
  ["Frame loss", "Loss"],
  ["Deadlines missed", "Deadlines"],
  ["Joint torques", "Torques"],
  ["Bus load", "Bus"],
  ["MCU load", "MCU"],
  ["Control errors", "Errors"],
]);
// Any other plot is a signal, which the user has asked for, so it follows the first.
const rank = ({ title }) => (LABELS.has(title) ? [...LABELS.keys()].indexOf(title) : 0.5);

export class PlotChoice {
  constructor(area, onChange) {
    Object.assign(this, { area, onChange, plots: [], automatic: true, fitted: "" });
    this.buttons = Object.assign(document.createElement("span"), { className: "tl-choice", role: "group", ariaLabel: "Plots to show" });
    area.style.setProperty("--plot-height", `${PLOT_HEIGHT_MIN_PX}px`);
  }

  add(title, figure) {
    const plot = { title, figure, button: element(this.buttons, "button", "", LABELS.get(title) ?? title) };
    plot.button.title = `Show or hide: ${title}`;
    plot.button.onclick = () => this.choose(plot, figure.hidden);
    this.plots.push(plot);
    this.show(plot, true);
    return plot;
  }

  choose(plot, shown) {
    this.automatic = false;
    this.show(plot, shown);
    if (shown) this.scrollTo(plot);
    this.onChange();
  }

  show({ figure, button }, shown) {
    figure.hidden = !shown;
    button.setAttribute("aria-pressed", shown);
  }

  // Scrolls to a plot that the user has turned on, if the plots no longer fit.
  scrollTo({ figure }) {
    this.area.scrollTop += figure.getBoundingClientRect().top - this.area.getBoundingClientRect().top;
  }

  // Shows as many plots as fit, until the user has made a choice.
  fit() {
    const { area } = this;
    const layout = `${area.offsetWidth} ${area.offsetHeight} ${this.plots.length}`;
    if (!this.automatic || (layout === this.fitted && area.scrollHeight <= area.clientHeight)) return;
    this.fitted = layout;
    const [first, ...others] = this.plots.toSorted((a, b) => rank(a) - rank(b));
    // A scrollbar would wrap the captions, and could then stay although the plots fit without it.
    area.style.overflowY = "hidden";
    for (const plot of this.plots) this.show(plot, plot === first);
    for (const plot of others) {
      this.show(plot, true);
      if (area.scrollHeight > area.clientHeight) this.show(plot, false);
    }
    area.style.overflowY = "";
  }
}
