/** Longer than every valid name of a topic. */
const MAX_LENGTH = 256;

/** For text that a client has chosen, in log lines and error messages, which may repeat it thousands of times. */
export function clipText(text: string): string {
  return text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)}…` : text;
}
