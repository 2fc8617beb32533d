/**
 * The permissions of the console's routes. Most routes leave the check to the broker, so a row shows that the route
 * acts as the user, and not through a shared connection or cache.
 */
import type { ConsoleClient } from '../../harness/console/console-client.ts';
import { commitOffset, leaveTransactionHanging, withoutTopic, withSubject, withTopic } from './resources.ts';
import { type Expectations, type Outcome, parseRoute, type Row } from './row.ts';
import { PASSWORD, type Permission, type SecuredBroker } from './secured-broker.ts';

export interface ConsoleRow extends Row {
  readonly method: string;
  readonly url: string;
  readonly body: object | undefined;
}

const ORDERS = '/api/topics/:name=orders';
const SUBJECT = '/api/subjects/:name=orders-value';
const QUEUE = '/api/queues/:id=emails';
const DESCRIBE_ORDERS = { needs: ['describe topic orders'] };
const READ_ORDERS = { needs: ['read topic orders'], reveals: /secret-record/ };
const ALTER_CLUSTER = { needs: ['alter cluster'] };
const QUEUE_VIEWER = ['describe topic emails', 'describe group emails'];
const DEAD_LETTER_VIEWER = [...QUEUE_VIEWER, 'describeConfigs group emails', 'describe group emails.redrive'];
const CHANGE_QUEUE = { given: QUEUE_VIEWER, needs: ['alterConfigs group emails'] };
const AVRO = { type: 'AVRO', schema: '"string"' };
const NO_PERMISSIONS = { produceTo: [], consumeFrom: [], inGroup: [], workOn: [] };
const QUOTA = { user: 'bob', quota: 'producer_byte_rate' };
const ACL = {
  principal: 'User:bob',
  permission: 'allow',
  operation: 'read',
  resourceType: 'topic',
  patternType: 'literal',
  resourceName: 'orders',
  host: '*',
};

