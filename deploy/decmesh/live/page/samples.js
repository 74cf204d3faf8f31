// The spool of a running robot is up to a second late. Until it arrives, samples of the robot's status continue the timeline.

const SAMPLES_KEPT = 300;

/** Return the name, the kind and the part of each fault that a view shows. The server's names replace them; fault_spans.py defines the parts. */
function faultsOf({ boards, cables }) {
  const used = cables.filter(({ unused }) => !unused);
  const partOf = (ends) => ends.map((end) => boards.findIndex(({ joint }) => joint === end)).join("-");
  const faulty = used.flatMap(({ name, ends, links }) => links.filter(({ faults }) => faults).slice(0, 1).map(({ look, faults }) => ({ name, look, faults, part: partOf(ends) })));
  const targetOf = ({ name, faults }) => (used.length > 1 && faulty.filter((other) => other.faults === faults).length === used.length ? "all links" : name);
  return new Map([
    ...boards.filter(({ state, status }) => state === "absent" && !["socket", "starting"].includes(status)).map(({ joint }) => [joint, [`${joint}: no board`, "outage", joint]]),
    ...boards.filter(({ state, status }) => state === "absent" && status === "starting").map(({ joint }) => [`${joint} starting`, [`${joint} starting`, "outage", `${joint}/boot`]]),
    ...faulty.map((link) => (link.look === "cut" ? [`${link.name} cut`, [`${link.name} cut`, "cut", link.part]] : [`${link.name} ${link.faults}`, [`${targetOf(link)}: ${link.faults}`, "link", link.part]])),
  ]);
}

/** Reduce a classified view to the boards that led or were absent in a tick, and the faults. */
export function sampleOf(view, tick) {
  const joints = (keep) => view.boards.filter(keep).map(({ joint }) => joint);
  const leading = joints(({ enabled, status }) => enabled && ["running", "degraded"].includes(status));
  return { tick, leading, absent: joints(({ state }) => state === "absent"), faults: faultsOf(view) };
}

/** Return the newest samples. A paused robot repeats its tick. */
export const withSample = (samples, sample) => [...samples.filter(({ tick }) => tick < sample.tick).slice(-SAMPLES_KEPT), sample];

/** Continue some spans with the samples from `endTick` on. A span ends with the last sample in which it `holds`. */
export function continued(spans, endTick, samples, holds) {
  const later = samples.filter(({ tick }) => tick >= endTick);
  if (!later.length) return spans;
  const all = [...spans];
  let isOpen = all.at(-1)?.[1] === endTick && samples[0].tick <= endTick;
  for (const sample of later) {
    const isSet = holds(sample);
    if (isSet) all.push(isOpen ? all.pop().with(1, sample.tick + 1) : [sample.tick, sample.tick + 1]);
    isOpen = isSet;
  }
  return all;
}

/** Return the keys of the sampled faults that a fault of the server stands for. One such as `all links cut` has several. */
function keysOf([, , , kind, parts], open, samples) {
  const keysIn = ({ faults }) => [...faults].filter(([, [, other, part]]) => other === kind && parts.includes(part)).map(([key]) => key);
  const [before, after] = samples.map(keysIn);
  // Other values on the same link are another fault.
  const keys = kind === "link" && before.length ? before : [...before, ...after];
  // Samples show every cut and outage, but no push, and simultaneous link faults only as their merged values.
  const isAlone = kind !== "link" || open.filter((fault) => fault[3] === kind).length === 1;
  return { keys, isSampled: (keys.length > 0 && isAlone) || kind === "cut" || kind === "outage" };
}

/** Continue the faults that last at `endTick` for as long as the samples show them, and add those that began since. */
export function continuedFaults(faults, endTick, samples) {
  const later = samples.filter(({ tick }) => tick >= endTick);
  if (!later.length) return faults;
  const known = samples.findLast(({ tick }) => tick < endTick) ?? samples[0];
  const open = faults.filter(([, end]) => end === endTick);
  const listed = new Set(known.faults.keys());
  const extended = faults.map((fault) => {
    if (fault[1] !== endTick) return fault;
    // A fault that began just before `endTick` is both in the spool and new in the samples.
    const { keys, isSampled } = keysOf(fault, open, [known, later[0]]);
    for (const key of keys) listed.add(key);
    const ended = isSampled ? later.findIndex((sample) => !keys.some((key) => sample.faults.has(key))) : -1;
    return ended === 0 ? fault : fault.with(1, later.at(Math.max(ended, 0) - 1).tick + 1);
  });
  // A link shows only the worst values of its faults and its trace. Beside another such fault, only the server can name a new one.
  const isMerged = ([, [, kind]]) => kind === "link" && open.some((fault) => fault[3] === kind);
  const added = [...new Map(later.flatMap((sample) => [...sample.faults].filter((entry) => !isMerged(entry))))].flatMap(([key, [name, kind]]) => {
    const spans = continued([], endTick, samples, (sample) => sample.faults.has(key));
    return spans.filter(([first]) => first > later[0].tick || !listed.has(key)).map((span) => [...span, name, kind]);
  });
  return [...extended, ...new Map(added.map((fault) => [`${fault}`, fault])).values()];
}
