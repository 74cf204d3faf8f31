// The leaders of a planar robot or a leg over time. A span is [first tick, end tick]. A mark, which is an overlap (`several`) or a
// gap (`none`), also has its cause, whether it is a normal hand-over, and the name of its fault.

import { number } from "./chart.js";
import { continued } from "./samples.js";

export const STRETCH_NAMES = { several: "several leaders", none: "no leader" };
export const HAND_OVER = "normal change of leader";

export const ticksOf = ([first, end]) => end - first;

export function duration(ticks, tickS) {
  const ms = 1000 * ticks * tickS;
  return `${(+ms.toFixed(6)).toLocaleString("en", { maximumFractionDigits: 6 })} ms`;
}

export class LeaderLanes {
  // `joints` are the names of its boards in the robot.
  constructor(joints, tickS) {
    Object.assign(this, { joints, tickS });
  }

  // Marks count from `countedTick`, the first decision. `samples` continue the server's lanes beyond their end.
  update(lanes, countedTick, samples, handOverTicks) {
    this.exactTick = lanes?.end_tick ?? 0;
    this.counted = [countedTick, Math.max((samples.at(-1)?.tick ?? -1) + 1, this.exactTick, countedTick)];
    const extend = (spans, holds) => continued(spans ?? [], this.exactTick, samples, holds);
    for (const name of ["leading", "absent"]) this[name] = this.joints.map((joint, board) => extend(lanes?.[name][board], (sample) => sample[name].includes(joint)));
    const marks = (kind, holds) => extend(lanes?.[kind], (sample) => sample.tick >= countedTick && holds(this.leadersOf(sample).length));
    this.several = marks("several", (count) => count > 1);
    this.none = marks("none", (count) => !count).map((gap) => (this.isExact(gap) ? gap : this.sampledGap(gap, samples, handOverTicks)));
  }

  // Until the server knows a gap, the page only distinguishes a lost leader from a hand-over. During a cut or an outage, it assumes none.
  sampledGap([first, end, cause = "", wasHandOver = true, fault = ""], samples, handOverTicks) {
    const lost = this.joints.find((_, board) => this.absent[board].at(-1)?.[0] === first && this.ledLast(board, first));
    if (lost && !fault) return [first, end, `caused by the loss of ${lost}`, false, `${lost}: no board`];
    if (!wasHandOver) return [first, end, cause, false, fault];
    const faults = samples.findLast(({ tick }) => tick < end)?.faults ?? [];
    const isDisturbed = [...faults.values()].some(([, kind]) => kind !== "link");
    return [first, end, "", !isDisturbed && end - first <= handOverTicks, ""];
  }

  ledLast(board, tick) {
    const lastEnd = (spans) => spans.findLast(([first]) => first < tick)?.[1] ?? -1;
    return lastEnd(this.leading[board]) === Math.max(0, ...this.leading.map(lastEnd));
  }

  leadersOf(sample) { return this.joints.filter((joint) => sample.leading.includes(joint)); }

  isExact([, end]) { return end <= this.exactTick; }

  // Returns the longest mark that is at most `near` ticks from a tick, with its kind.
  markAt(tick, near) {
    const found = Object.keys(STRETCH_NAMES).flatMap((kind) => this[kind].filter(([first, end]) => tick >= first - near && tick < end + near).map((mark) => ({ kind, mark })));
    return found.sort((a, b) => ticksOf(b.mark) - ticksOf(a.mark))[0];
  }

  // Returns the longest mark of a kind: that of the server, unless the samples already show a longer one.
  longest(kind, exact) {
    const sampled = this[kind].filter((mark) => !this.isExact(mark));
    return sampled.reduce((most, mark) => (!most || ticksOf(mark) > ticksOf(most) ? mark : most), exact);
  }

  lengthText(mark) { return `${this.isExact(mark) ? "" : "≈ "}${duration(ticksOf(mark), this.tickS)}`; }

  startText([first]) { return `${number(first * this.tickS, 9)} s`; }

  describe(kind, mark) {
    const [, , cause, isHandOver] = mark;
    const reason = cause || (isHandOver ? HAND_OVER : "");
    return `${STRETCH_NAMES[kind]} for ${this.lengthText(mark)} at ${this.startText(mark)}${reason && `, ${reason}`}`;
  }
}
