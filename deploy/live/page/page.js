// The page asks for what is newest when it has drawn the last; so it never falls behind, and a page
// that nobody looks at asks for little.

import { listen, offerNames } from "./commands.js";
import { Player } from "./player.js";
import { Robot } from "./robot.js";

const SHOWN_S = 15;
const ASK_AGAIN_MS = 500;
const FASTEST = 1000;

const $ = (id) => document.getElementById(id);
const ask = async (what) => (await fetch(what)).json();
const wait = (ms) => new Promise((resolve) => { setTimeout(resolve, ms); });
const frame = () => new Promise((resolve) => { requestAnimationFrame(resolve); });

function tellNow(now) {
  $("clock").textContent = `${now.time_s.toFixed(3)} s, tick ${now.tick}${now.held ? ", paused" : ""}`.replace("-", "−");
  document.body.classList.toggle("held", now.held);
}

function tellPace(pace) {
  // Somebody may have changed it elsewhere.
  const select = $("pace");
  if (document.activeElement === select || Number(select.value) === pace) return;
  if (![...select.options].some((option) => Number(option.value) === pace)) select.add(new Option(`${pace} ×`, pace));
  select.value = pace;
}

function note(robots) {
  const notes = robots.flatMap((robot) => robot.notes).join("; ");
  $("notes").hidden = !notes;
  $("notes").textContent = notes;
}

async function follow(about) {
  const robot = new Robot($("robots"), about.robots[0]);
  robot.place.querySelector(".now").append($("controls"));
  let [points, events] = [0, 0];
  for (;;) {
    const news = await ask(`now?points=${points}&events=${events}`);
    if (news.over) return;
    const [now] = news.robots;
    if (!points) {
      offerNames({ segments: now.segments.map((one) => one.name), joints: now.boards.map((one) => one.joint),
        links: ["all", ...now.links.map((one) => `${one.sender}-${one.receiver}`)] });
    }
    points = news.number;
    events += news.events.length;
    robot.points.push(...news.points);
    robot.tell(news.events);
    tellNow(now);
    note(news.robots);
    robot.draw(now);
    robot.plot(Math.max(now.time_s - SHOWN_S, 0), Math.max(now.time_s, SHOWN_S / 3));
    tellPace(now.pace ?? FASTEST);
    await frame();
  }
}

function playBack(about) {
  const robots = about.robots.map((one) => new Robot($("robots"), one));
  const startS = Math.min(...about.robots.map((one) => one.start_tick * one.tick_s));
  const endS = Math.max(...about.robots.map((one) => (one.start_tick + one.ticks) * one.tick_s));
  const player = new Player(robots, async (tick) => {
    const { robots: now } = await ask(`now?tick=${tick}`);
    tellNow(now[0]);
    note(now);
    robots.forEach((robot, i) => {
      robot.draw(now[i]);
      robot.plot(startS, endS, tick * about.robots[0].tick_s);
    });
    await frame();
  });
  player.go(0);
}

async function show() {
  // One after the other: nothing yet, a running robot, its recording.
  let about = await ask("about");
  while (about.kind !== "recorded") {
    document.body.className = about.kind;
    if (about.kind === "live") {
      $("name").textContent = about.robots[0].name;
      document.title = `${about.robots[0].name} · decmesh`;
      await follow(about);
    } else {
      $("clock").textContent = about.words;
      await wait(ASK_AGAIN_MS);
    }
    about = await ask("about");
  }
  document.body.className = about.kind;
  $("name").textContent = about.robots.length > 1 ? `${about.robots.length} recordings` : about.robots[0].name;
  document.title = `${$("name").textContent} · decmesh`;
  for (const old of document.querySelectorAll("article")) old.remove();
  playBack(about);
}

listen();
show().catch(() => { $("clock").textContent = "Connection to the server lost."; });
