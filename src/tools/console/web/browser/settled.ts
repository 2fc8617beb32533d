import { useEffect, useState } from 'preact/hooks';

const PAUSE_MS = 200;

/** Follows a value once it has stopped changing, so that typing does not send a request for each key. */
export function useSettled<T>(value: T): T {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}
