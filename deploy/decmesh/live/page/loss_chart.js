// The frame loss of several links: the worst, the mean, and the two directions of the selected link.

import { LineChart, search, swatch } from "./chart.js";
import { PENDING } from "./exact_ticks.js";

const SUMMARIES = ["worst link", "mean of all links"];

/** Return whether the server sends a plot with one line for each of several links. It summarises very many links itself. */
export const isLossByLink = ({ is_link_loss: isLinkLoss, names }) => isLinkLoss && names.length > SUMMARIES.length;

export class LossChart extends LineChart {
  constructor(parent, curves, column) {
    super(parent, { ...curves, names: [...SUMMARIES, ...curves.names] }, 1);
    this.linkColumns = [column, column + curves.names.length];
  }

  // The base class calls this and `choose` before any link is selected.
  style(line) { return line < SUMMARIES.length ? line : SUMMARIES.length + Math.max(this.selected?.indexOf(line) ?? 0, 0); }

  choose() {
    this.drawn = [...SUMMARIES.keys(), ...(this.selected ?? [])];
    for (const [line, { parentElement: key }] of this.values.entries()) {
      key.hidden = !this.drawn.includes(line);
      key.style.setProperty("--swatch", swatch(this.style(line)));
    }
  }

  draw(points, scene) {
    this.selected = scene.selectedLinks.map((link) => SUMMARIES.length + link);
    const at = (seconds) => search(points, seconds, (point) => point[0]);
    const shown = points.slice(Math.max(at(scene.axis.from) - 1, 0), at(scene.axis.to) + 1);
    super.draw(shown.map((point) => this.summarised(point)), scene);
  }

  showValues(point) { super.showValues(point && point !== PENDING ? this.summarised(point) : point); }

  summarised(point) {
    const links = point.slice(...this.linkColumns);
    const known = links.filter((value) => value !== null);
    const summaries = known.length ? [Math.max(...known), known.reduce((sum, value) => sum + value) / known.length] : [null, null];
    return [point[0], ...summaries, ...links];
  }
}
