/**
 * Runs the members of a consumer group as processes of different clients. Each process prints its assignments, revocations,
 * reads and commits. From these reports tests find out whether two members ever owned the same partition.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { kafkaClassPath } from '../kafka/kafka-jars.ts';
import { clientsDirectory, codePath } from '../system/paths.ts';
import { endWithThisProcess } from '../system/program.ts';
import {
  type Available,
  absent,
  findFranzGo,
  findJavaClient,
  findNodeClient,
  findPythonClient,
  type Invocation,
} from '../system/toolchain.ts';
import { OffsetSet } from './offset-set.ts';

export type MemberClient = 'sluice' | 'confluent-kafka' | 'java' | 'franz-go' | NodeMember;
type NodeMember = 'kafkajs' | 'platformatic';
export type GroupProtocol = 'classic' | 'consumer';

/** Finds the program that runs a group member with this client. */
export async function findMember(client: MemberClient): Promise<Available<Invocation>> {
  if (client === 'sluice') return { value: sluiceMember() };
  if (client === 'kafkajs' || client === 'platformatic') return findNodeMember(client);
  const found = await findClient(client);
  if (found.value === undefined) return absent(found.reason);
  const { value } = found;
  if (client === 'confluent-kafka') {
    return { value: { ...value, parameters: [join(clientsDirectory, 'python', 'group_member.py')] } };
  }
  if (client === 'java') return { value: { ...value, parameters: [...value.parameters.slice(0, -1), 'GroupMember'] } };
  return { value: { ...value, parameters: [...value.parameters, 'member'] } };
}

async function findNodeMember(client: NodeMember): Promise<Available<Invocation>> {
  const found = await findNodeClient(client);
  if (found.value === undefined) return found;
  return { value: { ...found.value, parameters: [join(clientsDirectory, 'node', `${client}-member.js`)] } };
}

/** The program that runs a member with Sluice's own consumer. */
export function sluiceMember(assignors?: string): Invocation {
  const program = codePath('test/harness/clients/sluice-member.ts');
  const invocation = { command: process.execPath, parameters: [program] };
  return assignors === undefined ? invocation : { ...invocation, environment: { SLUICE_MEMBER_ASSIGNORS: assignors } };
}

async function findClient(client: Exclude<MemberClient, NodeMember | 'sluice'>): Promise<Available<Invocation>> {
  if (client === 'confluent-kafka') return findPythonClient();
  return client === 'java' ? findJavaClient(await kafkaClassPath()) : findFranzGo();
}

/** One line of a member's output. `at` is in milliseconds since the Unix epoch. */
type MemberReport = { readonly at: number } & (
  | { readonly assigned: readonly number[]; readonly generation?: number | null }
  | { readonly revoked: readonly number[] }
  | { readonly lost: readonly number[] }
  | { readonly read: readonly (readonly [partition: number, first: number, last: number])[] }
  | { readonly committed: readonly (readonly [partition: number, offset: number])[] }
  | { readonly failed: string }
  | { readonly closed: true }
);

/** The interval during which a member owned a partition. `toMs` is Infinity until it ends. */
interface Ownership {
  readonly member: string;
  readonly partition: number;
  readonly fromMs: number;
  toMs: number;
  /** The broker had removed the member, so another one may have got the partition before this member noticed. */
  isLost?: boolean;
}

const POLL_MS = 20;

export interface MemberOptions {
  readonly bootstrap: string;
  readonly group: string;
  /** The name of a topic, or a pattern that starts with '^'. */
  readonly topic: string;
  readonly protocol: GroupProtocol;
}

export class GroupMembers {
  readonly readOffsets = new OffsetSet();
  /** The highest offset of each partition that a member has committed successfully. */
  readonly committedOffsets = new Map<number, number>();
  readonly #ownerships: Ownership[] = [];
  readonly #running = new Map<string, ChildProcess>();
  readonly #exits = new Map<ChildProcess, Promise<void>>();
  readonly #classicMembers = new Set<string>();
  readonly #paused = new Set<string>();
  /** Members that were resumed and not assigned partitions since, with the offsets that were committed at that time. */
  readonly #fenced = new Map<string, ReadonlyMap<number, number>>();
  /** The member that was assigned a partition, by '<generation> <partition>'. */
  readonly #generationOwners = new Map<string, string>();
  readonly #violations: string[] = [];
  readonly #failures: string[] = [];
  readonly #stderr: string[] = [];
  #startedCount = 0;
  #reportCount = 0;

