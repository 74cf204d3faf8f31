// A double click or a held Enter on a control that changes the run, or toggles, acts once. The buttons
// that only move the view act every time, because users press them in quick succession on purpose.
// A longer series on a button that steps the run is deliberate too, so its third click makes up for the second.

const ACTING = "[data-command], [data-action], #console button, #play";
const STEPPING = "[data-command^='step ']";

export function ignoreRepeatedClicks() {
  const ignore = (event) => {
    if (event.detail < 2 || !event.target.closest(ACTING)) return;
    if (event.detail === 3) event.target.closest(STEPPING)?.click();
    if (event.detail > 2 && event.target.closest(STEPPING)) return;
    event.preventDefault();
    event.stopPropagation();
  };
  document.addEventListener("click", ignore, { capture: true });
  document.addEventListener("keydown", (event) => {
    if (event.repeat && event.key === "Enter" && event.target.closest(`form, ${ACTING}`)) event.preventDefault();
  });
}
