// All requests to the server. Each names the run that the page shows, and the server rejects it
// once it has moved on to another.
//
// No request is aborted, because the analysis of a long run is slow. A query that is lost is
// repeated until it is answered, and `watchServer` alone decides whether the server is silent.

const SOURCE_HEADER = "Page-Source";
const POLL_MS = 500;
const SILENT_AFTER_MS = 2000; // As for a plant.

export const IF_EXITED = "If decmesh has exited, run decmesh live and open the new URL.";

class NoAnswer extends Error {
  message = `The server does not answer. ${IF_EXITED}`;
}

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

let headers = {};

function noAnswer() {
  throw new NoAnswer();
}

/** Any response but JSON is the text of an error, such as from a new server at the same port. */
async function exchange(route, options) {
  const response = await fetch(route, { ...options, headers }).catch(noAnswer);
  const text = await response.text().catch(noAnswer);
  if (!response.headers.get("Content-Type")?.startsWith("application/json")) throw new Error(text);
  return [JSON.parse(text), response.headers];
}

async function query(route) {
  for (;;) {
    try {
      return await exchange(route);
    } catch (error) {
      if (!(error instanceof NoAnswer)) throw error;
    }
    await sleep(POLL_MS);
  }
}

/** Return the description of the server's run. Later requests refer to that run. */
export async function describeRun() {
  const [about, received] = await query("about");
  // While the server has nothing to show, the last run stays on the page.
  if (about.kind !== "nothing") headers = { [SOURCE_HEADER]: received.get(SOURCE_HEADER) };
  return about;
}

export const get = async (route) => (await query(route))[0];

/** An action is sent only once, because the server may have executed it without an answer. */
export const post = async (route, body) => (await exchange(route, { method: "POST", body }))[0];

/** Report whether the server is silent, and return once it has left a generation. It answers that query at once. */
export async function watchServer(generation, showSilence) {
  for (;;) {
    await sleep(POLL_MS);
    const timer = setTimeout(() => showSilence(true), SILENT_AFTER_MS);
    try {
      if ((await get("generation")) !== generation) return;
    } finally {
      clearTimeout(timer);
      showSilence(false);
    }
  }
}