  /** Starts a member and returns its name. */
  start(invocation: Invocation, { bootstrap, group, topic, protocol }: MemberOptions): string {
    const name = `member-${++this.#startedCount}`;
    const child = spawn(invocation.command, [...invocation.parameters, bootstrap, group, topic, protocol], {
      env: { ...process.env, ...invocation.environment },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    endWithThisProcess(child);
    this.#running.set(name, child);
    const exited = new Promise<void>((resolve) => child.once('close', () => resolve()));
    this.#exits.set(
      child,
      exited.then(() => {
        if (this.#running.has(name)) this.#violations.push(`${name} ended unexpectedly: ${this.#stderr.join('')}`);
      }),
    );
    if (protocol === 'classic') this.#classicMembers.add(name);
    const lines = createInterface({ input: child.stdout });
    lines.on('line', (line) => this.#handleReport(name, JSON.parse(line) as MemberReport));
    child.stderr.on('data', (chunk: Buffer) => this.#stderr.push(`${name}: ${chunk}`));
    return name;
  }

  #handleReport(name: string, report: MemberReport): void {
    this.#reportCount++;
    if ('read' in report) for (const range of report.read) this.readOffsets.add(...range);
    else if ('committed' in report) {
      for (const [partition, offset] of report.committed) this.#recordCommit(name, partition, offset);
    } else if ('assigned' in report) {
      this.#fenced.delete(name);
      for (const partition of report.assigned) {
        this.#ownerships.push({ member: name, partition, fromMs: report.at, toMs: Number.POSITIVE_INFINITY });
      }
      if (typeof report.generation === 'number' && this.#classicMembers.has(name)) {
        this.#checkGeneration(name, report.generation);
      }
    } else if ('revoked' in report) this.#endOwnership(name, report.at, new Set(report.revoked));
    else if ('lost' in report) this.#loseOwnership(name, report.at, report.lost);
    else if ('closed' in report) this.#endOwnership(name, report.at);
    else if ('failed' in report) this.#failures.push(`${name}: ${report.failed}`);
  }

  #recordCommit(name: string, partition: number, offset: number): void {
    const limit = this.#fenced.get(name)?.get(partition) ?? Number.POSITIVE_INFINITY;
    if (offset > limit) {
      this.#violations.push(`${name} was fenced but committed offset ${offset} of partition ${partition}`);
    }
    this.committedOffsets.set(partition, Math.max(offset, this.committedOffsets.get(partition) ?? 0));
  }

  /**
   * In a generation of the classic protocol, a partition has one owner. Members of the consumer protocol have an epoch each, so
   * theirs cannot be compared.
   */
  #checkGeneration(name: string, generation: number): void {
    for (const partition of this.ownedPartitions().get(name) ?? []) {
      const key = `${generation} ${partition}`;
      const owner = this.#generationOwners.get(key);
      if (owner !== undefined && owner !== name) {
        this.#violations.push(`generation ${generation}: partition ${partition} is assigned to ${owner} and ${name}`);
      }
      this.#generationOwners.set(key, name);
    }
  }

  /** Without `partitions`, the member loses all that it owns. */
  #endOwnership(name: string, atMs: number, partitions?: ReadonlySet<number>): void {
    for (const ownership of this.#ownerships) {
      const isAffected = ownership.member === name && (partitions?.has(ownership.partition) ?? true);
      if (isAffected && ownership.toMs === Number.POSITIVE_INFINITY) ownership.toMs = atMs;
    }
  }

