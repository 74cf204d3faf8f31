// The top of the leaders' strip. A green line means one leader. Overlaps rise above it and gaps hang below it, so that no colour is
// needed to tell them apart. Each has a mark, however short it is.

import { FAILED, INK, SOFT, WARNED } from "./chart.js";
import { ticksOf } from "./leader_lanes.js";
import { MARGIN } from "./time_axis.js";

const [ROW_PX, LINE_PX, MARK_PX_MIN, NOTCH_PX, NOTCH_WIDTH_PX, LABELS_MAX] = [15, 2, 3, 3, 2, 12];
const [GOOD, GAP] = ["#1b7550", "#f5e642"];
const LOOKS = {
  several: { top: 0, fill: FAILED, edge: FAILED, band: `${FAILED}28`, inside: "#ffffff", beside: FAILED },
  none: { top: ROW_PX + LINE_PX, fill: GAP, edge: WARNED, band: `${GAP}70`, inside: INK, beside: INK },
};
export const MARKS_PX = 2 * ROW_PX + LINE_PX;
export const MARK_ROWS = Object.entries(LOOKS).map(([kind, { top }]) => [kind, top + ROW_PX / 2]);

/** `boxes(spans, widthMin)` places spans in pixels. The band of a mark reaches down to `bottom`. */
export function drawMarks({ pen, width }, lanes, boxes, bottom) {
  pen.fillStyle = GOOD;
  for (const { left, size } of boxes([lanes.counted], 0)) pen.fillRect(left, ROW_PX, size, LINE_PX);
  for (const [kind, look] of Object.entries(LOOKS)) {
    // Two leaders move their joints against each other, so only a gap can be harmless.
    const isNotch = ([, , , isHandOver]) => kind === "none" && isHandOver;
    const notches = boxes(lanes[kind].filter(isNotch), NOTCH_WIDTH_PX);
    const marks = boxes(lanes[kind].filter((mark) => !isNotch(mark)), MARK_PX_MIN);
    pen.fillStyle = SOFT;
    for (const { left, size } of notches) pen.fillRect(left, ROW_PX, size, LINE_PX + NOTCH_PX);
    for (const box of marks) drawMark(pen, box, look, bottom);
    drawLengths(pen, width - MARGIN.right, marks, look, (mark) => lanes.lengthText(mark));
  }
}

function drawMark(pen, { left, size }, look, bottom) {
  const top = Math.min(look.top, ROW_PX);
  Object.assign(pen, { fillStyle: look.band, globalCompositeOperation: "destination-over" });
  pen.fillRect(left, ROW_PX, size, bottom - ROW_PX);
  Object.assign(pen, { fillStyle: look.fill, strokeStyle: look.edge, globalCompositeOperation: "source-over" });
  pen.fillRect(left, top, size, ROW_PX + LINE_PX);
  pen.strokeRect(left + 0.5, top + 0.5, size - 1, ROW_PX + LINE_PX - 1);
}

// Writes the lengths into the longest marks or beside them, as far as there is room.
function drawLengths(pen, edge, marks, { top, inside, beside }, textOf) {
  const taken = marks.map(({ left, size }) => [left, left + size]);
  Object.assign(pen, { textAlign: "left", font: "600 11px system-ui, sans-serif" });
  for (const { span, left, size } of marks.toSorted((a, b) => ticksOf(b.span) - ticksOf(a.span)).slice(0, LABELS_MAX)) {
    const text = textOf(span);
    const [room, start] = [pen.measureText(text).width + 6, Math.max(left, MARGIN.left)];
    const isFree = (at) => at >= MARGIN.left && at + room <= edge && !taken.some(([from, to]) => from < at + room && at < to);
    const fits = Math.min(left + size, edge) - start >= room;
    const at = fits ? start : [left + size, left - room].find(isFree);
    if (at === undefined) continue;
    taken.push([at, at + room]);
    pen.fillStyle = fits ? inside : beside;
    pen.fillText(text, at + 3, top + ROW_PX / 2 + 1);
  }
}
