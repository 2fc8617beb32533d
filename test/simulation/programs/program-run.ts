/** A program on a simulated cluster: its brokers, topics and processes. simulate-program.ts leads it through its phases. */

import { OUTAGE_GRACE_MS } from '../../../src/client/base/health.ts';
import type { Admin } from '../../../src/client/public/admin/admin.ts';
import type { Client } from '../../../src/client/public/client.ts';
import { NO_FSYNC } from '../../../src/server/config/no-fsync.ts';
import { PLAIN_LAYOUT } from '../../harness/cluster/layouts.ts';
import { ClusterWorld } from '../cluster-world.ts';
import { Application, type Member, type Sender } from './application.ts';
import { type ClientLibrary, CURRENT_CLIENT } from './client-library.ts';
import { ClientProcess } from './client-process.ts';
import { CONDITION_RULES } from './conditions.ts';
import { type Evidence, readStored } from './evidence.ts';
import type { MemberContext } from './handler.ts';
import { STRICT_TOPIC } from './handler-transaction.ts';
import { KafkaJSMember, kafkaJSSender } from './kafkajs-program.ts';
import { DEAD_LETTER_TOPIC, NAMES, NativeMember, nativeSender } from './native-program.ts';
import {
  AUTHENTICATION_CONDITIONS,
  type Condition,
  hasResults,
  isKafkaJS,
  MAX_RECORD_BYTES,
  type Program,
  recordsOf,
  type Send,
} from './program.ts';
import type { ResponseFault } from './response-faults.ts';

/** Kafka's timeouts, and as little as possible of what only the brokers' own simulation needs. */
const BROKER_CONFIG = {
  ...NO_FSYNC,
  'offsets.topic.num.partitions': '1',
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.num.partitions': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.min.isr': '1',
  'default.replication.factor': '1',
  'min.insync.replicas': '1',
  'replica.lag.time.max.ms': '30000',
  'replica.fetch.max.bytes': '1048576',
  'replica.fetch.response.max.bytes': '10485760',
  'broker.session.timeout.ms': '9000',
  'broker.heartbeat.interval.ms': '2000',
  'leader.imbalance.check.interval.seconds': '300',
  'log.roll.ms': '604800000',
  'log.index.interval.bytes': '4096',
  'log.cleaner.backoff.ms': '1000',
  'log.cleaner.dedupe.buffer.size': '1048576',
  'message.max.bytes': `${MAX_RECORD_BYTES}`,
  'sluice.log.writer.thread': 'never',
};
const TOKEN_CONFIG = {
  'listener.name.plaintext.sasl.enabled.mechanisms': 'PLAIN,OAUTHBEARER',
  'listener.name.plaintext.oauthbearer.sasl.jaas.config':
    'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredValidatorPrincipalClaimName="sub";',
};
export const COMPACTION = {
  'cleanup.policy': 'compact',
  'max.compaction.lag.ms': '500',
  'min.cleanable.dirty.ratio': '0',
};
/** Through a narrower window, one full response takes longer than the check of progress allows. */
const NARROW_WINDOW_BYTES = 32_768;
const COMPACTION_MS = 4000;
const METADATA_SPREAD_MS = 500;

export class ProgramRun {
  readonly program: Program;
  readonly world: ClusterWorld;
  readonly application: Application;
  readonly admin: Admin;
  readonly producerProcess: ClientProcess;
  /** By the number of the member. */
  readonly processes: ClientProcess[] = [];
  /** The members of the native API whose loop has not ended. */
  readonly looping = new Set<number>();
  readonly warnings: string[] = [];
  readonly responseFaults = new Set<ResponseFault>();
  /** The evidence up to the moment at which the topic was deleted. */
  beforeRecreation: Evidence | undefined;
  readonly #operator: Client;
  readonly #library: ClientLibrary;
  readonly #originMs: number;
  #partitions: number;
  #nextId: number;
  #sender: Sender;
  readonly #sends: Promise<unknown>[] = [];

