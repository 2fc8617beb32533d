// totals.mjs
import pg from 'pg';
import { Client, json } from 'sluice';

const { BROKERS = 'localhost:9092', DATABASE_URL, UNTIL = 'forever' } = process.env;
const limits = { max: 1, connectionTimeoutMillis: 20_000, query_timeout: 20_000 };
const pool = new pg.Pool({ connectionString: DATABASE_URL, ...limits });
pool.on('error', () => undefined).on('connect', (db) => db.on('error', console.warn)); // survives lost connections

const client = new Client({ brokers: BROKERS });
const options = { groupId: 'totals', topics: ['payments'], value: json(parse), autoCommitIntervalMs: 1000 };
const consumer = client.consumer({ ...options, until: UNTIL, offsetReset: 'none', onAssigned: resume });
const positions = new Map();
// SQLSTATE class 22 is invalid data, 23514 is a failed CHECK, and 54000 is a value that is too large for its index.
const isPoison = (error) => /^(22|23514|54000|DESERIALIZATION_FAILED)/.test(error.code);

async function transaction(work) {
  const db = await pool.connect();
  let isCommitted = false;
  try {
    // PostgreSQL ends a statement that waits too long for a lock, and the transaction of an instance that has frozen.
    await db.query(`BEGIN; SET LOCAL statement_timeout = '15s'; SET LOCAL idle_in_transaction_session_timeout = '10s'`);
    const result = await work(db);
    isCommitted = (await db.query('COMMIT')).command === 'COMMIT';
    if (!isCommitted) throw new Error('the transaction was rolled back, because one of its queries had failed');
    return result;
  } finally {
    db.release(!isCommitted); // closing the connection rolls back
  }
}

async function resume(partitions, { ifMoved = false } = {}) {
  const [topic] = await client.admin().describeTopics(['payments']);
  if (!topic.ok) throw topic.error;
  for (const start of await client.admin().listOffsets(partitions.map((each) => ({ ...each, at: 'earliest' })))) {
    const { partition, offset } = start;
    const stored = await transaction(async (db) => {
      await db.query('INSERT INTO offsets VALUES ($1, $2, $3) ON CONFLICT DO NOTHING', [partition, topic.id, offset]);
      return (await db.query('SELECT * FROM offsets WHERE partition = $1', [partition])).rows[0];
    });
    if (stored.topic_id !== topic.id) throw new Error(`the topic's ID changed from ${stored.topic_id} to ${topic.id}`);
    if (ifMoved && positions.get(partition) === BigInt(stored.next_offset)) continue;
    consumer.seek({ topic: topic.name, partition }, BigInt(stored.next_offset));
    positions.set(partition, BigInt(stored.next_offset));
  }
}

async function store(records) {
  const [{ partition, offset, rawKey, rawValue }] = records;
  const [position, next] = [positions.get(partition), records.at(-1).offset + 1n];
  const isStored = await transaction(async (db) => {
    const advance = 'UPDATE offsets SET next_offset = $1 WHERE partition = $2 AND next_offset BETWEEN $3 AND $4';
    if ((await db.query(advance, [next, partition, position, offset])).rowCount === 0) return false;
    await db.query('SAVEPOINT results');
    await addToTotals(db, records).catch(async (error) => {
      if (!isPoison(error) || records.length > 1) throw error; // runBatches splits the batch
      await db.query('ROLLBACK TO results');
      const row = [partition, offset, rawKey, rawValue, error.message.replaceAll('\0', '')];
      await db.query('INSERT INTO rejected VALUES ($1, $2, $3, $4, $5)', row);
    });
    return true;
  });
  if (isStored) positions.set(partition, next);
  else await resume(consumer.assignment); // the stored offset has moved, and others may have too
}

function parse({ account, cents }) {
  if (typeof account !== 'string' || !Number.isSafeInteger(cents)) throw new Error('not a payment');
  return { account, cents };
}

// Your own logic, which must write only through `db`.
async function addToTotals(db, records) {
  const payments = records.map(({ value }) => value).filter((value) => value !== null);
  await db.query(
    `INSERT INTO totals SELECT account, sum(cents) FROM unnest($1::text[], $2::bigint[]) AS payments (account, cents)
     GROUP BY account ORDER BY account ON CONFLICT (account) DO UPDATE SET cents = totals.cents + excluded.cents`,
    [payments.map(({ account }) => account), payments.map(({ cents }) => cents)],
  );
}

// A failover can move the offsets back, and an idle instance may not even notice that its connection was lost.
setInterval(() => resume(consumer.assignment, { ifMoved: true }).catch(console.warn), 5000).unref();
process.once('SIGTERM', () => client.close());
try {
  await consumer.runBatches(store, { classifyError: (error) => (isPoison(error) ? 'permanent' : 'transient') });
} finally {
  await client.close();
  await pool.end();
}
