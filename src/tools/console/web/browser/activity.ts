/** Tells the user's activity from the page's own refreshes, for the idle timeout of the session. */

/** Opening the page is activity too. */
let hasActivity = true;

// Assistive technology clicks without a pointer, and dictation types without keys.
for (const type of ['pointerdown', 'click', 'keydown', 'input', 'wheel']) {
  window.addEventListener(type, noteActivity, { capture: true, passive: true });
}

/** Imports and exports call this while they run, because they fail if the session ends. */
export function noteActivity(): void {
  hasActivity = true;
}

/** Whether there was any activity since the previous call. */
export function takeActivity(): boolean {
  const result = hasActivity;
  hasActivity = false;
  return result;
}
