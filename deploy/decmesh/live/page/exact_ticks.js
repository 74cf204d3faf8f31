// The data behind the values in the legends. Curves are decimated, so these values come from blocks that have every tick.

// The server neither decimates nor averages a range of this length.
const BLOCK_TICKS = 100;
const BLOCKS_AHEAD = 2; // So that a playing recording finds its next values loaded.
const BLOCKS_KEPT = 32;

/** Stands for data that has not arrived. No older data may be shown in its place. */
export const PENDING = Symbol("pending");

export class ExactTicks {
  // `request({ from, to })` asks the server for a range, and `changed` is called when it has replied.
  constructor(request, changed) {
    Object.assign(this, { request, changed, blocks: new Map() });
  }

  // Returns the reply that contains a tick, `PENDING`, or null if there is none. The data ends before `endTick`.
  at(tick, endTick) {
    if (tick < 0 || tick >= endTick) return null;
    const first = tick - (tick % BLOCK_TICKS);
    const starts = Array.from({ length: 1 + BLOCKS_AHEAD }, (_, i) => first + i * BLOCK_TICKS).filter((from) => from < endTick);
    // The last block of a running robot grows, so a block is known by its end.
    const ranges = starts.map((from) => ({ from, to: Math.min(from + BLOCK_TICKS, endTick) }));
    const missing = ranges.find(({ to }) => !this.blocks.has(to));
    if (tick !== this.failedTick) this.failedTick = null; // A failed request is repeated only after the cursor has moved.
    if (missing && !this.loading && this.failedTick === null) this.load(missing, tick);
    return this.blocks.get(ranges[0].to) ?? (this.failedTick === null ? PENDING : null);
  }

  async load(range, tick) {
    this.loading = true;
    const reply = await this.request(range);
    this.loading = false;
    if (reply.refused) this.failedTick = tick;
    else this.blocks.set(range.to, reply);
    if (this.blocks.size > BLOCKS_KEPT) this.blocks.delete(this.blocks.keys().next().value);
    this.changed();
  }
}
