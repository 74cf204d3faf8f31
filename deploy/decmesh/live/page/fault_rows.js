// The layout of the fault lane, in pixels. A label touches no bar but its own, so that it cannot be read as the name of another fault.
// A bar has a `fault`, a `left` and a `right`. An entry is one or more `bars` with one label, and occupies its row `from` one pixel `to` another.

const SINGLE_ROWS = 3;
const [BAR_GAP_PX, LABEL_GAP_PX] = [2, 12];

/** Return whether a fault removes a board or a link. Such a fault also shades the plots. */
export const isOutage = ([, , , kind]) => kind === "cut" || kind === "outage";

const collide = (a, b) => a.from < b.to && b.from < a.to;

/** Label bars that end at `right`: inside a single one that has room, else to their right or left, else on top of them. */
function entryOf(bars, right, { first, last, measure }) {
  const [, , name] = bars[0].fault;
  const text = bars.length === 1 ? name : `${bars.length.toLocaleString("en")} more faults`;
  const [left, room] = [bars[0].left, measure(text)];
  const entry = { bars, right, text, room, from: left, to: right + BAR_GAP_PX };
  if (bars.length === 1 && right - left >= room) return { ...entry, place: "inside", labelLeft: left };
  if (right + room <= last) return { ...entry, place: "beside", labelLeft: right, to: right + room + LABEL_GAP_PX };
  if (left - room >= first) return { ...entry, place: "beside", labelLeft: left - room, from: left - room - LABEL_GAP_PX };
  const labelLeft = Math.max(Math.min(left, last - room), first);
  return { ...entry, place: "over", labelLeft, from: labelLeft, to: Math.max(entry.to, labelLeft + room + LABEL_GAP_PX) };
}

/** Return one row for any number of bars. Those that would collide share an entry. */
function sharedRow(bars, lane) {
  const row = [];
  for (const bar of bars.toSorted((a, b) => a.left - b.left)) {
    let entry = entryOf([bar], bar.right, lane);
    while (row.length && row.at(-1).to > entry.from) {
      const { bars: joined, right } = row.pop();
      joined.push(...entry.bars);
      entry = entryOf(joined, Math.max(right, entry.right), lane);
    }
    row.push(entry);
  }
  return row;
}

function firstFit(bars, lane) {
  const [rows, others] = [Array.from({ length: SINGLE_ROWS }, () => []), []];
  for (const bar of bars) {
    const entry = entryOf([bar], bar.right, lane);
    const free = rows.find((row) => !row.some((placed) => collide(placed, entry)));
    if (free) free.push(entry);
    else others.push(bar);
  }
  return [...rows, sharedRow(others, lane)].filter((row) => row.length);
}

/**
 * Return the entries of each row. The lane reaches from pixel `first` to `last`, and `measure` gives the width of a label.
 * The order of time keeps a growing bar in its row. If that leaves some faults without a name, outages get theirs first, and then the longest.
 * A name is repeated only after all others, so that the many outages of a trace do not hide a single fault.
 */
export function faultRows(bars, lane) {
  const rows = firstFit(bars, lane);
  if (rows.flat().length === bars.length) return rows;
  const ticks = ({ fault: [first, end] }) => end - first;
  const ranked = bars.toSorted((a, b) => isOutage(b.fault) - isOutage(a.fault) || ticks(b) - ticks(a));
  const alike = [...Map.groupBy(ranked, ({ fault: [, , name] }) => name).values()];
  return firstFit([...alike.map(([bar]) => bar), ...alike.flatMap((named) => named.slice(1))], lane);
}
