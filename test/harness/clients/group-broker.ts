/**
 * The broker for tests of consumer groups. It has short delays, heartbeat intervals and session timeouts, and keeps its data
 * directory and ports when it is killed and restarted.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unusedPorts } from '../system/ports.ts';
import type { RunningBroker } from '../system/running-broker.ts';
import { startTarget, type TargetOptions, targetName } from './target.ts';

/**
 * After a restart, Apache Kafka loads its groups and starts their session timeouts seconds before clients can connect. On a
 * busy machine a short timeout removes all members in that time. The first member to rejoin then gets partitions that others
 * still read, because they have not heard of their removal yet.
 */
const SESSION_TIMEOUT_MS = targetName !== 'sluice' ? 15_000 : 6000;

const SETTINGS = {
  'group.initial.rebalance.delay.ms': '200',
  'group.consumer.min.heartbeat.interval.ms': '500',
  'group.consumer.heartbeat.interval.ms': '500',
  'group.consumer.min.session.timeout.ms': String(SESSION_TIMEOUT_MS),
  'group.consumer.session.timeout.ms': String(SESSION_TIMEOUT_MS),
  'offsets.topic.num.partitions': '4',
  'offsets.topic.replication.factor': '1',
};

export class GroupBroker {
  readonly #options: TargetOptions & { readonly dataDirectory: string };
  #running: RunningBroker | undefined;

  constructor(options: TargetOptions & { readonly dataDirectory: string }) {
    this.#options = options;
  }

  /** `settings` override the ones that all group tests use. */
  static async start(settings: Readonly<Record<string, string>> = {}): Promise<GroupBroker> {
    const [port, controllerPort] = (await unusedPorts(2)) as [number, number];
    const dataDirectory = mkdtempSync(join(tmpdir(), 'group-broker-'));
    const broker = new GroupBroker({ port, controllerPort, dataDirectory, settings: { ...SETTINGS, ...settings } });
    await broker.restart();
    return broker;
  }

  get port(): number {
    return this.#process.port;
  }

  get bootstrap(): string {
    return this.#process.bootstrap;
  }

  get #process(): RunningBroker {
    if (this.#running === undefined) throw new Error('the broker was never started');
    return this.#running;
  }

  /** Kills the broker with SIGKILL and waits until the process has ended. */
  async kill(): Promise<void> {
    const { child } = this.#process;
    const exited = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await exited;
  }

  async restart(): Promise<void> {
    this.#running = await startTarget(this.#options);
  }

  async remove(): Promise<void> {
    await this.#running?.remove();
    rmSync(this.#options.dataDirectory, { recursive: true, force: true });
  }
}
