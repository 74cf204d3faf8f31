// Chooses the lines of a plot. The limit is the number of colours, which repeat every `limit` boards.

/** Return one board of each colour. Successive colours come from different parts of a long chain. */
function onePerColour(boards, selected, limit) {
  const groups = Array.from({ length: limit }, (_, colour) => boards.filter((board) => board % limit === colour));
  return groups.filter((group) => group.length).map((group, i) => (group.includes(selected) ? selected : group[i % group.length]));
}

/**
 * Return the indices of the lines to draw. The selected board takes the place of another of its colour.
 * Lines without values, such as those of a free socket, are omitted.
 */
export function chooseLines({ names, boards, holders }, selected, hasValues, limit) {
  if (!boards.length) return [...names.keys()].filter(hasValues);
  let chosen = boards.filter((board) => board === selected || !holders.includes(board));
  chosen = chosen.filter((board) => hasValues(boards.indexOf(board)));
  if (chosen.length > limit) chosen = [...new Set([...onePerColour(chosen, selected, limit), ...chosen])].slice(0, limit);
  return [...boards.keys()].filter((line) => chosen.includes(boards[line]));
}
