// The layout of a long chain's boards beside the body, on which they would overlap.
// The chain winds upwards in rows. It stands still while the body moves. Lengths are in pixels.

const DEPTH_MIN = 9;
const [WIDTH_SHARE, TURN] = [0.72, 14];
const CELL = { widthMin: 38, heightMin: 28, heightMax: 56 };
const CHARACTER_WIDTH = 6;
const DETOURS = [14, 20, 26, 34, 42].flatMap((offset) => [offset, -offset]);

/** Return the point that lies `offset` pixels to the right of the middle of a straight line. */
export function beside([x, y], [a, b], offset) {
  const scale = offset / (Math.hypot(a - x, b - y) || 1);
  return [(x + a) / 2 - (b - y) * scale, (y + b) / 2 + (a - x) * scale];
}

/** Return whether too many boards are stacked to draw them on the body. */
export function needsMap({ boards, cables }) {
  const parents = new Map(cables.filter(({ spare }) => !spare).map(({ ends }) => ends.toReversed()));
  const depth = (joint) => (parents.has(joint) ? 1 + depth(parents.get(joint)) : 1);
  return boards.some(({ joint }) => depth(joint) >= DEPTH_MIN);
}

export class BoardMap {
  constructor(joints, { width, height }) {
    this.joints = joints;
    this.width = WIDTH_SHARE * width;
    const inner = this.width - TURN;
    const columns = Math.max(Math.min(Math.floor(inner / CELL.widthMin), Math.floor(Math.sqrt(joints.length))), 2);
    const rows = Math.ceil(joints.length / columns);
    const rowHeight = Math.min((height - 4) / rows, CELL.heightMax);
    this.heightMin = rows * CELL.heightMin + 4;
    this.radius = rowHeight < 34 ? 5.5 : 7;
    this.labelRise = this.radius + 9;
    this.letters = Math.max(Math.floor(inner / columns / CHARACTER_WIDTH), 3);
    this.positions = new Map(joints.map((joint, i) => {
      const row = Math.floor(i / columns);
      const column = row % 2 ? columns - 1 - (i % columns) : i % columns;
      return [joint, [TURN / 2 + ((column + 0.5) * inner) / columns, height - 12 - row * rowHeight]];
    }));
  }

  /** Return each cable with its sideways offset. Those that skip boards come first, to lie below the others. */
  route(cables) {
    const taken = [...this.positions.values()].flatMap(([x, y]) => [[x, y], [x, y - this.labelRise]]);
    const skips = ({ ends }) => this.joints.indexOf(ends[1]) - this.joints.indexOf(ends[0]) > 1;
    const clearance = ([x, y]) => Math.min(x, this.width - x, y, taken[0][1] + 12 - y, ...taken.map(([a, b]) => Math.hypot(x - a, y - b)));
    const routes = cables.toSorted((a, b) => skips(a) - skips(b)).map((cable) => {
      const [from, to] = cable.ends.map((joint) => this.positions.get(joint));
      const turn = from[1] === to[1] ? 0 : (TURN + 5) * Math.sign(from[0] - this.width / 2);
      const [offset] = skips(cable) ? DETOURS.toSorted((a, b) => clearance(beside(from, to, b)) - clearance(beside(from, to, a))) : [turn];
      taken.push(beside(from, to, offset));
      return [cable, offset];
    });
    return routes.toSorted(([a], [b]) => skips(b) - skips(a));
  }
}
