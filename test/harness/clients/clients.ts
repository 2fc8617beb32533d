/**
 * The Kafka clients under test, with the features of each. `findClient` may download or build a client.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { kafkaClassPath } from '../kafka/kafka-jars.ts';
import { clientsDirectory, codePath } from '../system/paths.ts';
import {
  type Available,
  findFranzGo,
  findJavaClient,
  findKcat,
  findNodeClient,
  findPythonClient,
  type Invocation,
} from '../system/toolchain.ts';
import type { Acks, Client, CodecName, OperationName, ProgramClientOptions } from './client.ts';
import { programClient } from './client.ts';
import { KCAT_OPERATIONS, kcatClient } from './kcat.ts';
import { findSuccessor } from './successors.ts';

export type ClientName =
  | 'sluice'
  | 'sluice-kafkajs'
  | 'kcat'
  | 'confluent-kafka'
  | 'franz-go'
  | 'java'
  | 'kafkajs'
  | 'platformatic'
  | 'platformatic-2';
/** Makes a client for the cluster at `bootstrap`. */
export type ClientFactory = (bootstrap: string, settings?: Readonly<Record<string, string>>) => Client;

const ALL_CODECS: readonly CodecName[] = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];
const ALL_ACKS: readonly Acks[] = [0, 1, -1];
const ADMINISTRATION: readonly OperationName[] = [
  'createTopics',
  'deleteTopics',
  'describeTopics',
  'listTopics',
  'describeCluster',
  'describeConfigs',
  'alterConfigs',
  'createPartitions',
  'deleteRecords',
  'listOffsets',
];
const INTERNALS: readonly OperationName[] = ['describeProducers', 'describeLogDirs', 'listConfigResources'];
const TRANSACTIONS: readonly OperationName[] = ['openProducer', 'send', 'endTransaction', 'pause'];

type ClientFeatures = Omit<ProgramClientOptions, 'invocation' | 'bootstrap' | 'settings' | 'name'>;

const CLIENT_FEATURES: Record<Exclude<ClientName, 'kcat'>, ClientFeatures> = {
  'confluent-kafka': {
    operations: new Set([...ADMINISTRATION, 'produce', 'runTransactions', 'consume']),
    codecs: ALL_CODECS,
    acks: ALL_ACKS,
    idempotence: true,
    headers: 'any',
  },
  'franz-go': {
    operations: new Set([...ADMINISTRATION, ...INTERNALS, 'produce', 'runTransactions', 'consume']),
    codecs: ALL_CODECS,
    acks: ALL_ACKS,
    idempotence: true,
    headers: 'any',
  },
  java: {
    operations: new Set([
      ...ADMINISTRATION,
      ...INTERNALS,
      ...TRANSACTIONS,
      'produce',
      'runTransactions',
      'consume',
      'tool',
    ]),
    codecs: ALL_CODECS,
    acks: ALL_ACKS,
    idempotence: true,
    headers: 'any',
  },
  sluice: {
    operations: new Set([...ADMINISTRATION, ...INTERNALS, 'produce', 'runTransactions', 'consume']),
    codecs: ALL_CODECS,
    acks: ALL_ACKS,
    idempotence: true,
    headers: 'any',
  },
  // kafkajs and @platformatic/kafka read only through consumer groups, which groups.test.ts covers.
  kafkajs: {
    operations: new Set([...ADMINISTRATION, 'produce', 'runTransactions']),
    codecs: ALL_CODECS,
    acks: ALL_ACKS,
    idempotence: true,
    headers: 'any',
  },
  'sluice-kafkajs': {
    operations: new Set([...ADMINISTRATION, 'produce', 'runTransactions']),
    codecs: ALL_CODECS,
    acks: ALL_ACKS,
    idempotence: true,
    headers: 'any',
  },
  platformatic: {
    operations: new Set([...ADMINISTRATION, 'produce', 'runTransactions']),
    codecs: ALL_CODECS,
    acks: ALL_ACKS,
    idempotence: true,
    headers: 'unique',
  },
  'platformatic-2': {
    operations: new Set([...ADMINISTRATION, 'produce', 'runTransactions']),
    codecs: ALL_CODECS,
    acks: ALL_ACKS,
    idempotence: true,
    headers: 'unique',
  },
};

