/** The names that fragments of the documentation use without declaring them. */
declare const Client: typeof import('sluice').Client;
declare const Kafka: typeof import('sluice/kafkajs').Kafka;
declare const readFileSync: typeof import('node:fs').readFileSync;

declare const client: import('sluice').Client;
declare const admin: import('sluice').Admin;
declare const producer: import('sluice').Producer<string | Uint8Array, string | Uint8Array>;
declare const consumer: import('sluice').Consumer<Buffer, Buffer>;
declare const queue: import('sluice').Queue<{ to: string }>;
declare const kafka: import('sluice/kafkajs').Kafka;
declare const server: import('node:http').Server;

declare function send(email: unknown, options?: { signal: AbortSignal }): Promise<{ status: number }>;
declare function ship(order: unknown): Promise<void>;
declare const protobuf: typeof import('sluice').protobuf;
declare const OrderSchema: import('sluice').ProtobufEsSchema<{ id: bigint }>;
declare const text: string;
declare const root: { lookupType(name: string): import('sluice').ProtobufJsType<{ id: bigint }> };
declare const env: Record<string, string>;
declare function generateAuthToken(options: { region: string }): Promise<{ token: string }>;
declare const order: { id: number | bigint };
