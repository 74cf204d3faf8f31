// Sphinx's default weights, with a bonus for a title that contains the query.
var Scorer = {
  objNameMatch: 11,
  objPartialMatch: 6,
  objPrio: { 0: 15, 1: 5, 2: -5 },
  objPrioDefault: 0,
  title: 15,
  partialTitle: 7,
  term: 5,
  partialTerm: 2,
  score([, title, , , score]) {
    const query = new URLSearchParams(location.search).get("q").trim().toLowerCase();
    return title.toLowerCase().includes(query) ? score + 10 : score;
  },
};
