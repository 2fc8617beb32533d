/** Users, rights, quotas and dynamic configs. */
import assert from 'node:assert/strict';
import type { Acl, ConfigChange, QuotaChange } from 'sluice';
import { PASSWORD, succeeded } from '../site.ts';
import { assertSame, read, write } from './records.ts';
import { allow, type State } from './state.ts';

export const USERS = ['reader', 'writer'].map(
  (name) => ({ name, password: PASSWORD, mechanism: 'SCRAM-SHA-256', iterations: 4096 }) as const,
);

export const users: State<void> = {
  name: 'users',
  needsSecurity: true,
  async stock({ admin }) {
    succeeded(await admin.createUsers(['auditor', 'former'].map((name) => ({ name, password: PASSWORD }))));
    succeeded(await admin.deleteUsers([{ name: 'former' }]));
  },
  async check({ admin, site }) {
    const names = new Set((await admin.listUsers()).map(({ name }) => name));
    assertSame('users', [...names], ['auditor', 'reader', 'writer']);
    await using mistaken = site.connect('reader', 'mistyped');
    await assert.rejects(mistaken.admin().listTopics(), { code: 'AUTHENTICATION_FAILED' });
  },
  damage: ({ admin }) => admin.deleteUsers([{ name: 'auditor' }]),
};

/** The shop adds the rights of each kind of state to the notes. The other parts show that they suffice. */
export const permissions: State<Acl[]> = {
  name: 'rights',
  needsSecurity: true,
  stock: async () => [],
  async check(visit, notes) {
    const lines = (acls: Acl[]) => acls.map((acl) => Object.values(acl).sort().join(' '));
    assertSame('ACLs', lines(await visit.admin.describeAcls()), lines(notes));
    await using reader = visit.site.connect('writer');
    await using writer = visit.site.connect('reader');
    const denied = { code: /_AUTHORIZATION_FAILED$/ };
    await assert.rejects(read({ ...visit, reader }, 'orders'), denied);
    await assert.rejects(write({ ...visit, writer }, 'orders', 1), denied);
  },
  damage: ({ admin }) => admin.createAcls([allow('writer', 'read', 'topic', 'orders')]),
};

const QUOTAS: readonly QuotaChange[] = [
  { entity: { user: 'writer' }, set: { producer_byte_rate: 50_000_000 } },
  { entity: { clientId: null }, set: { consumer_byte_rate: 80_000_000 } },
];

export const quotas: State<void> = {
  name: 'quotas',
  since: '78167f8',
  stock: async ({ admin }) => void succeeded(await admin.alterQuotas(QUOTAS)),
  async check({ admin }) {
    const found = (await admin.describeQuotas()).map(({ entity, quotas }) => JSON.stringify({ entity, set: quotas }));
    const wanted = QUOTAS.map((each) => JSON.stringify(each));
    assertSame('quotas', found, wanted);
  },
  damage: ({ admin }) => admin.alterQuotas([{ entity: { user: 'writer' }, set: { producer_byte_rate: 40_000_000 } }]),
};

export const CONFIGS: readonly ConfigChange[] = [
  { type: 'broker', name: '', set: { 'message.max.bytes': '2000000' } },
  { type: 'topic', name: 'notes', set: { 'max.message.bytes': '500', 'cleanup.policy': 'compact' } },
  { type: 'group', name: 'consumer-readers', set: { 'consumer.session.timeout.ms': '50000' } },
  { type: 'client-metrics', name: 'tills', set: { 'interval.ms': '60000', match: 'client_id=till' } },
];

export const dynamicConfigs: State<void> = {
  name: 'dynamic configs',
  since: 'a6113bd7',
  permissions: [allow('writer', 'write', 'topic', 'notes')],
  async stock({ admin }) {
    await admin.createTopic({ name: 'notes' });
    succeeded(await admin.alterConfigs(CONFIGS));
  },
  async check(visit) {
    for (const { type, name, set = {} } of CONFIGS) {
      const [described] = succeeded(await visit.admin.describeConfigs([{ type, name, options: Object.keys(set) }]));
      const found = described!.entries.map((entry) => `${entry.name}=${entry.value}`);
      const wanted = Object.entries(set).map((entry) => entry.join('='));
      assertSame(`${type} configs`, found, wanted);
    }
    await assert.rejects(write(visit, 'notes', [{ value: 'x'.repeat(600) }]), { code: 'MESSAGE_TOO_LARGE' });
  },
  damage: ({ admin }) => admin.alterConfigs([{ type: 'broker', name: '', remove: ['message.max.bytes'] }]),
};
