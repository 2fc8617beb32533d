/**
 * A service for explored-services.test.ts, with one handler for each bug and each fix. It runs in the test's process, or
 * as a program that gets its settings as JSON. Like most services, it does not listen for errors of its database connections.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import kafkajs from 'kafkajs';
import pg from 'pg';

const IS_PROGRAM = process.argv[1] === fileURLToPath(import.meta.url);
const MARK = 'INSERT INTO processed VALUES ($1) ON CONFLICT DO NOTHING';
const CREDIT = 'INSERT INTO ledger VALUES ($1, now())';
const isMarked = async (db, id) => (await db.query('SELECT 1 FROM processed WHERE id = $1', [id])).rowCount > 0;
const mark = async (db, id) => (await db.query(MARK, [id])).rowCount > 0;

async function transaction(pool, work) {
  const db = await pool.connect();
  try {
    await db.query('BEGIN');
    await work(db);
    await db.query('COMMIT');
  } catch (error) {
    await db.query('ROLLBACK');
    throw error;
  } finally {
    db.release();
  }
}

async function charge({ payments }, id, headers) {
  const response = await fetch(`http://${payments.host}:${payments.port}/orders/${id}/charges`, {
    method: 'POST',
    headers,
    body: id,
  });
  await response.text();
}

const toOutbox = ({ pool }, id) => pool.query('INSERT INTO outbox VALUES ($1) ON CONFLICT DO NOTHING', [id]);

const HANDLERS = {
  async 'mark, then work'({ pool }, id) {
    if (await mark(pool, id)) await pool.query(CREDIT, [id]);
  },
  async 'work, then mark'({ pool }, id) {
    if (await isMarked(pool, id)) return;
    await pool.query(CREDIT, [id]);
    await mark(pool, id);
  },
  'write without await'({ pool }, id) {
    void transaction(pool, async (db) => (await mark(db, id)) && db.query(CREDIT, [id]));
  },
  'check without a lock': ({ pool }, id) =>
    transaction(pool, async (db) => {
      if (await isMarked(db, id)) return;
      await db.query(CREDIT, [id]);
      await mark(db, id);
    }),
  transaction: ({ pool }, id) => transaction(pool, async (db) => (await mark(db, id)) && db.query(CREDIT, [id])),
  async 'connection check, then transaction'(context, id) {
    await context.pool.query('SHOW timezone');
    await HANDLERS.transaction(context, id);
  },
  'swallow a database error': (context, id) => HANDLERS.transaction(context, id).catch(() => undefined),
  'swallow a connection error': ({ pool }, id) =>
    pool.query(CREDIT, [id]).catch((error) => error instanceof pg.DatabaseError && Promise.reject(error)),
  'slow check without a lock': ({ pool }, id) =>
    transaction(pool, async (db) => {
      await db.query('SELECT pg_sleep(0.3)');
      if (await isMarked(db, id)) return;
      await db.query(CREDIT, [id]);
      await mark(db, id);
    }),
  'retry without a rollback': ({ pool }, id) =>
    transaction(pool, async (db) => {
      const attempt = async () => (await mark(db, id)) && db.query(CREDIT, [id]);
      const isSqlError = (error) => error instanceof pg.DatabaseError || Promise.reject(error);
      while ((await attempt().catch(isSqlError)) === true) await sleep(100);
    }),

  async 'charge without a key'(context, id) {
    if (await isMarked(context.pool, id)) return;
    await charge(context, id, {});
    await mark(context.pool, id);
  },
  async 'charge with a key'(context, id) {
    if (await isMarked(context.pool, id)) return;
    await charge(context, id, { 'idempotency-key': id });
    await mark(context.pool, id);
  },

  'ignore a failed send': ({ send }, id) => send(id).catch(() => undefined),
  async 'send, then mark'({ pool, send }, id) {
    if (await isMarked(pool, id)) return;
    await send(id);
    await mark(pool, id);
  },
  'outbox that marks first': toOutbox,
  outbox: toOutbox,
};

const RELAYS = {
  async 'outbox that marks first'({ pool, send }) {
    const { rows } = await pool.query('UPDATE outbox SET sent = true WHERE NOT sent RETURNING id');
    for (const { id } of rows) await send(id);
  },
  outbox: ({ pool, send }) =>
    transaction(pool, async (db) => {
      const { rows } = await db.query('SELECT id FROM outbox WHERE NOT sent ORDER BY id FOR UPDATE SKIP LOCKED');
      for (const { id } of rows) {
        await send(id);
        await db.query('UPDATE outbox SET sent = true WHERE id = $1', [id]);
      }
    }),
};

const CLIENTS = {
  async KafkaJS({ brokers }) {
    const kafka = new kafkajs.Kafka({ brokers, logLevel: 0 });
    const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
    const consumer = kafka.consumer({ groupId: 'billing', heartbeatInterval: 100 });
    // KafkaJS stops a consumer permanently after an error that is not retriable, and the process would live on without it.
    consumer.on(consumer.events.CRASH, ({ payload }) => IS_PROGRAM && !payload.restart && process.exit(1));
    await Promise.all([producer.connect(), consumer.connect()]);
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    return {
      send: (value) => producer.send({ topic: 'invoices', messages: [{ value }] }),
      run: (handle) => consumer.run({ eachMessage: async ({ message }) => void (await handle(String(message.value))) }),
      close: () => consumer.disconnect().finally(() => producer.disconnect()),
    };
  },
  async Sluice({ brokers, sluiceUrl }) {
    const client = new (await import(sluiceUrl)).Client({ brokers });
    const producer = client.producer();
    const options = { offsetReset: 'earliest', autoCommitIntervalMs: 100, heartbeatIntervalMs: 100 };
    const consumer = client.consumer({ groupId: 'billing', topics: ['orders'], ...options });
    return {
      send: (value) => producer.send({ topic: 'invoices', value }),
      run: (handle) => void consumer.run(({ value }) => handle(String(value)), { onError: () => undefined }),
      close: () => client.close(),
    };
  },
};

export async function startService(settings) {
  const pool = new pg.Pool(settings.database);
  await Promise.all([pool.query('SELECT 1'), pool.query('SELECT 1')]);
  const { send, run, close } = await CLIENTS[settings.client](settings);
  const context = { pool, send, payments: settings.payments };
  await run((id) => HANDLERS[settings.handler](context, id));
  let isRunning = true;
  const relay = RELAYS[settings.handler];
  const relayed = (async () => {
    while (isRunning && relay !== undefined) {
      await relay(context).catch(() => undefined);
      await sleep(30);
    }
  })();
  return {
    async stop() {
      isRunning = false;
      await Promise.all([close(), relayed]);
      await pool.end();
    },
  };
}

if (IS_PROGRAM) {
  await startService(JSON.parse(process.argv[2]));
  process.send('ready');
}