/** The operations that a client supports. This needs no installed client. */
export function operationsOf(name: ClientName): ReadonlySet<OperationName> {
  return name === 'kcat' ? KCAT_OPERATIONS : CLIENT_FEATURES[name].operations;
}

const searches = new Map<ClientName, Promise<Available<ClientFactory>>>();

export function findClient(name: ClientName): Promise<Available<ClientFactory>> {
  let search = searches.get(name);
  if (search === undefined) {
    search = name === 'kcat' ? findKcatClient() : findProgramClient(name);
    searches.set(name, search);
  }
  return search;
}

/** The first of these clients that is available. */
export async function findFirst(names: readonly ClientName[]): Promise<Available<ClientFactory>> {
  const reasons: string[] = [];
  for (const name of names) {
    const candidate = await findClient(name);
    if (candidate.value !== undefined) return candidate;
    reasons.push(candidate.reason);
  }
  return { reason: reasons.join('; ') };
}

async function findKcatClient(): Promise<Available<ClientFactory>> {
  const { value: command, reason } = await findKcat();
  if (command === undefined) return { reason: reason ?? '' };
  return { value: (bootstrap, settings = {}) => kcatClient({ command, bootstrap, settings }) };
}

async function findProgramClient(name: Exclude<ClientName, 'kcat'>): Promise<Available<ClientFactory>> {
  const { value: invocation, reason } = await findInvocation(name);
  if (invocation === undefined) return { reason: reason ?? '' };
  return {
    value: (bootstrap, settings = {}) =>
      programClient({ ...CLIENT_FEATURES[name], name, invocation, bootstrap, settings }),
  };
}

/** The program for Sluice's own client. */
function sluiceProgram(): Invocation {
  return { command: process.execPath, parameters: [codePath('test/harness/clients/sluice-client.ts')] };
}

/** The program for kafkajs, with a module hook that replaces its import of `kafkajs` by `sluice/kafkajs`. */
async function findSluiceKafkajsProgram(): Promise<Available<Invocation>> {
  const { value, reason } = await findNodeClient('kafkajs');
  if (value === undefined) return { reason };
  const flags = redirectFlags('kafkajs', codePath('src/client/kafkajs/index.ts'));
  return { value: { ...value, parameters: [...flags, ...value.parameters] } };
}

/** The program for @platformatic/kafka 1, with version 2 and its Node. */
async function findPlatformatic2Program(): Promise<Available<Invocation>> {
  const { value, reason } = await findSuccessor('platformatic');
  if (value === undefined) return { reason };
  const name = '@platformatic/kafka';
  const flags = redirectFlags(name, join(value.directory, 'node_modules', name, 'dist', 'index.js'));
  return { value: { command: value.node, parameters: [...flags, join(clientsDirectory, 'node', 'platformatic.js')] } };
}

/** Node flags that redirect imports of a package to the file at `path`. */
function redirectFlags(name: string, path: string): string[] {
  const hook = `export const resolve = (specifier, context, next) =>
    specifier === '${name}' ? { url: '${pathToFileURL(path).href}', shortCircuit: true } : next(specifier, context);`;
  const register = `import { register } from 'node:module'; register(${JSON.stringify(dataUrl(hook))});`;
  return ['--import', dataUrl(register)];
}

function dataUrl(program: string): string {
  return `data:text/javascript,${encodeURIComponent(program)}`;
}

async function findInvocation(name: Exclude<ClientName, 'kcat'>): Promise<Available<Invocation>> {
  switch (name) {
    case 'sluice':
      return { value: sluiceProgram() };
    case 'confluent-kafka':
      return findPythonClient();
    case 'franz-go':
      return findFranzGo();
    case 'java':
      return findJavaClient(await kafkaClassPath());
    case 'sluice-kafkajs':
      return findSluiceKafkajsProgram();
    case 'platformatic-2':
      return findPlatformatic2Program();
    case 'kafkajs':
    case 'platformatic':
      return findNodeClient(name);
  }
}
