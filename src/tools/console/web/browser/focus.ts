/** Keeps keyboard users in their place when a dialog closes. */

const CONTROLS = 'a[href], button, input, select, textarea';

let watcher: MutationObserver | undefined;

/**
 * Returns a function that gives the focus back to the element that has it now. A change often removes or disables that
 * element once the page has refreshed, so the focus then moves on to the nearest control that is left.
 */
export function rememberFocus(): () => void {
  const places = placesAround(document.activeElement);
  return () => {
    let focused = focusFirst(places);
    watcher?.disconnect();
    watcher = new MutationObserver((_, observer) => {
      if (document.activeElement !== document.body && document.activeElement !== focused) observer.disconnect();
      else if (!focused?.isConnected || focused.matches(':disabled')) focused = focusFirst(places);
    });
    watcher.observe(document.body, { subtree: true, childList: true, attributeFilter: ['disabled'] });
  };
}

/** The element and its ancestors within the page, each followed by its neighbours, such as the next row of a table. */
function placesAround(element: Element | null): Element[] {
  if (element === null || element.matches('main, body')) return [];
  const neighbours = [element.nextElementSibling, element.previousElementSibling].filter((each) => each !== null);
  return [element, ...neighbours, ...placesAround(element.parentElement)];
}

function focusFirst(places: readonly Element[]): Element | undefined {
  const candidates = places.flatMap((place) => [place, ...place.querySelectorAll(CONTROLS)]);
  for (const candidate of [...candidates, document.getElementById('main')]) {
    if (candidate instanceof HTMLElement) candidate.focus({ preventScroll: true });
    if (candidate !== null && document.activeElement === candidate) return candidate;
  }
  return undefined;
}
