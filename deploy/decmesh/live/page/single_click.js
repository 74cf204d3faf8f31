// A double click on a button that changes the run, or toggles, acts once. The buttons that only
// move the view act at every click, because users press them in quick succession on purpose.
// A longer series on a button that steps the run is deliberate too, so only its second click is dropped.

const ACTING = "[data-command], [data-action], #console button, #play";
const STEPPING = "[data-command^='step ']";

export function ignoreRepeatedClicks() {
  const ignore = (event) => {
    if (event.detail < 2 || !event.target.closest(ACTING)) return;
    if (event.detail > 2 && event.target.closest(STEPPING)) return;
    event.preventDefault();
    event.stopPropagation();
  };
  document.addEventListener("click", ignore, { capture: true });
}
