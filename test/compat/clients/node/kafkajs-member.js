/** A group member with kafkajs. Arguments and output are those of group_member.py. */
import kafkajs from 'kafkajs';
import { leaveOnSigterm, OffsetRanges, reportCommitted, reportFailed, reportRead, trackAssignment } from './member.js';

const [, , bootstrap, groupId, topic] = process.argv;
const kafka = new kafkajs.Kafka({
  brokers: [bootstrap],
  clientId: 'member',
  logLevel: kafkajs.logLevel.NOTHING,
  retry: { initialRetryTime: 50, maxRetryTime: 500, retries: 100 },
});
const consumer = kafka.consumer({
  groupId,
  sessionTimeout: 6000,
  heartbeatInterval: 500,
  rebalanceTimeout: 10_000,
  metadataMaxAge: 1000,
  maxWaitTimeInMs: 200,
});
const assignment = trackAssignment();
// kafkajs has no event for the start of every rebalance. It gives up all partitions when it sends JoinGroup.
consumer.on(consumer.events.REQUEST, ({ payload }) => {
  if (payload.apiName === 'JoinGroup') assignment.revokeAll(payload.sentAt);
});
// kafkajs sends no heartbeats while it decodes a fetch, so on a busy machine its session can expire. It then works through the
// fetched batches, whose commits fail, and the only sign of its removal is that it rejoins under a new member ID.
let memberId;
consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
  if (memberId !== undefined && memberId !== payload.memberId) assignment.loseAll();
  memberId = payload.memberId;
  assignment.update(payload.memberAssignment[topic] ?? []);
});
consumer.on(consumer.events.CRASH, ({ payload }) => reportFailed(payload.error));
leaveOnSigterm(() => {
  // Another member may get the partitions before this client learns that it has left the group.
  assignment.revokeAll();
  return consumer.disconnect();
});
await consumer.connect();
await consumer.subscribe({ topic, fromBeginning: true });
await consumer.run({
  autoCommit: false,
  eachBatchAutoResolve: false,
  eachBatch: async ({ batch, resolveOffset, heartbeat, isStale }) => {
    if (isStale() || batch.messages.length === 0) return;
    const { partition } = batch;
    const offsets = new OffsetRanges();
    for (const { offset } of batch.messages) offsets.add(partition, Number(offset));
    reportRead(offsets.ranges);
    const committed = offsets.offsetsToCommit();
    const nextOffset = committed[0][1];
    try {
      await consumer.commitOffsets([{ topic, partition, offset: String(nextOffset) }]);
    } catch (error) {
      // If the handler threw this error, the consumer would stop. If the heartbeat throws it, the consumer rejoins.
      reportFailed(error);
      await heartbeat();
      return;
    }
    reportCommitted(committed);
    resolveOffset(String(nextOffset - 1));
    await heartbeat();
  },
});
