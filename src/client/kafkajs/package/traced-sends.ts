/**
 * src/producer/messageProducer.js of the package. Sentry rewrites the function expression `sendBatch` of this file when it
 * is loaded, so every record must pass it once.
 */
import type { Producer, ProducerBatch, ProducerRecord } from '../index.ts';

export default function withTracedSends<T extends Pick<Producer, 'send' | 'sendBatch'>>(sender: T): T {
  const plain = { send: sender.send, sendBatch: sender.sendBatch };
  const sendBatch = async (batch: ProducerBatch) => plain.sendBatch(batch);
  const send = async (record: ProducerRecord) => {
    if (!Array.isArray(record?.messages)) return plain.send(record);
    const { topic, messages, acks, timeout, compression } = record;
    return sendBatch({ acks, timeout, compression, topicMessages: [{ topic, messages }] });
  };
  return Object.assign(sender, { send, sendBatch });
}
