// Sphinx's default weights, with a bonus for a guide and for a title that contains the query.
var Scorer = {
  objNameMatch: 11,
  objPartialMatch: 6,
  objPrio: { 0: 15, 1: 5, 2: -5 },
  objPrioDefault: 0,
  title: 15,
  partialTitle: 7,
  term: 5,
  partialTerm: 2,
  score([page, title, , , score]) {
    const query = new URLSearchParams(location.search).get("q").trim().toLowerCase();
    const isGuide = /^deploy\/docs\/[a-z-]+$/.test(page);
    return score + (isGuide ? 3 : 0) + (title.toLowerCase().includes(query) ? 10 : 0);
  },
};
