/** Compiled with the TypeScript of NestJS 9. Types that it cannot read would become `any`, and accept the wrong lines. */
import { type ConsumerConfig, type EachMessagePayload, Kafka, type KafkaConfig, logLevel, Partitioners } from 'kafkajs';

const kafka = new Kafka({ brokers: ['localhost:9092'], logLevel: logLevel.WARN });
const config: ConsumerConfig = { groupId: 'billing' };
const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });

void kafka.consumer(config).run({
  eachMessage: async ({ message }: EachMessagePayload) => {
    await producer.send({ topic: 'invoices', messages: [{ value: message.value }] });
  },
});

export const mechanism = ({ sasl }: KafkaConfig) => sasl?.mechanism;

// @ts-expect-error: the id is text
kafka.consumer({ groupId: 5 });
// @ts-expect-error: the topic is missing
void producer.send({ messages: [] });