  constructor(program: Program, print?: (line: string) => void, library: ClientLibrary = CURRENT_CLIENT) {
    const { seed, brokers, events } = program;
    const security = events.some(({ kind }) => AUTHENTICATION_CONDITIONS.some((each) => each === kind))
      ? 'secured'
      : PLAIN_LAYOUT.security;
    const layout = { ...PLAIN_LAYOUT, nodes: brokers === 1 ? 'single' : 'one-voter', security } as const;
    const config = {
      ...BROKER_CONFIG,
      ...(usesTokens(program) && TOKEN_CONFIG),
      'log.cleaner.enable': `${program.isCompacted}`,
    };
    const world = new ClusterWorld({ seed, brokers, layout, config, print });
    const { clock } = world;
    // The advertised addresses must differ from the bootstrap servers, which stay valid.
    if (events.some(({ kind }) => kind === 'changeAddresses')) world.changePlan({ domain: '.old' });
    world.network.narrowWindowBytes = NARROW_WINDOW_BYTES;
    this.program = program;
    this.#library = library;
    this.world = world;
    this.#originMs = clock.wallMs();
    this.#partitions = program.partitions;
    this.#nextId = recordsOf(program).length;
    this.#operator = new ClientProcess(world, 'op').client();
    this.admin = this.#operator.admin();
    this.producerProcess = this.#createProcess('p');
    this.#sender = this.#createSender();
    this.application = new Application(program, {
      clock,
      sender: { send: (send) => this.#send(send), close: () => this.#sender.close() },
      block: (member, ms) => this.processOf(member).block(ms),
      clockOf: (member) => this.processOf(member).clock,
      startMember: (context, member) => this.#startMember(context, member),
      impose: (kind, member, forMs) => this.#impose(kind, member, forMs),
      onEntry: (entry) =>
        print?.(`${entry.atMs.toFixed(3).padStart(10)} app ${JSON.stringify({ ...entry, atMs: undefined })}`),
    });
  }

  /** Starts the brokers, creates the topics and stores the backlog. */
  async prepare(): Promise<void> {
    const { program, admin, world } = this;
    for (const host of world.hosts) host.start();
    while (!world.hosts.every(({ hasStarted }) => hasStarted)) await this.sleep(50);
    await this.#createTopic();
    if (program.hasDeadLetters) await admin.createTopic({ name: DEAD_LETTER_TOPIC });
    if (program.transaction) await admin.createTopic({ name: STRICT_TOPIC, configs: { 'cleanup.policy': 'compact' } });
    if (hasResults(program) || Object.values(program.actions).some(({ kind }) => kind === 'send'))
      await admin.createTopic({ name: NAMES.outputTopic });
    // With acks 0, a broker that does not know the topic yet drops records without a word.
    if (program.brokers > 1 && program.producer === 'acks0') await this.sleep(METADATA_SPREAD_MS);
    await this.application.sendBacklog();
    if (!program.isCompacted) return;
    const resource = { type: 'topic', name: NAMES.topic } as const;
    await admin.alterConfigs([{ ...resource, set: COMPACTION }]);
    await this.sleep(COMPACTION_MS);
    // From now on the log keeps whatever a handler may get.
    await admin.alterConfigs([{ ...resource, remove: Object.keys(COMPACTION) }]);
  }

  async evidence(): Promise<Evidence> {
    const history = [...this.application.history];
    const { program, warnings } = this;
    return { program, history, warnings, ...(await readStored(this.#operator, this.#originMs)) };
  }

  processOf(member: number): ClientProcess {
    this.processes[member] ??= this.#createProcess(`m${member}`, { usesTokens: usesTokens(this.program) });
    return this.processes[member];
  }

  #createProcess(host: string, options?: { usesTokens: boolean }): ClientProcess {
    const { serviceLimit, roundTripMs } = this.program;
    const process = new ClientProcess(this.world, host, { ...options, library: this.#library });
    process.serviceLimit = serviceLimit;
    if (roundTripMs === undefined) return process;
    // Each direction takes between one and two times its latency.
    for (const { name } of this.world.hosts) {
      this.world.network.slow(host, name, roundTripMs / 3);
      this.world.network.slow(name, host, roundTripMs / 3);
    }
    return process;
  }

  #createSender(): Sender {
    const { program, producerProcess } = this;
    const { clock } = this.world;
    return isKafkaJS(program.api)
      ? kafkaJSSender({ ...NAMES, clock, kafka: producerProcess.kafka() }, program)
      : nativeSender(producerProcess.client(), clock, program);
  }

  /** A frozen process makes its call when it resumes. */
  #send(send: Send): Promise<unknown> {
    const sent = new Promise((resolve) => this.producerProcess.run(() => resolve(this.#sender.send(send))));
    this.#sends.push(sent);
    return sent;
  }

  async replaceProducer(): Promise<void> {
    const previous = this.#sender;
    this.#sender = this.#createSender();
    await Promise.allSettled(this.#sends);
    await previous.close();
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.world.clock.after(ms, resolve));
  }

  kill(member: number): void {
    this.processOf(member).kill();
    this.looping.delete(member);
    this.application.onDied(member);
  }

  /** Asks a member that cannot go on how it is. A KafkaJS consumer must have emitted CRASH instead. */
  expectAlarm(number: number, outageMs?: number): void {
    const { member, context } = this.application.running.get(number) ?? {};
    const { history, nowMs } = this.application;
    const isJustFrozen = history.some(
      (each) =>
        each.type === 'condition' &&
        each.kind === 'freeze' &&
        each.victim === number &&
        each.untilMs + OUTAGE_GRACE_MS > nowMs,
    );
    if (member instanceof KafkaJSMember && outageMs !== undefined) {
      const own = history.filter((each) => 'member' in each && each.member === number);
      const count = (...types: string[]): number => own.filter(({ type }) => types.includes(type)).length;
      const hasCrashed = own.some(({ type, atMs }) => type === 'crashed' && atMs > nowMs - outageMs);
      // CRASH waits for running handlers.
      const isDelayed =
        count('started') > count('succeeded', 'failed') || (own.at(-1)?.atMs ?? 0) > nowMs - OUTAGE_GRACE_MS;
      const hasOtherFault = history.some((each) => each.type === 'condition' && each.victim === number);
      if (!isDelayed && !hasOtherFault) context!.note({ type: 'health', ok: !hasCrashed, reason: 'no CRASH event' });
    }
    if (!(member instanceof NativeMember) || isJustFrozen) return;
    const { ok, reason } = member.health();
    context!.note({ type: 'health', ok, reason });
  }

  async growTopic(): Promise<void> {
    await this.admin.createPartitions([{ name: NAMES.topic, count: ++this.#partitions }]);
    await this.#sendTo(this.#partitions - 1);
  }

  async recreateTopic(): Promise<void> {
    const { nowMs } = this.application;
    const evidence = await this.evidence();
    const isEarlier = ({ atMs }: { atMs: number }): boolean => atMs < nowMs - 1;
    this.beforeRecreation = { ...evidence, commits: evidence.commits.filter(isEarlier) };
    await this.admin.deleteTopic(NAMES.topic);
    await this.#createTopic();
    await this.#sendTo(0);
  }

  /** From another application, whose producer has no old metadata. */
  async #sendTo(partition: number): Promise<void> {
    const id = this.#nextId++;
    await this.sleep(100);
    const client = new ClientProcess(this.world, `p${id}`).client();
    await client.producer().send({ topic: NAMES.topic, partition, key: 'new', value: `${id}` });
    await client.close();
  }

  async #createTopic(): Promise<void> {
    const partitions = this.#partitions;
    if (this.program.api === 'worker') await this.admin.createQueue(NAMES.topic, { partitions });
    else await this.admin.createTopic({ name: NAMES.topic, partitions, configs: { 'retention.ms': '-1' } });
  }

  #startMember(context: MemberContext, number: number): Member {
    const process = this.processOf(number);
    if (isKafkaJS(this.program.api))
      return new KafkaJSMember({ ...NAMES, name: process.host, kafka: process.kafka(), clock: process.clock }, context);
    const member = new NativeMember(process.client(), context, process.host);
    this.looping.add(number);
    void member.ended.then(() => this.looping.delete(number));
    return member;
  }

  async #impose(kind: Condition, member: number, forMs: number): Promise<void> {
    const { harms, disturbsMs, impose } = CONDITION_RULES[kind];
    const untilMs = this.application.nowMs + disturbsMs(forMs);
    this.application.note({ type: 'condition', kind, untilMs, ...(harms === 'member' ? { victim: member } : {}) });
    await impose(this, member, forMs);
  }
}

function usesTokens({ events }: Program): boolean {
  return events.some(({ kind }) => kind === 'failTokens');
}
