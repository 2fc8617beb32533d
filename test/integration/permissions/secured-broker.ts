/** A broker with ACLs, a schema registry and a console, whose user `alice` gets other permissions for each attempt. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { Acl } from '../../../src/client/admin/acls.ts';
import { allOrThrow } from '../../../src/client/admin/outcome.ts';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { Client } from '../../../src/client/public/client.ts';
import { listOffsets } from '../../../src/common/protocol/apis/list-offsets.ts';
import { saslAuthenticate } from '../../../src/common/protocol/apis/sasl-authenticate.ts';
import { saslHandshake } from '../../../src/common/protocol/apis/sasl-handshake.ts';
import { CLUSTER_NAME, ResourceType } from '../../../src/common/security/acl-types.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { clientRoutes } from '../../../src/tools/console/api/views/clients.ts';
import type { HistoryReader } from '../../../src/tools/console/history/history.ts';
import { sourcesOf } from '../../../src/tools/console/history/series-sources.ts';
import { type ConsoleClient, openConsole } from '../../harness/console/console-client.ts';
import { batchOf, produceTo } from '../../harness/protocol/partition-io.ts';
import { basic, registryAt } from '../../harness/protocol/registry-requests.ts';
import { TestConnection } from '../../harness/protocol/test-connection.ts';
import { type InProcessNode, makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';
import { unusedPort } from '../../harness/system/ports.ts';

/**
 * An operation, a resource type and, except for the cluster, a name: `read topic orders`. Alternatives are separated
 * by ` | `.
 */
export type Permission = string;

export const PASSWORD = 'password';
/** No session, lock or transaction may expire during the tests, because that would look like the effect of a request. */
export const LONG_MS = 900_000;
const MAX_ATTEMPTS = 3;
const SUPER_USER = { mechanism: 'PLAIN', username: 'admin', password: PASSWORD } as const;

const CONFIG = {
  'listener.security.protocol.map': 'SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
  'controller.listener.names': 'CONTROLLER',
  'inter.broker.listener.name': 'SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'sasl.mechanism.controller.protocol': 'PLAIN',
  'sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="${PASSWORD}" user_admin="${PASSWORD}" user_alice="${PASSWORD}";`,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:admin',
  'delegation.token.secret.key': 'key',
  // Allows a hanging transaction.
  'transaction.partition.verification.enable': 'false',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'group.streams.initial.rebalance.delay.ms': '0',
  ...Object.fromEntries(
    ['consumer', 'share', 'streams'].flatMap((type) => [
      [`group.${type}.session.timeout.ms`, `${LONG_MS}`],
      [`group.${type}.max.session.timeout.ms`, `${LONG_MS}`],
      [`group.${type}.assignment.interval.ms`, '0'],
    ]),
  ),
};

export class SecuredBroker implements AsyncDisposable {
  readonly node: InProcessNode;
  readonly services: BrokerServices;
  readonly controllerPort: number;
  /** The super user's. */
  readonly client: Client;
  admin!: TestConnection;
  /** A console as `sluice console` serves it. */
  console!: ConsoleClient;
  /** A console with the routes that only a broker's own console has. */
  brokerConsole!: ConsoleClient;

  private constructor(node: InProcessNode, services: BrokerServices, controllerPort: number) {
    this.controllerPort = controllerPort;
    this.node = node;
    this.services = services;
    this.client = new Client({ brokers: `127.0.0.1:${node.port}`, sasl: SUPER_USER });
  }

