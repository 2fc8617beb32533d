// totals.mjs
import pg from 'pg';
import { Client, json } from 'sluice';

const { BROKERS = 'localhost:9092', DATABASE_URL, UNTIL = 'forever' } = process.env;
// The last limit releases the locks of an instance that has frozen in a transaction.
const limits = { connectionTimeoutMillis: 5000, query_timeout: 20_000, idle_in_transaction_session_timeout: 10_000 };
const pool = new pg.Pool({ connectionString: DATABASE_URL, ...limits });
pool.on('error', () => undefined).on('connect', (db) => db.on('error', console.warn)); // survives lost connections

const client = new Client({ brokers: BROKERS });
const options = { groupId: 'totals', topics: ['payments'], value: json(parse), autoCommitIntervalMs: 1000 };
const consumer = client.consumer({ ...options, until: UNTIL, offsetReset: 'none', onAssigned: resume });
const positions = new Map();
// SQLSTATE class 22 is invalid data, 23514 is a failed CHECK, and 54000 is a value that is too large for its index.
const isPoison = (error) => /^(22|23514|54000|DESERIALIZATION_FAILED)/.test(error.code);

async function resume(partitions) {
  const [topic] = await client.admin().describeTopics(['payments']);
  if (!topic.ok) throw topic.error;
  for (const start of await client.admin().listOffsets(partitions.map((each) => ({ ...each, at: 'earliest' })))) {
    const { partition, offset } = start;
    await pool.query('INSERT INTO offsets VALUES ($1, $2, $3) ON CONFLICT DO NOTHING', [partition, topic.id, offset]);
    const [stored] = (await pool.query('SELECT * FROM offsets WHERE partition = $1', [partition])).rows;
    if (stored.topic_id !== topic.id) throw new Error(`the topic's ID changed from ${stored.topic_id} to ${topic.id}`);
    consumer.seek({ topic: topic.name, partition }, BigInt(stored.next_offset));
    positions.set(partition, BigInt(stored.next_offset));
  }
}

async function store(records) {
  const [{ partition, offset, rawValue }] = records;
  const [position, next] = [positions.get(partition), records.at(-1).offset + 1n];
  const db = await pool.connect();
  let isCommitted = false;
  try {
    await db.query('BEGIN');
    const advance = 'UPDATE offsets SET next_offset = $1 WHERE partition = $2 AND next_offset BETWEEN $3 AND $4';
    if ((await db.query(advance, [next, partition, position, offset])).rowCount > 0) {
      await db.query('SAVEPOINT results');
      await addToTotals(db, records).catch(async (error) => {
        if (!isPoison(error) || records.length > 1) throw error; // runBatches splits the batch
        await db.query('ROLLBACK TO results');
        await db.query('INSERT INTO rejected VALUES ($1, $2, $3)', [partition, offset, rawValue]);
      });
      await db.query('COMMIT');
      isCommitted = true;
    }
  } finally {
    db.release(!isCommitted); // closing the connection rolls back
  }
  if (isCommitted) positions.set(partition, next);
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

process.once('SIGTERM', () => client.close());
try {
  await consumer.runBatches(store, { classifyError: (error) => (isPoison(error) ? 'permanent' : 'transient') });
} finally {
  await client.close();
  await pool.end();
}
