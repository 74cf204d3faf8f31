// Everything that can be done to a running robot is a command, in the words of the command line.

const said = document.getElementById("said");

const quoted = (text) => (/^[-\w.:=+ ]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

export async function command(words) {
  document.getElementById("words").value = words;
  said.textContent = `decmesh ${words} …`;
  said.className = "";
  try {
    const answer = await (await fetch("command", { method: "POST", body: words })).json();
    said.textContent = `decmesh ${words}: ${answer.said ?? answer.refused}`;
    said.className = answer.refused ? "refused" : "";
  } catch {
    said.textContent = "Connection to the server lost.";
    said.className = "refused";
  }
}

function filledIn(words, form) {
  const values = new FormData(form);
  return words.replace(/\{(\w+)\}/g, (_, name) => (name === "words" || name === "how" ? values.get(name) : quoted(values.get(name) ?? "")));
}

export function offerNames(names) {
  for (const select of document.querySelectorAll("select[data-names]")) {
    select.replaceChildren(...names[select.dataset.names].map((name) => new Option(name, name)));
  }
  const top = document.querySelector("select[data-names=segments]");
  top.selectedIndex = top.options.length - 1;
}

function onBody(target) {
  // A cable is cut or mended, a board pulled or put in.
  if (target.dataset.link) return command(`${target.dataset.cut === "true" ? "heal" : "cut"} ${target.dataset.link}`);
  if (target.dataset.board) return command(`${target.dataset.absent === "true" ? "plug" : "unplug"} ${target.dataset.board}`);
  return undefined;
}

function pulled(svg, event) {
  // Pull a limb sideways: the farther, the harder. 100 N for a quarter of the body's length.
  const segment = event.target.dataset.segment;
  const place = (at) => new DOMPoint(at.clientX, at.clientY).matrixTransform(svg.getScreenCTM().inverse()).x;
  const from = place(event);
  const force = (at) => Math.round(((place(at) - from) / svg.dataset.size) * 80) * 5;
  const label = document.getElementById("said");
  const move = (at) => { label.textContent = `push ${segment} with ${force(at)} N`; };
  svg.setPointerCapture(event.pointerId);
  svg.addEventListener("pointermove", move);
  svg.addEventListener("pointerup", (at) => {
    svg.removeEventListener("pointermove", move);
    if (force(at)) command(`push ${force(at)}N --for 100ms --at ${quoted(segment)}`);
  }, { once: true });
}

export function listen() {
  document.addEventListener("submit", (event) => {
    event.preventDefault();
    const words = event.submitter?.dataset.words ?? event.target.dataset.words;
    if (words) command(filledIn(words, event.target));
  });
  for (const button of document.querySelectorAll("#time button")) button.addEventListener("click", () => command(button.dataset.words));
  document.getElementById("pace").addEventListener("change", (event) => command(`pace ${event.target.value}`));
  const robots = document.getElementById("robots");
  robots.addEventListener("click", (event) => onBody(event.target));
  robots.addEventListener("keydown", (event) => { if (event.key === "Enter" || event.key === " ") onBody(event.target); });
  robots.addEventListener("pointerdown", (event) => { if (event.target.dataset.segment) pulled(event.target.ownerSVGElement, event); });
}