  /** A member may learn of its removal only after it has given up the partitions. */
  #loseOwnership(name: string, atMs: number, partitions: readonly number[]): void {
    this.#endOwnership(name, atMs, new Set(partitions));
    for (const partition of partitions) {
      const latest = this.#ownerships.findLast((each) => each.member === name && each.partition === partition);
      if (latest !== undefined) latest.isLost = true;
    }
  }

  /** Sends SIGTERM, so the member leaves its group, and waits until the process has ended. */
  async stop(name: string): Promise<void> {
    await this.#end(name, 'SIGTERM');
  }

  /** Sends SIGKILL, so the member cannot leave its group, and waits until the process has ended. */
  async kill(name: string): Promise<void> {
    const atMs = Date.now();
    await this.#end(name, 'SIGKILL');
    this.#endOwnership(name, atMs);
  }

  /** Sends SIGSTOP. The coordinator removes the member when its session times out. */
  pause(name: string): void {
    this.#running.get(name)!.kill('SIGSTOP');
    this.#paused.add(name);
    this.#endOwnership(name, Date.now());
  }

  /** Sends SIGCONT to a fenced member. Until it has a new assignment, it must not commit more than `committedOffsets`. */
  resume(name: string, committedOffsets: ReadonlyMap<number, number>): void {
    this.#paused.delete(name);
    this.#fenced.set(name, new Map(committedOffsets));
    this.#running.get(name)!.kill('SIGCONT');
  }

  async #end(name: string, signal: NodeJS.Signals): Promise<void> {
    const child = this.#running.get(name);
    if (child === undefined) return;
    this.#running.delete(name);
    child.kill(signal);
    if (this.#paused.delete(name)) child.kill('SIGCONT');
    await this.#exits.get(child);
  }

  async stopAll(): Promise<void> {
    await Promise.all([...this.#running.keys()].map((name) => this.stop(name)));
  }

  /** The partitions that each running member owns. Paused members are left out. */
  ownedPartitions(): Map<string, number[]> {
    const active = [...this.#running.keys()].filter((name) => !this.#paused.has(name));
    const owned = new Map<string, number[]>(active.map((name) => [name, []]));
    for (const { member, partition, toMs } of this.#ownerships) {
      if (toMs === Number.POSITIVE_INFINITY) owned.get(member)?.push(partition);
    }
    return owned;
  }

  /** Waits until the running members own all partitions and share them evenly. Returns the milliseconds that it took. */
  async waitUntilBalanced(partitions: number, timeoutMs: number): Promise<number> {
    return this.waitFor(`${partitions} partitions are shared evenly`, timeoutMs, () => {
      const counts = [...this.ownedPartitions().values()].map((owned) => owned.length);
      const total = counts.reduce((sum, count) => sum + count, 0);
      return total === partitions && Math.max(...counts) - Math.min(...counts) <= 1;
    });
  }

  /** Waits for a condition. Returns the milliseconds that it took. */
  async waitFor(condition: string, timeoutMs: number, isMet: () => boolean): Promise<number> {
    const startedMs = performance.now();
    while (!isMet()) {
      if (performance.now() - startedMs > timeoutMs) {
        const owned = JSON.stringify([...this.ownedPartitions()]);
        const details = [...this.#violations, ...this.#failures.slice(-10), ...this.#stderr].join('; ');
        assert.fail(`not within ${timeoutMs} ms: ${condition}; ${owned}; ${this.#reportCount} reports; ${details}`);
      }
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
    return Math.round(performance.now() - startedMs);
  }

  /**
   * Fails if two members owned a partition at the same time or in the same generation, or if a fenced member committed. All
   * members run on this machine, so their clocks agree. A member reports a revocation before it releases the partitions, and an
   * assignment after it has received them. So two members that take turns never seem to overlap.
   */
  assertExclusiveOwnership(): void {
    assert.deepEqual(this.#violations, []);
    const sorted = [...this.#ownerships].sort(
      (left, right) => left.partition - right.partition || left.fromMs - right.fromMs,
    );
    for (const [index, ownership] of sorted.entries()) {
      const next = sorted[index + 1];
      if (next?.partition !== ownership.partition || ownership.isLost) continue;
      assert.ok(
        ownership.toMs <= next.fromMs,
        `partition ${ownership.partition}: ${ownership.member} until ${ownership.toMs}, ${next.member} from ${next.fromMs}`,
      );
    }
  }
}
