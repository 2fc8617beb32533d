/**
 * src/consumer/index.js of the package. dd-trace wraps this function, and Sentry rewrites the function expression `run` when
 * the file is loaded.
 */
import type { Consumer, ConsumerRunConfig } from '../index.ts';

export default function createConsumer({
  consumer,
}: {
  readonly consumer: Consumer;
  readonly cluster: object;
}): Consumer {
  const plain = { run: consumer.run };
  const run = async (config?: ConsumerRunConfig) => plain.run(config);
  return Object.assign(consumer, { run });
}
