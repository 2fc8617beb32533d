import { useEffect, useState } from 'preact/hooks';

const DEBOUNCE_MS = 200;

/** Debounces a value, so that typing does not send a request per keystroke. */
export function useSettled<T>(value: T): T {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}
