/**
 * Runs Apache Kafka and Sluice side by side. Sends both the same requests, compares their responses field by field after
 * normalisation, and collects the differences. known-differences.ts lists the deliberate ones.
 */
import { rmSync } from 'node:fs';
import { ZERO_UUID } from '../../../src/common/base/uuid.ts';
import { createTopics } from '../../../src/common/protocol/apis/create-topics.ts';
import { listOffsets } from '../../../src/common/protocol/apis/list-offsets.ts';
import { metadata } from '../../../src/common/protocol/apis/metadata.ts';
import { saslAuthenticate } from '../../../src/common/protocol/apis/sasl-authenticate.ts';
import { saslHandshake } from '../../../src/common/protocol/apis/sasl-handshake.ts';
import type { Api } from '../../../src/common/protocol/schema.ts';
import { type EmbeddedBroker, startBroker } from '../../../src/index.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startApacheKafka } from '../kafka/apache-kafka.ts';
import { type Body, type RequestResult, TestConnection } from '../protocol/test-connection.ts';
import type { RunningBroker } from '../system/running-broker.ts';
import type { BatchView } from './batches.ts';
import { type Comparable, compare } from './compare.ts';
import { type FoundDifference, findKnownDifference } from './known-differences.ts';
import { Normaliser } from './normalise.ts';

/** The connection to one of the two brokers. */
export interface BrokerClient {
  readonly name: 'kafka' | 'sluice';
  readonly connection: TestConnection;
  readonly normaliser: Normaliser;
  /** The ids of the topics that responses have named. */
  readonly topicIds: Map<string, string>;
  /** Authenticates with SASL/PLAIN on each new connection. */
  readonly credentials?: Credentials | undefined;
}

export interface Credentials {
  readonly username: string;
  readonly password: string;
}

/** A request body, or a function if the body contains ids that differ between the brokers. */
export type BodyOrFunction = Body | ((broker: BrokerClient) => Body);

export interface CompareOptions {
  readonly timeoutMs?: number;
  /** Selects the part of a response that is compared. By default all of it is. */
  readonly select?: (body: Body) => unknown;
  /** How record batches are compared. By default all their bytes are. */
  readonly batches?: BatchView;
  /** Retries the request while the responses differ, because Kafka's broker applies metadata changes with a delay. */
  readonly retry?: boolean;
}

interface BrokerProcesses {
  readonly dataDir: string;
  readonly kafka: RunningBroker;
  readonly sluice: EmbeddedBroker;
}

export interface Responses {
  readonly kafka: RequestResult;
  readonly sluice: RequestResult;
}

export interface TopicSpec {
  readonly name: string;
  readonly partitions?: number;
  readonly configs?: Readonly<Record<string, string>>;
}

/** The settings of both brokers. All others have their defaults, so that these are compared too. */
const SETTINGS: Readonly<Record<string, string>> = {
  'node.id': '1',
  // The first member of each group would wait for this delay.
  'group.initial.rebalance.delay.ms': '0',
  // Kafka's defaults, which `startBroker` shortens.
  'group.consumer.assignment.interval.ms': '1000',
  'group.share.assignment.interval.ms': '1000',
  'group.streams.assignment.interval.ms': '1000',
  'group.streams.initial.rebalance.delay.ms': '3000',
};
const RESPONSE_TIMEOUT_MS = 10_000;
const RETRY_TIMEOUT_MS = 10_000;
const POLL_MS = 10;

export class BrokerPair {
  readonly kafka: BrokerClient;
  readonly sluice: BrokerClient;
  readonly differences: FoundDifference[] = [];
  /** Lets tests check that a scenario has compared anything. */
  comparisonCount = 0;
  readonly #processes: BrokerProcesses;

  private constructor(processes: BrokerProcesses, kafka: BrokerClient, sluice: BrokerClient) {
    this.#processes = processes;
    this.kafka = kafka;
    this.sluice = sluice;
  }

