// The time range and the cursor that all charts on the page share, and the gestures that set them.

export const MARGIN = { left: 52, right: 8 };
const LEFT_MARGIN_MAX = 100;
const DRAG_PX = 4;
const ZOOM_STEP = 2;

/** Make room for a label. All plots of the page share the margin, so that their times line up. */
export function widenMargin(pixels) {
  MARGIN.left = Math.min(Math.max(MARGIN.left, Math.ceil(pixels)), LEFT_MARGIN_MAX);
}

export class TimeAxis {
  constructor(spanMin) {
    Object.assign(this, { spanMin, listeners: [], first: 0, last: 1, from: 0, to: 1, cursor: null });
  }

  // `listener(moved)` is called after every change; `moved` is false if only the cursor changed.
  listen(listener) {
    this.listeners.push(listener);
  }

  changed(moved) {
    for (const listener of this.listeners) listener(moved);
  }

  get span() { return this.to - this.from; }

  x(seconds, width) {
    return MARGIN.left + ((seconds - this.from) / this.span) * (width - MARGIN.left - MARGIN.right);
  }

  place(from, span) {
    const length = Math.min(Math.max(span, this.spanMin), this.last - this.first);
    this.from = Math.max(Math.min(from, this.last - length), this.first);
    this.to = this.from + length;
  }

  move(from, span) {
    this.place(from, span);
    this.changed(true);
  }

  zoom(factor, about) {
    const fixed = about >= this.from && about <= this.to ? about : this.from + this.span / 2;
    const span = Math.max(this.span * factor, this.spanMin);
    this.move(fixed - ((fixed - this.from) / this.span) * span, span);
  }

  point(seconds) {
    this.cursor = seconds;
    this.changed(false);
  }

  // Returns whether the key belongs to the axis.
  key(key, about) {
    if (key === "+" || key === "=") this.zoom(1 / ZOOM_STEP, about);
    else if (key === "-") this.zoom(ZOOM_STEP, about);
    else if (key === "PageUp" || key === "PageDown") this.move(this.from + (key === "PageUp" ? -0.5 : 0.5) * this.span, this.span);
    else return false;
    return true;
  }

  // The wheel zooms, a drag pans, and a press without a drag calls `clicked(seconds)`.
  attach(canvas, clicked) {
    const perPixel = () => this.span / (canvas.clientWidth - MARGIN.left - MARGIN.right);
    const at = (event) => Math.min(Math.max(this.from + (event.offsetX - MARGIN.left) * perPixel(), this.from), this.to);
    let press = null;
    canvas.addEventListener("wheel", (event) => {
      event.preventDefault();
      const unit = event.deltaMode ? 30 : 1;
      if (Math.abs(event.deltaX) > Math.abs(event.deltaY)) this.move(this.from + event.deltaX * unit * perPixel(), this.span);
      else this.zoom(ZOOM_STEP ** ((event.deltaY * unit) / 240), at(event));
    }, { passive: false });
    canvas.addEventListener("pointerdown", (event) => {
      if (event.button) return;
      press = { x: event.clientX, from: this.from, seconds: at(event), dragged: false };
      canvas.setPointerCapture(event.pointerId);
    });
    canvas.addEventListener("pointermove", (event) => {
      if (press && Math.abs(event.clientX - press.x) > DRAG_PX) press.dragged = true;
      if (press?.dragged) this.move(press.from - (event.clientX - press.x) * perPixel(), this.span);
      this.point(at(event));
    });
    canvas.addEventListener("pointerup", () => {
      if (press && !press.dragged) clicked(press.seconds);
      press = null;
    });
    canvas.addEventListener("pointercancel", () => { press = null; });
    canvas.addEventListener("pointerleave", () => this.point(null));
  }
}
