/** Keeps the errors of the application's credential functions private. */
import { SluiceError } from '../../common/base/errors.ts';

const IDENTIFIER = /^[\w.-]{1,64}$/;

/**
 * Calls a function that returns credentials. What it throws can quote a client secret, or the response that holds a
 * token, in a form that Sluice cannot recognize. That error is therefore replaced here, before anything can quote it.
 */
export async function withPrivateErrors<Result>(name: string, call: () => Result | Promise<Result>): Promise<Result> {
  try {
    return await call();
  } catch (thrown) {
    // Sluice's own token sources throw these.
    throw thrown instanceof SluiceError ? thrown : new Error(describePrivately(name, thrown));
  }
}

/** Gives only the name and code of what the function `name` threw. */
export function describePrivately(name: string, thrown: unknown): string {
  const { name: type, code } = Object(thrown) as { name?: unknown; code?: unknown };
  const parts = [type, code].filter((each) => ['string', 'number'].includes(typeof each) && IDENTIFIER.test(`${each}`));
  return `${name} threw ${parts.join(' ') || 'an error'} (its message is hidden, because it could contain a secret)`;
}
