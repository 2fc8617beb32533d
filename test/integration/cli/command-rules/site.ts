/** A secured cluster, a second broker and a folder, and everything in them that a command can change. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Client } from '../../../../src/client/public/client.ts';
import { eventually } from '../../../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../../../src/server/system/files/temporary-directory.ts';
import { LOOPBACK } from '../../../../src/testing/node-config.ts';
import { RunningCluster } from '../../../../src/testing/running-cluster.ts';
import { startCluster, type TestCluster, testCluster } from '../../../../src/testing/test-cluster.ts';
import { type CommandResult, type RunOptions, SluiceCommand } from '../../../harness/sluice/sluice-command.ts';

const MAX_POLLS = 600;
const POLL_MS = 50;

export class Site {
  readonly home: string;
  readonly cluster: TestCluster;
  /** The source of mirrors and schemas. It has two log directories and the bucket. */
  readonly other: TestCluster;
  readonly client: Client;
  readonly closing: AbortController = new AbortController();
  readonly #running: RunningCluster;
  readonly #otherClient: Client;
  readonly #command: SluiceCommand;

  private constructor(home: string, running: RunningCluster, other: TestCluster) {
    this.home = home;
    this.#running = running;
    this.cluster = testCluster(running);
    this.other = other;
    this.client = this.cluster.client();
    this.#otherClient = other.client();
    this.#command = new SluiceCommand({ cwd: home, configHome: join(home, 'config') });
  }

  /** `users` have no permissions yet. */
  static async start(users: readonly string[] = []): Promise<Site> {
    const home = makeTemporaryDirectory('sluice-rules');
    mkdirSync(join(home, 'bucket'));
    const [running, other] = await Promise.all([
      RunningCluster.start({
        host: LOOPBACK,
        brokers: 4,
        users: {
          admin: 'secret',
          ...Object.fromEntries(users.map((name) => [name, { password: 'secret', acls: [] }])),
        },
        schemaRegistry: true,
        config: {
          'delegation.token.secret.key': 'key',
          'auto.leader.rebalance.enable': false,
          'sluice.remote.storage.url': `file://${home}/bucket`,
          'remote.log.manager.task.interval.ms': 50,
        },
      }),
      startCluster({ schemaRegistry: true, config: { 'log.dirs': `${home}/disks/a,${home}/disks/b` } }),
    ]);
    writeFileSync(join(home, 'order.avsc'), '{"type":"record","name":"Order","fields":[]}');
    return new Site(home, running, other);
  }

  /** `HOME` is the folder, `OTHER` and `REGISTRY` are the addresses of the second broker, and `TOKEN` is the id of a token. */
  async run(
    line: string | readonly string[],
    { user = 'admin', ...options }: RunOptions & { readonly user?: string } = {},
  ): Promise<CommandResult> {
    const token = line.includes('TOKEN') ? (await this.client.admin().listDelegationTokens())[0]!.id : '';
    const places = {
      HOME: this.home,
      OTHER: this.other.bootstrapServers,
      REGISTRY: this.other.schemaRegistryUrl!,
      TOKEN: token,
    };
    const args = (typeof line === 'string' ? line.split(' ') : line).map((word) =>
      word.replace(/HOME|OTHER|REGISTRY|TOKEN/g, (name) => places[name as 'HOME']),
    );
    const login = {
      SLUICE_BROKERS: this.cluster.broker(1).address,
      SLUICE_SECURITY_PROTOCOL: 'SASL_PLAINTEXT',
      SLUICE_SASL_MECHANISM: 'SCRAM-SHA-256',
      SLUICE_SASL_USERNAME: user,
      SLUICE_SASL_PASSWORD: 'secret',
    };
    return this.#command.run(args, { environment: line.includes(' -b ') ? {} : login, ...options });
  }

  async output(line: string, options?: RunOptions): Promise<string> {
    const { code, stdout, stderr } = await this.run(line, options);
    assert.equal(code, 0, `${line}: ${stderr}`);
    await this.settle();
    return stdout;
  }

  /** A command returns when the controller has its change. Some brokers learn of it later. */
  settle(): Promise<void> {
    return this.#running.settle();
  }

  /** Schemas and the schedules of queues are records, so the ends of the logs show their changes. */
  async state(): Promise<unknown> {
    const admin = this.client.admin();
    const [all, groups, mirrors] = await Promise.all([admin.listTopics(), admin.listGroups(), admin.listMirrors()]);
    const topics = all.filter(({ name }) => !name.startsWith('__')).sort((a, b) => a.name.localeCompare(b.name));
    const ids = groups.map(({ id }) => id).sort();
    const offsets = topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partition }) => ({ topic, partition })),
    );
    return Promise.all([
      topics.map(({ name, partitions }) => [name, partitions.map(({ leader, replicas }) => [leader, replicas])]),
      ...(['earliest', 'latest'] as const).map((at) => admin.listOffsets(offsets.map((each) => ({ ...each, at })))),
      admin
        .describeConfigs([
          { type: 'broker', name: '' },
          ...topics.map(({ name }) => ({ type: 'topic' as const, name })),
          ...ids.map((name) => ({ type: 'group' as const, name })),
        ])
        .then((outcomes) => outcomes.map((each) => each.ok && each.entries.map(({ value }) => value).join())),
      ids,
      Promise.all(groups.flatMap(({ id, type }) => (type === 'share' ? [] : admin.groupOffsets(id)))).then((each) =>
        each.map((offsetsOfGroup) => offsetsOfGroup.map(({ topic, offset }) => `${topic}@${offset}`).join()).sort(),
      ),
      admin.listUsers(),
      admin.describeAcls(),
      admin.describeQuotas(),
      admin.listDelegationTokens(),
      admin.describeCluster().then(({ brokers }) => brokers.map(({ id }) => id).sort()),
      Promise.all(mirrors.map(({ name }) => admin.describeMirror(name))).then((each) =>
        each.map(({ name, state, maxBytesPerSecond }) => [name, state === 'paused', maxBytesPerSecond]),
      ),
      this.#otherClient
        .admin()
        .listTopics()
        .then(({ length }) => length),
      this.output('cluster features'),
      this.#files(),
    ]);
  }

  async waitForChange(before: unknown): Promise<void> {
    // Reading the state fails while only some brokers know that a topic was created or deleted.
    await this.waitFor('a change', async () => !isDeepStrictEqual(await eventually(() => this.state()), before));
  }

  async waitFor(what: string, isDone: () => Promise<boolean>): Promise<void> {
    for (let polls = 0; !(await isDone()); polls++) {
      assert.ok(polls < MAX_POLLS, `waited in vain for ${what}`);
      await sleep(POLL_MS);
    }
  }

  async close(): Promise<void> {
    this.closing.abort();
    await Promise.all([this.cluster.close(), this.other.close()]);
    rmSync(this.home, { recursive: true, force: true });
  }

  /** Brokers write on their own inside the folders of partitions, and keep notes in the bucket. */
  #files(): string[] {
    return readdirSync(this.home, { recursive: true, encoding: 'utf8' })
      .filter((path) => !path.startsWith('disks') || /^disks.\w.[\w-]+-\d+$/.test(path))
      .filter((path) => !/^bucket.(\.?sluice-(?!sole-cluster)|[\w-]+[/\\])/.test(path))
      .map((path) => {
        const stats = statSync(join(this.home, path), { throwIfNoEntry: false });
        return stats?.isFile() ? `${path} ${stats.size}` : path;
      })
      .sort();
  }
}
