// One run of a consumer whose group and topic are both `name`. It commits each record, except one whose value is "poison".
// - `onPoison`: `exit` or `kill` at once, `close` the consumer first, or `hang`.
// - `idleMs`: without a record for this long, it ends in the way that `onIdle` names.
// - `peeks`: it closes at the first record, without a commit.
import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);
const {
  sluice,
  brokers,
  name,
  client,
  onPoison,
  onIdle = 'close',
  peeks,
  // A busy machine can take long to deliver the record that a run expects.
  idleMs = onPoison || peeks ? 60_000 : 300,
  options,
} = JSON.parse(process.argv[2]);

let [close, timer] = [];
const ENDS = {
  exit: () => process.exit(3),
  kill: () => process.kill(process.pid, 'SIGKILL'),
  close: () => close().finally(() => process.exit(0)),
  hang: () => undefined,
};

function restartIdleTimer() {
  clearTimeout(timer);
  timer = setTimeout(ENDS[onIdle], idleMs);
}

/** Returns whether to continue. */
function handle(value) {
  clearTimeout(timer);
  if (!peeks && String(value) !== 'poison') return true;
  void ENDS[peeks ? 'close' : onPoison]();
  return false;
}

async function runKafkaJs() {
  const { Kafka } = require('kafkajs');
  const settings = { groupId: name, sessionTimeout: 3000, heartbeatInterval: 200, maxWaitTimeInMs: 100 };
  const consumer = new Kafka({ brokers: [brokers], logLevel: 0 }).consumer(settings);
  close = () => consumer.disconnect();
  consumer.on(consumer.events.GROUP_JOIN, restartIdleTimer);
  await consumer.subscribe({ topic: name });
  let isStopping = false;
  await consumer.run({
    autoCommit: false,
    async eachMessage({ topic, partition, message }) {
      isStopping ||= !handle(message.value);
      if (isStopping) return;
      await consumer.commitOffsets([{ topic, partition, offset: String(Number(message.offset) + 1) }]);
      restartIdleTimer();
    },
  });
}

async function runSluice() {
  const timeouts = client === 'classic' ? { sessionTimeoutMs: 3000, heartbeatIntervalMs: 200 } : {};
  const settings = { groupId: name, topics: [name], autoCommit: false, groupProtocol: client, ...timeouts, ...options };
  const consumer = new (require(sluice).Client)({ brokers }).consumer(settings);
  close = () => consumer.close();
  const joining = setInterval(() => {
    if (consumer.assignment.length === 0) return;
    clearInterval(joining);
    restartIdleTimer();
  }, 20);
  for await (const { topic, partition, offset, value } of consumer) {
    clearInterval(joining);
    if (!handle(value)) await new Promise(() => undefined);
    await consumer.commit([{ topic, partition, offset: offset + 1n }]);
    restartIdleTimer();
  }
}

await (client === 'kafkajs' ? runKafkaJs() : runSluice());
