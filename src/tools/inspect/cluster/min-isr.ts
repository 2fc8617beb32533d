/** `min.insync.replicas`: how many replicas must be in sync before a partition accepts records with acks=all. */
import type { Admin } from '../../../client/public/admin/admin.ts';
import { availableBrokers } from '../../../client/public/admin/cluster-state.ts';
import { DERIVED_MIN_ISR, MIN_IN_SYNC, type MinIsrSetting } from '../../../server/config/min-isr.ts';

export type MinIsrByTopic = ReadonlyMap<string, MinIsrSetting>;

/** An option that Apache Kafka, which derives no minimum, does not have. */
const SLUICE_OPTION = 'sluice.one.replica.per.host.enable';

export async function readMinIsr(admin: Admin, topics: readonly string[]): Promise<MinIsrByTopic> {
  const resources = topics.map((name) => ({ type: 'topic' as const, name, options: [MIN_IN_SYNC] }));
  const settings = new Map<string, MinIsrSetting>();
  for (const each of await admin.describeConfigs(resources)) {
    const entry = each.ok ? each.entries.find(({ name }) => name === MIN_IN_SYNC) : undefined;
    if (entry === undefined || entry.value === null) continue;
    const value = Number(entry.value);
    settings.set(each.name, entry.source === 'default' && value === DERIVED_MIN_ISR ? 'derived' : value);
  }
  return settings;
}

/** Whether the brokers derive the minimum ISR even if the cluster-wide value is 1. Asks one of them. */
export async function brokersDeriveMinIsr(admin: Admin): Promise<boolean> {
  const name = String(availableBrokers(await admin.describeCluster())[0] ?? '');
  const options = [MIN_IN_SYNC, SLUICE_OPTION];
  const [described] = await admin.describeConfigs([{ type: 'broker', name, options }], { synonyms: true });
  if (described?.ok !== true || described.entries.length < options.length) return false;
  const { synonyms } = described.entries.find((entry) => entry.name === MIN_IN_SYNC)!;
  return synonyms.every(({ source }) => source === 'all brokers' || source === 'default');
}
