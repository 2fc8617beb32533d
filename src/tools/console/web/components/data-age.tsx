/** Marks data that is no longer current with its age. */
import { signal } from '@preact/signals';
import { useLayoutEffect, useState } from 'preact/hooks';
import { formatAge } from '../model/format.ts';

const MAX_CURRENT_AGE_MS = 15_000;
const TICK_MS = 1000;

/** When each piece of data on the page was read. */
const shownData = signal<readonly { readonly readAt: number }[]>([]);

/** Counts data toward the age of the page while the component is mounted. `Loaded` does this for its resource. */
export function useShownData(readAt: number | undefined): void {
  useLayoutEffect(() => {
    if (readAt === undefined) return;
    const own = { readAt };
    shownData.value = [...shownData.peek(), own];
    return () => {
      shownData.value = shownData.peek().filter((each) => each !== own);
    };
  }, [readAt]);
}

/** The age of the page's oldest data. It floats, so that it stays in view and never moves a row under the pointer. */
export function PageAge() {
  const age = useOutdatedAge(Math.min(...shownData.value.map(({ readAt }) => readAt)));
  return age === undefined ? null : <p class="page-age">Updated {age}</p>;
}

/** For the result of a check that runs less often than the rest of its page is refreshed. */
export function CheckAge({ readAt }: { readAt: number | undefined }) {
  const age = useOutdatedAge(readAt);
  return age === undefined ? null : <span class="quiet">Checked {age}</span>;
}

/** Undefined while the data is current. Data also ages while a request hangs, so this needs a timer of its own. */
function useOutdatedAge(readAt = Infinity): string | undefined {
  const [, setTicks] = useState(0);
  useLayoutEffect(() => {
    const timer = setInterval(() => setTicks((ticks) => ticks + 1), TICK_MS);
    return () => clearInterval(timer);
  }, []);
  const now = Date.now();
  return now - readAt > MAX_CURRENT_AGE_MS ? formatAge(readAt, now) : undefined;
}
