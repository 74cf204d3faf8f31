// The settings in which several recordings differ: their names in one line, which unfolds to the report's table.

import { element } from "./chart.js";

/** Each row of `differences` has the name of a setting, and then its value in each run. */
export function showDifferences({ differences, robots }) {
  const root = document.getElementById("differences");
  root.hidden = !differences.length;
  const count = differences.length === 1 ? "1 setting differs" : `${differences.length} settings differ`;
  root.querySelector("summary").textContent = `${count}: ${[...new Set(differences.map(([name]) => name))].join(", ")}`;
  const addRow = (part, tag, texts) => {
    const row = root.querySelector(part).insertRow();
    for (const text of texts) element(row, tag, "", text);
  };
  addRow("thead", "th", ["setting", ...robots.map(({ name }) => name)]);
  for (const texts of differences) addRow("tbody", "td", texts);
}
