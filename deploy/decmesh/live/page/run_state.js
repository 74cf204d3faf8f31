// The label in the header, the notice below it, and whether a running robot's picture is stale.
// While the server is silent, none of these is known to be true, so `SILENT` covers them.

import { write } from "./chart.js";
import { IF_EXITED } from "./server.js";

const SILENT = {
  label: "No answer",
  notice: `The server does not answer. The page continues when it answers again. ${IF_EXITED}`,
  isHalted: true,
  staleReason: "no answer",
};

const state = { label: "Connecting", notice: "", isHalted: false, liveRobot: null, staleReason: "", isSilent: false };

/** Change some fields of the state, and show it. */
export function showState(changes) {
  Object.assign(state, changes);
  const { label, notice, isHalted, liveRobot, staleReason } = { ...state, ...(state.isSilent && SILENT) };
  const noticeLine = document.getElementById("notice");
  write(document.getElementById("mode"), label);
  write(noticeLine, notice);
  noticeLine.hidden = !notice;
  document.body.classList.toggle("paused", isHalted);
  liveRobot?.showStale(staleReason);
}
