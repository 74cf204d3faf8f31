// All requests to the server. Each names the run that the page shows, and the server rejects it
// once it has moved on to another.

const SOURCE_HEADER = "Page-Source";

export class Disconnected extends Error {
  message = "The connection to the server was lost. Start it again with decmesh live, and open the new URL.";
}

let headers = {};

async function exchange(route, options) {
  try {
    const response = await fetch(route, { ...options, headers });
    return [await response.json(), response.headers];
  } catch {
    throw new Disconnected();
  }
}

/** Return the description of the server's run. Later requests refer to that run. */
export async function describeRun() {
  const [about, received] = await exchange("about");
  // While the server has nothing to show, the last run stays on the page.
  if (about.kind !== "nothing") headers = { [SOURCE_HEADER]: received.get(SOURCE_HEADER) };
  return about;
}

export const get = async (route) => (await exchange(route))[0];
export const post = async (route, body) => (await exchange(route, { method: "POST", body }))[0];
