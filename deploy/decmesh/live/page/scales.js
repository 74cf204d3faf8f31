// The scales that the robots on a page share, so that equal lengths mean equal values in all of them.

import { TimeAxis } from "./time_axis.js";

const SPAN_MIN_TICKS = 10;

export class Scales {
  constructor(abouts) {
    this.axis = new TimeAxis(SPAN_MIN_TICKS * Math.min(...abouts.map((about) => about.tick_s)));
    this.ranges = new Map();
    this.listeners = [];
    if (abouts[0].ticks === undefined) return; // A running robot extends the axis as it goes.
    this.axis.first = Math.min(...abouts.map((about) => about.start_tick * about.tick_s));
    this.axis.last = Math.max(...abouts.map((about) => (about.start_tick + Math.max(about.ticks, 1)) * about.tick_s));
  }

  // `listener()` is called before the next frame if a common range or the plots' margin has changed.
  listen(listener) {
    this.listeners.push(listener);
  }

  // Stores the range that `owner` needs for a quantity, and returns the range that covers all owners.
  cover(quantity, owner, low, high) {
    if (!this.ranges.has(quantity)) this.ranges.set(quantity, new Map());
    const ranges = this.ranges.get(quantity);
    const union = () => [Math.min(...[...ranges.values()].map((one) => one[0])), Math.max(...[...ranges.values()].map((one) => one[1]))];
    const before = union();
    ranges.set(owner, [low, high]);
    const after = union();
    if (ranges.size > 1 && `${before}` !== `${after}`) this.notify();
    return after;
  }

  notify() {
    this.frame ??= requestAnimationFrame(() => {
      this.frame = null;
      for (const listener of this.listeners) listener();
    });
  }
}