export const CONSOLE_ROWS: readonly ConsoleRow[] = [
  // The cluster
  row('GET /api/overview', { filters: ['describe topic *'], reveals: /"topics":[1-9]/ }),
  row('GET /api/visibility', { filters: ['describe cluster', 'describe topic *'], reveals: /"topics"/ }),
  row('GET /api/brokers', { filters: ['describe topic *'], reveals: /"leaders":[1-9]/ }),
  row('GET /api/brokers/:id=1', { filters: ['describe cluster'], reveals: /sluice-permissions/ }),
  row('GET /api/brokers/:id=1/drain', { filters: ['describe topic *'], reveals: /replication factor/ }),
  row('POST /api/brokers/:id=1/drain', ALTER_CLUSTER, {}),
  row('GET /api/quorum', { filters: ['describe cluster'], reveals: /"voters":\[\{/ }),
  row('GET /api/problems', {
    filters: ['describe topic secret-risk'],
    given: ['describeConfigs topic secret-risk'],
    reveals: /secret-risk/,
  }),
  row('GET /api/balancer', { needs: ['describe cluster'] }),
  row('GET /api/mirrors', { needs: ['describe cluster'] }),
  row('GET /api/mirrors/:name=missing', { needs: ['describe cluster'], allowedWith: '404' }),
  row('GET /api/clients', { needs: ['describeConfigs cluster'] }),
  row('GET /api/clients', { title: 'of one broker', isOnBroker: true, needs: ['describeConfigs cluster'] }),
  row('GET /api/reassignments', { needs: ['describe cluster'] }),
  row('POST /api/reassignments', ALTER_CLUSTER, { moves: [{ topic: 'orders', partition: 0, replicas: [1] }] }),
  historyRow('series=records', ['describe cluster']),
  historyRow('series=bytesRead', ['describe cluster']),
  historyRow('series=lag', ['describe cluster']),
  historyRow('series=records&topic=orders', ['describe topic orders']),
  historyRow('series=lag&topic=orders', ['describe topic orders', 'describe group secret-group'], ['describe group *']),
  historyRow('series=lag&topic=plain', ['describe topic plain']),
  historyRow('series=lag&group=billing', ['describe group billing', 'describe topic orders']),
  historyRow('series=lagSeconds&group=billing', ['describe group billing', 'describe topic orders']),
  historyRow('series=lag&group=emails', QUEUE_VIEWER),

  // Topics and records
  row('GET /api/topics', { filters: ['describe topic orders'], reveals: /orders/ }),
  row(
    'POST /api/topics',
    { needs: ['create topic new | create cluster'], prepare: withoutTopic('new') },
    { name: 'new' },
  ),
  row(`GET ${ORDERS}`, DESCRIBE_ORDERS),
  row(`GET ${ORDERS}/picture`, DESCRIBE_ORDERS),
  row(`GET ${ORDERS}/replica-plan?replicas=1`, DESCRIBE_ORDERS),
  row('DELETE /api/topics/:name=old', { needs: ['delete topic old | delete cluster'], prepare: withTopic('old') }),
  row('POST /api/topics/:name=scratch/partitions', { needs: ['alter topic scratch'] }, { count: 2 }),
  row('POST /api/topics/:name=scratch/empty', { needs: ['delete topic scratch'] }),
  row(`GET ${ORDERS}/records`, { filters: READ_ORDERS.needs, reveals: /secret-record/ }),
  row(`GET ${ORDERS}/record?partition=0&offset=0`, READ_ORDERS),
  // The download has started when the broker denies the fetch.
  row(`GET ${ORDERS}/export`, { ...READ_ORDERS, deniedWith: 'ECONNRESET' }),
  row('GET /api/exports/:id=mine', {}),
  row(
    'POST /api/topics/:name=scratch/records',
    { needs: ['write topic scratch'] },
    { records: [{ key: null, value: 'new' }] },
  ),
  row('POST /api/topics/:name=scratch/import?format=jsonl', { needs: ['write topic scratch'] }, { value: 'new' }),
  // A preview only reads the upload.
  row('POST /api/topics/:name=scratch/import/preview?format=jsonl', {}, { value: 'new' }),
  // A user can follow and stop only their own imports.
  row('GET /api/topics/:name=scratch/import?id=other', { allowedWith: '404' }),
  row('DELETE /api/topics/:name=scratch/import?id=other', { allowedWith: '404' }),
  row('GET /api/configs/:type=topic/:name=orders', { needs: ['describeConfigs topic orders'] }),
  row('GET /api/configs/:type=group/:name=billing', { title: 'of a group', needs: ['describeConfigs group billing'] }),
  row('GET /api/configs/:type=broker/:name=1', { title: 'of a broker', needs: ['describeConfigs cluster'] }),
  row(
    'PATCH /api/configs/:type=topic/:name=scratch',
    { needs: ['alterConfigs topic scratch'] },
    { set: { 'retention.bytes': '1000000' } },
  ),

  // Schemas
  row('GET /api/subjects', { filters: ['describe topic orders'], reveals: /orders-value/ }),
  row('GET /api/subject-names', { filters: ['describe topic orders'], reveals: /orders-value/ }),
  row(`GET ${SUBJECT}`, DESCRIBE_ORDERS),
  row(`GET ${SUBJECT}/versions/:version=1`, { ...DESCRIBE_ORDERS, reveals: /secret-schema/ }),
  row(`GET ${SUBJECT}/differences?from=1&to=1`, { ...DESCRIBE_ORDERS, reveals: /secret-schema/ }),
  row(`POST ${SUBJECT}/check`, DESCRIBE_ORDERS, AVRO),
  row(`GET ${ORDERS}/schemas`, { filters: ['describe topic orders'], reveals: /orders-value/ }),
  row(`GET ${ORDERS}/example?subject=orders-value`, DESCRIBE_ORDERS),
  row(`PATCH ${SUBJECT}`, { needs: ['alterConfigs topic orders'] }, { compatibility: 'FORWARD' }),
  row('POST /api/subjects/:name=memos-value/versions', { needs: ['write topic memos'] }, AVRO),
  row('DELETE /api/subjects/:name=stale-value', { needs: ['delete topic stale'], prepare: withSubject('stale-value') }),
  row('DELETE /api/subjects/:name=stale-key/versions/:version=1', {
    needs: ['delete topic stale'],
    prepare: withSubject('stale-key'),
  }),

  // Groups and transactions
  row('GET /api/groups', { filters: ['describe group billing | describe cluster'], reveals: /billing/ }),
  row('GET /api/groups/:id=billing', {
    needs: ['describe group billing'],
    filters: ['describe topic orders'],
    reveals: /orders/,
  }),
  row(
    'POST /api/groups/:id=moved/offsets',
    { needs: ['read group moved', 'read topic orders'], prepare: (broker) => commitOffset(broker, 'moved') },
    { to: 'latest', topics: [{ topic: 'orders' }], dryRun: false },
  ),
  row(
    'POST /api/groups/:id=moved/skip',
    { needs: ['read group moved', 'read topic orders'], prepare: (broker) => commitOffset(broker, 'moved') },
    { topic: 'orders', partition: 0, offset: '0' },
  ),
  row('DELETE /api/groups/:id=moved', {
    needs: ['delete group moved'],
    prepare: (broker) => commitOffset(broker, 'moved'),
  }),
  row('GET /api/transactions', { filters: ['describe transactionalId payments'], reveals: /payments/ }),
  row('GET /api/transactions/:id=payments', {
    needs: ['describe transactionalId payments'],
    filters: ['describe topic ledger'],
    reveals: /ledger/,
  }),
  row('POST /api/transactions/:id=payments/abort', { needs: ['write transactionalId payments'] }),
  row('GET /api/hanging-transactions', { needs: ['read topic hanging'], reveals: /producerId/ }),
  row(
    'POST /api/hanging-transactions/abort',
    { needs: ['read topic hanging', 'alter cluster | clusterAction cluster'], prepare: leaveTransactionHanging },
    { topic: 'hanging', partition: 0, startOffset: '0' },
  ),

  // Queues
  row('GET /api/queues', {
    filters: ['describe group emails | describe cluster'],
    given: ['describe topic emails'],
    reveals: /emails/,
  }),
  row(
    'POST /api/queues',
    {
      given: ['describe topic *', 'read topic letters', 'read group letters'],
      needs: ['create topic * | create cluster'],
      prepare: withoutTopic('letters'),
    },
    { name: 'letters' },
  ),
  row(`GET ${QUEUE}`, { needs: ['describe group emails'], filters: ['read topic emails'], reveals: /secret-reason/ }),
  row(`GET ${QUEUE}/counts`, { given: QUEUE_VIEWER, needs: ['read topic emails'] }),
  row(`GET ${QUEUE}/jobs`, { given: QUEUE_VIEWER, needs: ['read topic emails'], reveals: /secret-job/ }),
  row(`GET ${QUEUE}/job?id=waiting`, { given: QUEUE_VIEWER, needs: ['read topic emails'], reveals: /secret-job/ }),
  row(`GET ${QUEUE}/schedules`, { given: QUEUE_VIEWER, needs: ['read topic emails'], reveals: /secret-schedule/ }),
  row(`GET ${QUEUE}/dead-letters`, {
    given: DEAD_LETTER_VIEWER,
    needs: ['read topic dlq.emails'],
    reveals: /secret-job/,
  }),
  row(`POST ${QUEUE}/pause`, { ...CHANGE_QUEUE, prepare: ({ client }) => client.queue('emails').resume() }),
  row(`POST ${QUEUE}/resume`, { ...CHANGE_QUEUE, prepare: ({ client }) => client.queue('emails').pause() }),
  row(`POST ${QUEUE}/limit`, CHANGE_QUEUE, { rateLimit: { max: 100, perMs: 1000 } }),
  row(`POST ${QUEUE}/jobs`, { given: QUEUE_VIEWER, needs: ['write topic emails'] }, { value: '"new"', id: 'added' }),
  row(`DELETE ${QUEUE}/jobs/:job=added`, { given: QUEUE_VIEWER, needs: ['write topic emails'] }),
  row(`POST ${QUEUE}/cancel`, { given: QUEUE_VIEWER, needs: ['write topic emails'] }, { ids: ['waiting'] }),
  row(
    `POST ${QUEUE}/retry`,
    { given: QUEUE_VIEWER, needs: ['read topic emails', 'write topic emails'] },
    { ids: ['dead'] },
  ),
  row(`POST ${QUEUE}/redrive`, {
    given: [...DEAD_LETTER_VIEWER, 'write topic emails'],
    needs: ['read topic dlq.emails', 'read group emails.redrive'],
  }),
  // A redrive stores its intent in the redrive group before it writes to the queue.
  row(`POST ${QUEUE}/redrive`, {
    title: 'to the queue',
    given: [...DEAD_LETTER_VIEWER, 'read topic dlq.emails', 'read group emails.redrive'],
    needs: ['write topic emails'],
    hasEffect: true,
  }),
  row(
    `POST ${QUEUE}/schedules`,
    { given: QUEUE_VIEWER, needs: ['write topic emails'] },
    { name: 'rare', value: '1', everyMs: 1e8 },
  ),
  row(`DELETE ${QUEUE}/schedules`, { given: QUEUE_VIEWER, needs: ['write topic emails'] }, { name: 'secret-schedule' }),

  // Users, ACLs and quotas
  row('GET /api/users', { needs: ['describe cluster'], reveals: /secret-user/ }),
  row('POST /api/users', ALTER_CLUSTER, { name: 'bob', password: 'new' }),
  row('DELETE /api/users', ALTER_CLUSTER, { name: 'bob' }),
  row('POST /api/users/rights', ALTER_CLUSTER, {
    name: 'bob',
    grant: { ...NO_PERMISSIONS, produceTo: ['orders'] },
    revoke: NO_PERMISSIONS,
  }),
  row('GET /api/acls', { needs: ['describe cluster'], reveals: /User:alice/ }),
  row('POST /api/acls', ALTER_CLUSTER, ACL),
  row('DELETE /api/acls', ALTER_CLUSTER, ACL),
  row('GET /api/quotas', { needs: ['describeConfigs cluster'], reveals: /secret-user/ }),
  row('POST /api/quotas', { needs: ['alterConfigs cluster'] }, { ...QUOTA, value: 1000 }),
  row('DELETE /api/quotas', { needs: ['alterConfigs cluster'] }, QUOTA),
];

function row(
  route: string,
  { isOnBroker, ...expectations }: Expectations & { readonly isOnBroker?: true },
  body?: object,
): ConsoleRow {
  const { endpoint, method, url } = parseRoute(route);
  const send = (broker: SecuredBroker) =>
    inSession(isOnBroker ? broker.brokerConsole : broker.console, (page) => sendAsPage(page, { method, url, body }));
  return { endpoint, method, url, body, deniedWith: '403', ...expectations, send };
}

function historyRow(query: string, needs: readonly Permission[], given: readonly Permission[] = []): ConsoleRow {
  return row(`GET /api/history?${query}`, { title: query, isOnBroker: true, needs, given, reveals: /secret-history/ });
}

/** A new session has cached nothing that earlier permissions have revealed. */
export async function inSession<T>(page: ConsoleClient, use: (page: ConsoleClient) => Promise<T>): Promise<T> {
  await page.call('POST', '/api/session', { user: 'alice', password: PASSWORD });
  return use(page).finally(() => page.call('DELETE', '/api/session'));
}

export function sendAsPage(
  page: ConsoleClient,
  { method, url, body = {} }: Pick<ConsoleRow, 'method' | 'url' | 'body'>,
): Promise<Outcome> {
  const headers = { origin: page.url, cookie: page.cookie, 'content-type': 'application/json' };
  return page.send(method, url, headers, method === 'GET' ? '' : JSON.stringify(body)).then(
    ({ status, text }) => ({ errors: status === 200 ? [] : [`${status}`], text }),
    (error: NodeJS.ErrnoException) => ({ errors: [error.code ?? error.message], text: '' }),
  );
}
