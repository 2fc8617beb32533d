import type { LeaderEpoch } from '../../src/common/base/units.ts';
import * as batch from '../../src/common/records/batch.ts';
import { Controller } from '../../src/server/controller/controller.ts';
import { type Decision, PendingImage } from '../../src/server/controller/pending-image.ts';
import { FollowedPartition } from '../../src/server/replication/follower/followed-partition.ts';
import { InSyncReplicas } from '../../src/server/replication/leader/in-sync-replicas.ts';
import { Leadership } from '../../src/server/replication/leader/leadership.ts';
import { Partition } from '../../src/server/replication/partition.ts';
import { FollowerStream } from '../../src/server/replication/stream/follower-stream.ts';
import { StreamHandover } from '../../src/server/replication/stream/stream-handover.ts';
import { LogAppender } from '../../src/server/storage/log/log-appender.ts';
import { ProducerStates } from '../../src/server/storage/producers/producer-state.ts';
import { type PlantedBug, replace } from './planted-bug.ts';

const NEW_LEADER_LACKS_RECORDS = /ends at \d+ on its leader of epoch \d+, but is committed up to/;

export const REPLICATION_BUGS: readonly PlantedBug[] = [
  {
    title: 'followers truncate to their high watermark instead of the end of the last common epoch (KIP-101)',
    firstSeeds: [4, 4],
    expectedMessage: NEW_LEADER_LACKS_RECORDS,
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
    expectedMessage: /has the high watermark \d+, but the log of in-sync \w+ ends at/,
    install: () => [replace(Leadership.prototype, 'committedEndOffset', { value: (leaderEnd: number) => leaderEnd })],
  },
  {
    // The Fetch handler catches this assertion and responds with an error.
    title: 'a leader commits the offset after the end of its log',
    expectedMessage: /^the high watermark is within the log$/,
    install: () => {
      const { committedEndOffset } = Leadership.prototype;
      return [
        replace(Leadership.prototype, 'committedEndOffset', {
          value(this: Leadership, leaderEnd: number) {
            const committed = committedEndOffset.call(this, leaderEnd);
            return committed === leaderEnd && leaderEnd > 0 && this.followers.length > 0 ? leaderEnd + 1 : committed;
          },
        }),
      ];
    },
  },
  {
    title: 'the controller elects a broker but does not unfence it',
    expectedMessage: /^a new leader is not fenced$/,
    stepKinds: ['produce', 'killAll'],
    install: () => {
      const { run } = PendingImage.prototype;
      const withoutUnfencing = ({ records, result }: Decision<unknown>): Decision<unknown> => {
        const elects = records[0]?.kind === 'brokerRegistrationChange' && records.length > 1;
        return { records: elects ? records.slice(1) : records, result };
      };
      return [
        replace(PendingImage.prototype, 'run', {
          value(this: PendingImage, decide: Parameters<typeof run>[0]) {
            return run.call(this, function* (image) {
              const decision = decide(image);
              return withoutUnfencing('records' in decision ? decision : yield* decision);
            });
          },
        }),
      ];
    },
  },
  {
    title: 'a follower joins the ISR before it has reached the start of the leader epoch',
    firstSeeds: [126],
    isRare: true,
    expectedMessage: NEW_LEADER_LACKS_RECORDS,
    stepKinds: ['produce', 'produce', 'kill', 'slow', 'killLeaderAfterIsrExpansion', 'killLeaderAfterIsrExpansion'],
    install: () => {
      const { recordFetch } = Leadership.prototype;
      return [
        replace(Leadership.prototype, 'recordFetch', {
          value(this: Leadership, ...[follower, position, brokerEpoch, log]: Parameters<typeof recordFetch>) {
            const { epochStartOffset } = this;
            this.epochStartOffset = 0;
            // The stricter rule below min.insync.replicas would hide the bug.
            const isRecorded = recordFetch.call(this, follower, position, brokerEpoch, log, 1);
            this.epochStartOffset = epochStartOffset;
            return isRecorded;
          },
        }),
      ];
    },
  },
  {
    title: 'the high watermark ignores a replica whose addition to the ISR is not confirmed yet (KIP-497)',
    firstSeeds: [20],
    isRare: true,
    expectedMessage: NEW_LEADER_LACKS_RECORDS,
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
    expectedMessage: /commits up to \d+( with only \d+ in sync|, but eligible)/,
    install: () => [replace(Leadership.prototype, 'effectiveMinIsr', { value: () => 1 })],
  },
  {
    title: 'a broker appends a repeated batch as a new one',
    expectedMessage: /has sequence \d+ at offset \d+, expected/,
    install: () => [
      replace(ProducerStates.prototype, 'duplicateOf', { value: () => undefined }),
      replace(ProducerStates.prototype, 'rejectionOf', { value: () => undefined }),
    ],
  },
  {
    title: 'the controller treats a new log directory of a broker as its previous one (KIP-858)',
    firstSeeds: [10, 4],
    expectedMessage: NEW_LEADER_LACKS_RECORDS,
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
    firstSeeds: [43, 33],
    expectedMessage: /unseen: acknowledged, but missing/,
    stepKinds: ['produce', 'produce', 'produce', 'reassign', 'slow', 'electPreferred'],
    install: () => [replace(Partition.prototype, 'checkLeaderEpoch', { value: () => 0 })],
  },
  {
    title: 'a follower acknowledges pushed records, and writes them with the next push',
    expectedMessage: /has the high watermark \d+, but the log of in-sync \w+ ends at/,
    install: () => {
      const { onPush } = FollowerStream.prototype;
      const { appendAsFollower } = LogAppender.prototype;
      const unwritten = new WeakMap<LogAppender, Buffer>();
      function appendLate(this: LogAppender, records: Buffer) {
        appendAsFollower.call(this, unwritten.get(this) ?? Buffer.alloc(0));
        unwritten.set(this, Buffer.from(records));
        return { ok: true, lastOffset: batch.lastOffset(records, 0) };
      }
      return [
        replace(FollowerStream.prototype, 'onPush', {
          value(this: FollowerStream, ...parameters: Parameters<typeof onPush>) {
            const undo = replace(LogAppender.prototype, 'appendAsFollower', { value: appendLate });
            try {
              onPush.apply(this, parameters);
            } finally {
              undo();
            }
          },
        }),
      ];
    },
  },
  {
    title: 'a follower accepts pushes from an old leader epoch',
    firstSeeds: [6],
    expectedMessage: /only a follower takes offsets from another broker/,
    stepKinds: ['produce', 'produce', 'produce', 'wait', 'reassign', 'slow', 'electPreferred'],
    install: () => [
      replace(FollowedPartition.prototype, 'isCurrent', { get: () => true }),
      replace(StreamHandover.prototype, 'remove', { value: () => undefined }),
    ],
  },
];
