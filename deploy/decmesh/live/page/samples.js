// The spool of a running robot is up to a second late. Until it arrives, samples of the robot's status continue the timeline.

const SAMPLES_KEPT = 300;

/** Return the name and the kind of each fault that a view shows. The server's names replace them. */
function faultsOf({ boards, cables }) {
  const used = cables.filter(({ unused }) => !unused);
  const faulty = used.flatMap(({ name, links }) => links.filter(({ faults }) => faults).slice(0, 1).map(({ look, faults }) => ({ name, look, faults })));
  const targetOf = ({ name, faults }) => (used.length > 1 && faulty.filter((other) => other.faults === faults).length === used.length ? "all links" : name);
  return new Map([
    ...boards.filter(({ status }) => status === "absent").map(({ joint }) => [joint, [`${joint}: no board`, "outage"]]),
    ...faulty.map((link) => (link.look === "cut" ? [`${link.name} cut`, [`${link.name} cut`, "cut"]] : [`${link.name} ${link.faults}`, [`${targetOf(link)}: ${link.faults}`, "link"]])),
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

/** Continue the faults that last at `endTick` until the newest sample, and add those that began since. */
export function continuedFaults(faults, endTick, samples) {
  const now = (samples.at(-1)?.tick ?? -1) + 1;
  if (now <= endTick) return faults;
  const known = samples.findLast(({ tick }) => tick < endTick) ?? samples[0];
  const begun = new Map(samples.filter(({ tick }) => tick >= endTick).flatMap((sample) => [...sample.faults]).filter(([key]) => !known.faults.has(key)));
  const added = [...begun].flatMap(([key, texts]) => continued([], endTick, samples, (sample) => sample.faults.has(key)).map((span) => [...span, ...texts]));
  // A fault that began just before `endTick` is both in the spool and new in the samples.
  const isListed = ([, , , kind]) => faults.some(([first, end, , other]) => other === kind && first > known.tick && end === endTick);
  const distinct = new Map(added.filter((fault) => !isListed(fault)).map((fault) => [`${fault}`, fault]));
  return [...faults.map((fault) => (fault[1] === endTick ? fault.with(1, now) : fault)), ...distinct.values()];
}
