/**
 * Makes a double click on a control count as one click. The first click often redraws the page, so
 * the second would hit whatever has moved under the pointer, such as the next row's Undo.
 */

/** The usual limit of desktops. The browser also reports a slower one that the user has set. */
const DOUBLE_CLICK_MS = 500;
/** Allows for a finger, and is less than the distance between two controls. */
const MOVED_PIXELS_MAX = 12;
/** A double click on other elements selects a word. */
const CONTROLS = 'a, button, summary, [type=checkbox], label:has([type=checkbox])';
/** A counter counts each press. A menu's button reopens the menu, which the second press has closed. */
const TAKES_EACH_CLICK = '.counter button, [aria-haspopup=menu]';

export function ignoreSecondClicks(): void {
  let first: MouseEvent | null = null;
  let firstControl: Element | null = null;
  let isSecond = false;
  const onPress = (press: MouseEvent): void => {
    isSecond = first !== null && repeats(first, press);
    // Keeps the focus where the first click has put it, such as in an editor.
    if (isSecond) press.preventDefault();
    else {
      firstControl = (press.target as Element).closest(CONTROLS);
      first = firstControl && press;
    }
  };
  const onClick = (click: MouseEvent): void => {
    // The keyboard's clicks have no count.
    if (!isSecond || click.detail === 0) return;
    const control = (click.target as Element).closest(TAKES_EACH_CLICK);
    if (control?.contains(firstControl) === true) return;
    click.preventDefault();
    click.stopPropagation();
  };
  addEventListener('mousedown', onPress, { capture: true });
  addEventListener('click', onClick, { capture: true });
}

function repeats(first: MouseEvent, press: MouseEvent): boolean {
  const moved = Math.hypot(press.clientX - first.clientX, press.clientY - first.clientY);
  const isSoon = press.detail === 2 || press.timeStamp - first.timeStamp < DOUBLE_CLICK_MS;
  return isSoon && moved <= MOVED_PIXELS_MAX && press.button === first.button;
}
