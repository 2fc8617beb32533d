/** What a pool and its workers send to each other. */
import type { SluiceErrorCode } from '../../../common/base/error-codes.ts';
import { messageOf, SluiceError, systemErrorCode } from '../../../common/base/errors.ts';

export type ToWorker =
  | { readonly job: number; readonly input: unknown }
  | ({ readonly question: number } & Outcome)
  | { readonly abort: number }
  | { readonly close: true };

export type FromWorker = { readonly job: number } & (Outcome | { readonly question: number; readonly input: unknown });

export interface Outcome {
  readonly output?: unknown;
  /** Node would pass only the message of an Error. */
  readonly error?: { name: string; message: string; code: string | undefined; retriable?: boolean; remedy?: string };
}

export async function outcomeOf(work: () => unknown): Promise<Outcome> {
  try {
    return { output: await work() };
  } catch (error) {
    const name = error instanceof Error ? error.name : 'Error';
    const details = error instanceof SluiceError && { retriable: error.retriable, remedy: error.remedy };
    return { error: { name, message: messageOf(error), code: systemErrorCode(error), ...details } };
  }
}

/** Throws a SluiceError as such, and another error with its `name` and `code`. */
export function outputOf({ output, error }: Outcome): unknown {
  if (error === undefined) return output;
  if (error.name === 'SluiceError') throw new SluiceError(error.code as SluiceErrorCode, error.message, error);
  throw Object.assign(new Error(error.message), error);
}
