// A double click on a button that changes the run, or toggles, acts once. The buttons that only
// move the view act at every click, because users press them in quick succession on purpose.

const ACTING = "[data-command], [data-action], #console button, #play";

export function ignoreRepeatedClicks() {
  const ignore = (event) => {
    if (event.detail < 2 || !event.target.closest(ACTING)) return;
    event.preventDefault();
    event.stopPropagation();
  };
  document.addEventListener("click", ignore, { capture: true });
}
