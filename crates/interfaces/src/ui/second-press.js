// Keeps the second half of a double tap, a double click or a double Enter from acting on the dialog that the first
// half has opened.

/** Presses belong together if they are at most this many ms apart. Most systems use it for a double click. */
const DOUBLE_PRESS = 500;
const PRESSING_KEYS = ['Enter', ' '];

/** Returns the function to call when the dialog opens. It then ignores presses until the user pauses or types. */
export function ignoreSecondPress(dialog) {
  let lastPressAt = -Infinity;
  // Keys also press a button by a click, and Enter in a field clicks the submit button.
  const onClick = (click) => {
    if (click.timeStamp - lastPressAt > DOUBLE_PRESS) return;
    lastPressAt = click.timeStamp;
    click.preventDefault();
    click.stopPropagation();
  };
  dialog.addEventListener('click', onClick, { capture: true });
  dialog.addEventListener('keydown', (pressed) => {
    if (!PRESSING_KEYS.includes(pressed.key)) lastPressAt = -Infinity;
    else if (pressed.key === 'Enter' && pressed.repeat) pressed.preventDefault();
  });
  return () => {
    lastPressAt = performance.now();
  };
}
