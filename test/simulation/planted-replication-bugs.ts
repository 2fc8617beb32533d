import type { LeaderEpoch } from '../../src/base/units.ts';
import { Controller } from '../../src/controller/controller.ts';
import { InSyncReplicas } from '../../src/replication/in-sync-replicas.ts';
import { Leadership } from '../../src/replication/leadership.ts';
import { Partition } from '../../src/replication/partition.ts';
import { ProducerStates } from '../../src/storage/producers/producer-state.ts';
import { type PlantedBug, replace } from './planted-bug.ts';

export const REPLICATION_BUGS: readonly PlantedBug[] = [
  {
    title: 'followers truncate to their high watermark instead of the end of the last common epoch (KIP-101)',
    expectedMessage: /./,
    install: () => {
      const { update, read } = Partition.prototype;
      return [
        replace(Partition.prototype, 'update', {
          value(this: Partition, state: Parameters<typeof update>[0]) {
            const before: LeaderEpoch = this.state.leaderEpoch;
            update.call(this, state);
            if (!this.isLeader && this.state.leaderEpoch !== before) this.log.truncateTo(this.highWatermark);
          },
        }),
        replace(Partition.prototype, 'read', {
          value(this: Partition, ...[fetch, params, limits]: Parameters<typeof read>) {
            return read.call(this, { ...fetch, lastFetchedEpoch: -1 }, params, limits);
          },
        }),
      ];
    },
  },
  {
    title: 'a leader acknowledges records that no follower has',
    expectedMessage: /./,
    install: () => [replace(Leadership.prototype, 'committedEndOffset', { value: (leaderEnd: number) => leaderEnd })],
  },
  {
    title: 'a follower joins the ISR before it has reached the start of the leader epoch',
    firstSeed: 25,
    expectedMessage: /./,
    stepKinds: ['produce', 'produce', 'kill', 'slow', 'killLeaderAfterIsrExpansion', 'killLeaderAfterIsrExpansion'],
    install: () => {
      const { beginEpoch } = Leadership.prototype;
      return [
        replace(Leadership.prototype, 'beginEpoch', {
          value(this: Leadership, ...parameters: Parameters<typeof beginEpoch>) {
            beginEpoch.apply(this, parameters);
            this.epochStartOffset = 0;
          },
        }),
      ];
    },
  },
  {
    title: 'the high watermark ignores a replica whose addition to the ISR is not confirmed yet (KIP-497)',
    firstSeed: 13,
    expectedMessage: /./,
    stepKinds: [
      'produce',
      'produce',
      'produce',
      'wait',
      'wait',
      'kill',
      'hideIsrExpansionFromLeader',
      'hideIsrExpansionFromLeader',
      'hideIsrExpansionFromLeader',
    ],
    install: () => [
      replace(InSyncReplicas.prototype, 'maximal', {
        get(this: InSyncReplicas) {
          return this.committed;
        },
      }),
    ],
  },
  {
    title: 'the high watermark rises although too few replicas are in sync',
    expectedMessage: /in sync|is committed up to/,
    install: () => [replace(Leadership.prototype, 'effectiveMinIsr', { value: () => 1 })],
  },
  {
    title: 'a broker appends a repeated batch as a new one',
    expectedMessage: /sequence|two offsets/,
    install: () => [
      replace(ProducerStates.prototype, 'duplicateOf', { value: () => undefined }),
      replace(ProducerStates.prototype, 'refusalOf', { value: () => undefined }),
    ],
  },
  {
    title: 'the controller treats a new log directory of a broker as its previous one (KIP-858)',
    firstSeed: 10,
    expectedMessage: /is committed up to|was truncated|fell from/,
    stepKinds: ['produce', 'produce', 'produce', 'wait', 'stop', 'kill', 'killAll', 'useEmptyDisk', 'useEmptyDisk'],
    install: () => {
      const { brokerRegistration } = Controller.prototype;
      const previousLogDirs = new Map<string, readonly string[]>();
      return [
        replace(Controller.prototype, 'brokerRegistration', {
          value(this: Controller, request: Parameters<typeof brokerRegistration>[0]) {
            const broker = `${request.clusterId}/${request.brokerId}`;
            const logDirs = [...new Set([...request.logDirs, ...(previousLogDirs.get(broker) ?? [])])];
            previousLogDirs.set(broker, logDirs);
            return brokerRegistration.call(this, { ...request, logDirs });
          },
        }),
      ];
    },
  },
  {
    title: 'brokers do not check the leader epoch of requests (KIP-320)',
    firstSeed: 42,
    expectedMessage: /unseen/,
    stepKinds: ['produce', 'produce', 'produce', 'reassign', 'slow', 'electPreferred'],
    install: () => [replace(Partition.prototype, 'checkLeaderEpoch', { value: () => 0 })],
  },
];
