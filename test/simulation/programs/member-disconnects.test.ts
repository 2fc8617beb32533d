/**
 * The members of a group lose their connections, freeze, are cut off together, and crash.
 * No member that returns in time may be removed, and a crashed one must be removed within seconds.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Random } from '../../../src/common/base/random.ts';
import { forEachSeed } from '../../../src/common/base/random-tests.test-support.ts';
import { DisconnectDetector } from '../../../src/server/coordinator/group/disconnect-detector.ts';
import { MemberConnection } from '../../../src/server/coordinator/group/member-connection.ts';
import { replace } from '../planted-bug.ts';
import { ClientProcess } from './client-process.ts';
import { NAMES } from './native-program.ts';
import { PLAIN } from './plain-program.ts';
import { ProgramRun } from './program-run.ts';

const { topic } = NAMES;
const GROUP = 'billing';
const PARTITIONS = 4;
const STEPS = 8;
const PROTOCOLS = ['classic', 'consumer'] as const;
/** From a crash until the other members own all partitions. */
const TAKEOVER_MS = { classic: 12_000, consumer: 15_000 };
/** Long enough for a needless removal to show, and for the heartbeat interval to be observed. */
const CALM_MS = 20_000;

interface Member {
  readonly process: ClientProcess;
  readonly partitions: Set<number>;
}

class DisconnectingGroup {
  readonly #run: ProgramRun;
  readonly #random: Random;
  readonly #protocol: (typeof PROTOCOLS)[number];
  readonly #members: Member[] = [];
  #started = 0;

  readonly steps: Readonly<Record<string, () => Promise<unknown>>> = {
    'reset some connections': async () => {
      for (let count = 0; count < 10; count++) {
        this.#run.world.network.resetConnection(this.#anyMember().process.host);
        await this.#run.sleep(this.#random.below(2000));
      }
    },
    // The next heartbeat is the member's return, so the freeze must end within the three seconds that it gets on top.
    'disconnect and freeze a member': () => this.#disconnect(this.#anyMember(), this.#random.below(2500)),
    // A proxy closes its connections one by one, and the members come back in any order.
    'restart a proxy': () => {
      const downMs = this.#random.below(20_000);
      const cutOff = async (member: Member): Promise<void> => {
        await this.#run.sleep(this.#random.below(3000));
        await this.#disconnect(member, 3000 + downMs + this.#random.below(8000));
      };
      return Promise.all(this.#members.map(cutOff));
    },
    'freeze a member without disconnecting it': async () => {
      await this.#anyMember().process.block(this.#random.below(30_000));
      // Until the coordinator has forgotten the gap, it would wait longer for this member.
      await this.#run.sleep(70_000);
    },
    'crash a member': () => this.#crash({ restartsAfterMs: undefined }),
    'crash and restart a member': () => this.#crash({ restartsAfterMs: this.#random.below(2000) }),
  };

  constructor(run: ProgramRun) {
    this.#run = run;
    this.#random = run.world.randomFor('disconnects');
    this.#protocol = PROTOCOLS[run.program.seed % PROTOCOLS.length]!;
  }

  async play(names = Object.keys(this.steps)): Promise<void> {
    const size = 2 + this.#random.below(2);
    for (let count = 0; count < STEPS; count++) {
      while (this.#members.length < size) this.#start();
      await this.#run.sleep(CALM_MS + this.#random.below(5000));
      const before = await this.#memberIds();
      assert.equal(before.size, size);
      const name = names[this.#random.below(names.length)]!;
      await this.steps[name]!();
      await this.#run.sleep(CALM_MS);
      const after = await this.#memberIds();
      for (const { host } of this.#members.map(({ process }) => process)) {
        if (before.has(host)) assert.equal(after.get(host), before.get(host), `"${name}" got ${host} removed`);
      }
    }
  }

  #start(): void {
    const process = new ClientProcess(this.#run.world, `m${this.#started++}`);
    const partitions = new Set<number>();
    const consumer = process.client({ logger: { warn: () => undefined } }).consumer({
      groupId: GROUP,
      topics: [topic],
      groupProtocol: this.#protocol,
      onAssigned: (assigned) => {
        for (const { partition } of assigned) partitions.add(partition);
      },
      onRevoked: (revoked) => {
        for (const { partition } of revoked) partitions.delete(partition);
      },
      // A member of the consumer protocol keeps its ID when it rejoins.
      onLost: () => void this.#run.world.unhandled.push(new Error(`a step got ${process.host} removed`)),
    });
    void consumer.run(() => undefined);
    this.#members.push({ process, partitions });
  }

  async #disconnect({ process }: Member, forMs: number): Promise<void> {
    process.suspend();
    while (this.#run.world.network.resetConnection(process.host));
    await process.block(forMs);
  }

  async #crash({ restartsAfterMs }: { readonly restartsAfterMs: number | undefined }): Promise<void> {
    this.#members.splice(this.#random.below(this.#members.length), 1)[0]!.process.kill();
    if (restartsAfterMs !== undefined) void this.#run.sleep(restartsAfterMs).then(() => this.#start());
    await this.#run.sleep(TAKEOVER_MS[this.#protocol]);
    const owned = this.#members.flatMap(({ partitions }) => [...partitions]);
    assert.equal(new Set(owned).size, PARTITIONS, `the other members own only ${owned} after a crash`);
  }

  #anyMember(): Member {
    return this.#members[this.#random.below(this.#members.length)]!;
  }

  async #memberIds(): Promise<Map<string, string>> {
    const { members } = await this.#run.admin.describeGroup(GROUP);
    return new Map(members.map(({ clientId, memberId }) => [clientId, memberId]));
  }
}

async function simulate(seed: number, steps?: string[]): Promise<void> {
  const run = new ProgramRun({ ...PLAIN, seed, partitions: PARTITIONS, backlog: [] });
  try {
    const playing = run.prepare().then(() => new DisconnectingGroup(run).play(steps));
    await run.world.runUntilSettled(playing, 3_600_000);
  } finally {
    await run.world.close();
  }
}

test('no member that returns in time is removed, and a crashed one is replaced within seconds', () =>
  forEachSeed({ quick: 2, thorough: 6 }, (seed) => simulate(seed)));

const PLANTED_BUGS: [title: string, step: string, plant: (context: TestContext) => void][] = [
  [
    'a closed connection counts as a witness',
    'restart a proxy',
    (context) => context.after(replace(MemberConnection.prototype, 'isOpen', { get: () => true })),
  ],
  [
    'a return goes unnoticed',
    'disconnect and freeze a member',
    (context) => context.after(replace(DisconnectDetector.prototype, 'onReturn', { value: () => undefined })),
  ],
];

for (const [title, step, plant] of PLANTED_BUGS) {
  test(`the simulation detects an injected bug: ${title}`, async (context) => {
    plant(context);
    await assert.rejects(simulate(1, [step]), /got m\d+ removed/);
  });
}
