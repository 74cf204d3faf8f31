// The bar above a finished run: its verdict, why it ended, and the actions on its recording.

import { get, post } from "./server.js";

const REQUIREMENT_MARKS = { pass: ["✓", "met"], inconclusive: ["?", "inconclusive"], fail: ["✕", "violated"] };

function download(name, text) {
  const href = URL.createObjectURL(new Blob([text], { type: "application/toml" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

async function accepted(request) {
  const answer = await request;
  if (answer.refused) throw new Error(answer.refused);
  return answer;
}

function requirementLine({ message, status }) {
  const [mark, className] = REQUIREMENT_MARKS[status];
  return Object.assign(document.createElement("p"), { className, textContent: `${mark} Requirement ${message}` });
}

function describe(robot, outcome) {
  robot.find(".outcome").classList.add(outcome.severity);
  robot.find(".outcome .verdict").textContent = outcome.verdict;
  robot.find(".headline").textContent = `${outcome.headline}${outcome.cause ? ";" : "."}`;
  if (outcome.cause) robot.find(".cause").textContent = `${outcome.cause}.`;
  const count = outcome.warnings.length;
  robot.find(".outcome details").hidden = !count;
  robot.find(".outcome summary").textContent = `${count} warning${count === 1 ? "" : "s"}`;
  robot.find(".outcome ul").append(...outcome.warnings.map((textContent) => Object.assign(document.createElement("li"), { textContent })));
  const others = outcome.requirements.filter((requirement) => !requirement.is_main_reason);
  robot.find(".requirements").hidden = !others.length;
  robot.find(".requirements").append(...others.map(requirementLine));
  robot.find("[data-action=again]").hidden = !outcome.can_repeat;
  robot.find("[data-action=save]").hidden = !outcome.can_save;
}

export function showOutcome(robot, index, { onRewind }) {
  const problem = robot.find(".outcome-error");
  const report = (text) => Object.assign(problem, { textContent: text, hidden: !text });
  const attempt = (action) => action().catch((error) => report(error.message));
  const actions = {
    rewind: async () => onRewind(),
    again: async () => {
      await accepted(post("again"));
      location.reload();
    },
    save: async () => {
      const { text, caveats } = await accepted(get(`scenario?run=${index}`));
      download(`${robot.about.name}-saved.toml`, text);
      report(caveats.length ? `Saved, but note: ${caveats.join("; ")}` : "");
    },
  };
  for (const [name, action] of Object.entries(actions)) robot.find(`[data-action=${name}]`).addEventListener("click", () => attempt(action));
  const { name, folder, names_folder: namesFolder } = robot.about;
  robot.find(".run-name").textContent = name;
  if (!namesFolder) robot.find(".run-folder").textContent = `(${folder})`;
  robot.find(".headline").textContent = "Analysing the run…";
  attempt(async () => describe(robot, await accepted(get(`outcome?run=${index}`))));
}