  /** Starts twice, so that the topic `idle` has a record in a log that is not open. */
  static async start(): Promise<SecuredBroker> {
    const dataDirectory = makeTemporaryDirectory('sluice-permissions');
    const controllerPort = await unusedPort();
    const config = { ...CONFIG, listeners: `SASL_PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${controllerPort}` };
    {
      await using earlier = await startTestBroker({ dataDirectory, config });
      const admin = await authenticate(earlier.port, 'admin');
      await makeTopic(admin, 'idle');
      await produceTo(admin, { topic: 'idle' }, batchOf(['secret-record']));
      admin.close();
    }
    let services!: BrokerServices;
    const onServices = (started: BrokerServices) => {
      services = started;
    };
    const node = await startTestBroker({ dataDirectory, config, schemaRegistry: true, onServices });
    const broker = new SecuredBroker(node, services, controllerPort);
    const cluster = { bootstrapServers: `127.0.0.1:${node.port}` };
    const history: HistoryReader = {
      read: async (subject) => ({ subject: `secret-history ${subject}` }) as never,
      sourcesOf: async (total) => {
        await using sampler = new Cluster({ ...cluster, sasl: SUPER_USER });
        return await sourcesOf(sampler, total);
      },
    };
    broker.admin = await authenticate(node.port, 'admin');
    broker.console = await openConsole(cluster);
    broker.brokerConsole = await openConsole(cluster, undefined, { history, routes: clientRoutes(() => []) });
    return broker;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.admin.close();
    await this.console[Symbol.asyncDispose]();
    await this.brokerConsole[Symbol.asyncDispose]();
    await this.client.close();
    await this.node.close();
    rmSync(this.node.dataDirectory, { recursive: true });
  }

  registryAs(user: string): ReturnType<typeof registryAt> {
    return registryAt(this.node.schemaRegistryUrl!, { headers: basic(user, PASSWORD) });
  }

  topicId(name: string): string {
    return this.services.quorum.image().topics.byName.get(name)!.id;
  }

  allowOnly(permissions: readonly Permission[]): Promise<void> {
    return this.#setAcls(permissions.map((permission) => aclOf('allow', permission)));
  }

  /** Unlike an ACL that allows, an ACL that denies implies no other operation. */
  allowAllExcept(permissions: readonly Permission[]): Promise<void> {
    const everything = Object.keys(ResourceType).map((type) => aclOf('allow', `all ${type} *`));
    return this.#setAcls([...everything, ...permissions.map((permission) => aclOf('deny', permission))]);
  }

  async #setAcls(acls: readonly Acl[]): Promise<void> {
    const admin = this.client.admin();
    allOrThrow(await admin.deleteAcls([{ principal: 'User:alice' }]));
    if (acls.length > 0) allOrThrow(await admin.createAcls(acls));
  }

  /**
   * Fails if `action` changes the metadata or appends to any log, including those of the coordinators. The broker also
   * appends in the background now and then, so an append counts only if it recurs when `action` is repeated.
   */
  async assertNoEffect(action: () => Promise<void>, prepare?: () => Promise<unknown>): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      await prepare?.();
      const [metadata, endOffsets] = [this.#metadata(), await this.#endOffsets()];
      await action();
      assert.deepEqual(this.#metadata(), metadata);
      const after = await this.#endOffsets();
      if (isDeepStrictEqual(after, endOffsets)) return;
      if (attempt === MAX_ATTEMPTS) assert.deepEqual(after, endOffsets);
    }
  }

  #metadata(): unknown {
    return { ...this.services.quorum.image(), offset: undefined };
  }

  #endOffsets(): Promise<unknown> {
    const topics = Array.from(this.services.quorum.image().topics.byName.values(), ({ name, partitions }) => ({
      name,
      partitions: partitions.map((_, partitionIndex) => ({ partitionIndex, timestamp: -1 })),
    }));
    return this.admin.request(listOffsets, 7, { replicaId: -1, topics });
  }
}

export async function authenticate(port: number, user: string): Promise<TestConnection> {
  const connection = new TestConnection(port);
  await connection.request(saslHandshake, 1, { mechanism: 'PLAIN' });
  const authBytes = Buffer.from(`\0${user}\0${PASSWORD}`);
  assert.equal((await connection.request(saslAuthenticate, 2, { authBytes }))['errorCode'], 0);
  return connection;
}

function aclOf(permission: Acl['permission'], text: Permission): Acl {
  const [operation, resourceType, name] = text.split(' ') as [Acl['operation'], Acl['resourceType'], string];
  const resourceName = resourceType === 'cluster' ? CLUSTER_NAME : name;
  return {
    principal: 'User:alice',
    host: '*',
    permission,
    operation,
    resourceType,
    resourceName,
    patternType: 'literal',
  };
}
