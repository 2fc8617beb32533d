/** Gives each record a span that lasts until it is acknowledged, and puts the span's context into its headers. */
import type { DeliveryCallback, ProducerCore } from '../producer/producer-core.ts';
import type { ProducerRecord } from '../producer/producer-record.ts';
import { markFailed, messagingAttributes, OpenTelemetry, SPAN_KIND } from './open-telemetry.ts';

/** The producer methods that accept records. */
export type RecordSink = Pick<ProducerCore, 'deliver' | 'write'>;

/** Returns the producer unwrapped if the application has not set up OpenTelemetry. */
export function tracedProducer(producer: ProducerCore, clientId: string | undefined): RecordSink {
  const telemetry = OpenTelemetry.find();
  if (telemetry === undefined) return producer;

  const inSpan = <T>(record: ProducerRecord, callback: DeliveryCallback, send: Send<T>): T => {
    const attributes = messagingAttributes('send', record.topic, clientId);
    if (record.value === null) attributes['messaging.kafka.message.tombstone'] = true;
    const options = { kind: SPAN_KIND.producer, attributes };
    const { span, context } = telemetry.startSpan(`send ${record.topic}`, options, telemetry.activeContext);
    try {
      return send({ ...record, headers: telemetry.inject(context, record.headers ?? []) }, (error, receipt, batch) => {
        if (receipt === undefined) markFailed(span, error);
        else {
          span.setAttributes({
            'messaging.destination.partition.id': String(receipt.partition),
            'messaging.kafka.offset': receipt.offset < 0 ? undefined : receipt.offset,
          });
        }
        span.end();
        callback(error, receipt, batch);
      });
    } catch (error) {
      markFailed(span, error);
      span.end();
      throw error;
    }
  };
  const reportFailure =
    ({ dependent }: ProducerRecord): DeliveryCallback =>
    (error) => {
      if (error !== undefined) producer.reportWriteFailure(error, dependent);
    };
  return {
    deliver: (record, callback, call) => inSpan(record, callback, (each, done) => producer.deliver(each, done, call)),
    write: (record, callback) =>
      inSpan(record, callback ?? reportFailure(record), (each, done) => producer.write(each, done)),
  };
}

type Send<T> = (record: ProducerRecord, callback: DeliveryCallback) => T;
