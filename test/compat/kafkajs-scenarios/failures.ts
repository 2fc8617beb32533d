/** Describes errors so that they can be compared. */
import type { KafkaJSError } from '../../../src/client/kafkajs/index.ts';

/** The properties of an error of kafkajs and of its causes. Causes of other types are left out, because kafkajs has none. */
function describeError(error: unknown): unknown {
  if (!(error instanceof Error) || !error.name.startsWith('KafkaJS')) return undefined;
  const { name, message, retriable, cause, ...more } = error as KafkaJSError & Record<string, unknown>;
  const { type, code, retryCount, topic, partition, errors } = more;
  return { name, message, retriable, type, code, retryCount, topic, partition, errors, cause: describeError(cause) };
}

/** Calls a function and describes its error, or returns `{ resolved }` if there is none. */
export async function failureOf(call: () => unknown): Promise<unknown> {
  try {
    return { resolved: await call() };
  } catch (error) {
    return describeError(error);
  }
}
