/** src/producer/index.js of the package. dd-trace wraps this function. */
import type { Producer } from '../index.ts';
import withTracedSends from './traced-sends.ts';

export default function createProducer({
  producer,
}: {
  readonly producer: Producer;
  readonly cluster: object;
}): Producer {
  const begin = producer.transaction;
  producer.transaction = async () => withTracedSends(await begin());
  return withTracedSends(producer);
}