  static async start(
    classPath: string,
    options: {
      readonly settings?: Readonly<Record<string, string>>;
      /** Further settings of Kafka, for its controller. */
      readonly kafkaSettings?: Readonly<Record<string, string>>;
      readonly credentials?: Credentials;
    } = {},
  ): Promise<BrokerPair> {
    const settings = { ...SETTINGS, ...options.settings };
    const kafka = await startApacheKafka({ classPath, settings: { ...settings, ...options.kafkaSettings } });
    // Without a directory of its own, the broker would opt out of the fsync, and describe that as a static config.
    const dataDir = makeTemporaryDirectory('sluice-pair');
    try {
      const sluice = await startBroker({ host: '127.0.0.1', config: settings, dataDir });
      const { credentials } = options;
      const clients = [createClient('kafka', kafka.port), createClient('sluice', sluice.port)] as const;
      const [kafkaClient, sluiceClient] = clients.map((client): BrokerClient => ({ ...client, credentials }));
      return new BrokerPair({ kafka, sluice, dataDir }, kafkaClient!, sluiceClient!);
    } catch (error) {
      await kafka.remove();
      rmSync(dataDir, { recursive: true });
      throw error;
    }
  }

  /** The same brokers, over connections of another user. Topic ids that one user has seen are known for all. */
  as(credentials: Credentials): BrokerPair {
    const forUser = (client: BrokerClient): BrokerClient => {
      return { ...client, connection: client.connection.clone(), credentials };
    };
    return new BrokerPair(this.#processes, forUser(this.kafka), forUser(this.sluice));
  }

  get brokers(): readonly BrokerClient[] {
    return [this.kafka, this.sluice];
  }

  /** Sends a request to both brokers and compares the responses. `description` names the request within its scenario. */
  async compare(
    description: string,
    api: Api,
    version: number,
    body: BodyOrFunction,
    options: CompareOptions = {},
  ): Promise<Responses> {
    const { select = (whole: Body) => whole, retry = false } = options;
    const request = `${description}: ${api.name} v${version}`;
    const normalise = (broker: BrokerClient, response: RequestResult): Comparable => {
      broker.normaliser.batches = options.batches ?? 'bytes';
      return response.kind === 'response' ? broker.normaliser.normalise(select(response.body)) : response.kind;
    };
    const deadline = retry ? performance.now() + RETRY_TIMEOUT_MS : 0;
    for (;;) {
      const responses = await this.sendToBoth(api, version, body, options.timeoutMs);
      const differences = compare(normalise(this.kafka, responses.kafka), normalise(this.sluice, responses.sluice)).map(
        (difference): FoundDifference => ({ ...difference, request }),
      );
      const isUnexpected = differences.some((difference) => findKnownDifference(difference) === undefined);
      if (!isUnexpected || performance.now() >= deadline) {
        this.comparisonCount++;
        this.differences.push(...differences);
        return responses;
      }
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  /** Calls `compare` for every version that Sluice supports. */
  async compareAllVersions(
    description: string,
    api: Api,
    body: Body | ((broker: BrokerClient, version: number) => Body),
    options: CompareOptions & { readonly from?: number } = {},
  ): Promise<void> {
    for (let version = options.from ?? api.request.versions.from; version <= api.request.versions.to; version++) {
      const versionBody = (broker: BrokerClient) => (typeof body === 'function' ? body(broker, version) : body);
      await this.compare(description, api, version, versionBody, options);
    }
  }

  /** Sends a request to both brokers without a comparison. */
  async sendToBoth(
    api: Api,
    version: number,
    body: BodyOrFunction,
    timeoutMs = RESPONSE_TIMEOUT_MS,
  ): Promise<Responses> {
    const send = async (broker: BrokerClient): Promise<RequestResult> => {
      await authenticate(broker);
      const requestBody = typeof body === 'function' ? body(broker) : body;
      const response = await broker.connection.send(api, version, requestBody, timeoutMs);
      if (response.kind === 'response') recordTopicIds(response.body, broker.topicIds);
      return response;
    };
    const [kafka, sluice] = await Promise.all([send(this.kafka), send(this.sluice)]);
    return { kafka, sluice };
  }

  /** Sends the same bytes to both brokers and compares the decoded responses. */
  async compareRawResponses(
    description: string,
    requestFrame: Buffer,
    decode: (responseFrame: Buffer) => Comparable,
    timeoutMs = RESPONSE_TIMEOUT_MS,
  ): Promise<void> {
    const send = async (broker: BrokerClient): Promise<Comparable> => {
      await broker.connection.write(requestFrame);
      const response = await broker.connection.read(timeoutMs);
      return response.kind === 'frame' ? decode(response.frame) : response.kind;
    };
    const [kafka, sluice] = await Promise.all([send(this.kafka), send(this.sluice)]);
    this.compareValues(description, kafka, sluice);
  }

  compareValues(request: string, kafka: Comparable, sluice: Comparable): void {
    this.comparisonCount++;
    for (const difference of compare(kafka, sluice)) this.differences.push({ ...difference, request });
  }

  /** Creates topics on both brokers and waits until they have leaders. */
  async createTopics(...topics: readonly TopicSpec[]): Promise<void> {
    const newTopics = topics.map(({ name, partitions, configs }) => ({
      name,
      numPartitions: partitions ?? 1,
      replicationFactor: 1,
      assignments: [],
      configs: Object.entries(configs ?? {}).map(([key, value]) => ({ name: key, value })),
    }));
    const responses = await this.sendToBoth(createTopics, 7, { topics: newTopics, timeoutMs: 10_000 });
    for (const response of [responses.kafka, responses.sluice]) {
      const results = (response.kind === 'response' ? response.body['topics'] : []) as {
        name: string;
        errorCode: number;
      }[];
      for (const { name, errorCode } of results) {
        if (errorCode !== 0) throw new Error(`cannot create topic ${name}: error ${errorCode}`);
      }
    }
    for (const topic of topics) await this.waitForTopic(topic.name, topic.partitions ?? 1);
  }

  /** Waits until all partitions of a topic have a leader on both brokers. */
  async waitForTopic(name: string, partitionCount = 1): Promise<void> {
    const partitions = Array.from({ length: partitionCount }, (_, partitionIndex) => ({
      partitionIndex,
      timestamp: -1,
    }));
    const body = { replicaId: -1, topics: [{ name, partitions }] };
    await this.waitUntil(listOffsets, 7, body, (response) => {
      const [topic] = response['topics'] as { partitions: { errorCode: number }[] }[];
      return topic!.partitions.every(({ errorCode }) => errorCode === 0);
    });
    // The response contains the id of the topic.
    await this.sendToBoth(metadata, 12, { topics: [{ name }], allowAutoTopicCreation: false });
  }

  /** Repeats a request until the responses of both brokers meet a condition. */
  async waitUntil(api: Api, version: number, body: BodyOrFunction, isMet: (response: Body) => boolean): Promise<void> {
    const deadline = performance.now() + RETRY_TIMEOUT_MS;
    for (;;) {
      const { kafka, sluice } = await this.sendToBoth(api, version, body);
      if (kafka.kind !== 'response' || sluice.kind !== 'response') throw new Error(`${api.name}: no response`);
      if (isMet(kafka.body) && isMet(sluice.body)) return;
      if (performance.now() > deadline) {
        const bodies = `kafka ${JSON.stringify(kafka.body)}\nsluice ${JSON.stringify(sluice.body)}`;
        throw new Error(`${api.name} did not return the expected response within ${RETRY_TIMEOUT_MS} ms:\n${bodies}`);
      }
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  disconnect(): void {
    for (const { connection } of this.brokers) connection.close();
  }

  async stop(): Promise<void> {
    this.disconnect();
    await Promise.all([this.#processes.kafka.remove(), this.#processes.sluice.close()]);
    rmSync(this.#processes.dataDir, { recursive: true });
  }
}

function createClient(name: BrokerClient['name'], port: number): BrokerClient {
  const topicIds = new Map<string, string>();
  return { name, connection: new TestConnection(port), normaliser: new Normaliser(port, topicIds), topicIds };
}

async function authenticate({ connection, credentials }: BrokerClient): Promise<void> {
  if (credentials === undefined || connection.isOpen) return;
  const { username, password } = credentials;
  await connection.request(saslHandshake, 1, { mechanism: 'PLAIN' });
  const authBytes = Buffer.from(`\0${username}\0${password}`);
  const { errorCode, errorMessage } = await connection.request(saslAuthenticate, 2, { authBytes });
  if (errorCode !== 0) throw new Error(`${username} cannot log in: ${errorMessage}`);
}

/** Collects the topic ids from all structs of a response that contain a name and an id. */
function recordTopicIds(value: unknown, ids: Map<string, string>): void {
  if (Array.isArray(value)) {
    for (const element of value) recordTopicIds(element, ids);
    return;
  }
  if (value === null || typeof value !== 'object' || Buffer.isBuffer(value)) return;
  const { name, topicId, errorCode } = value as { name?: unknown; topicId?: unknown; errorCode?: unknown };
  const hasId = typeof topicId === 'string' && topicId !== ZERO_UUID && errorCode === 0;
  if (hasId && typeof name === 'string' && name !== '') ids.set(name, topicId);
  for (const field of Object.values(value)) recordTopicIds(field, ids);
}
