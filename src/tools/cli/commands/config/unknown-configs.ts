import type { ConfigResource } from '../../../../client/admin/configs.ts';
import type { Admin } from '../../../../client/public/admin/admin.ts';
import { availableBrokers } from '../../../../client/public/admin/cluster-state.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { findBrokerOption } from '../../../../server/config/broker-options.ts';
import { ORIGIN_CONFIG } from '../../../../server/config/mirrors.ts';

/** Brokers accept resetting a config that does not exist, which would make a typo look like a success. */
export async function rejectUnknownConfigs(
  admin: Admin,
  { type, name }: ConfigResource,
  keys: readonly string[],
): Promise<void> {
  if (keys.length === 0) return;
  // The cluster-wide default lists only configs that are set. A single broker lists all that exist.
  const isClusterDefault = type === 'broker' && name === '';
  const described = isClusterDefault ? String(availableBrokers(await admin.describeCluster())[0] ?? '') : name;
  const [outcome] = await admin.describeConfigs([{ type, name: described }]);
  if (outcome?.ok !== true) return;
  const known = new Set(outcome.entries.map((entry) => entry.name));
  // This config is internal, so it may not be described, but a rollback to Apache Kafka must reset it.
  if (type === 'topic') known.add(ORIGIN_CONFIG);
  // A broker does not describe unset throttle rates, or a listener option whose stored value it currently ignores.
  const isOption = (key: string): boolean => type === 'broker' && findBrokerOption(key) !== undefined;
  const unknown = keys.filter((key) => !known.has(key) && !isOption(key));
  if (unknown.length === 0) return;
  throw new SluiceError('UNKNOWN_CONFIG', `${type}s have no config ${unknown.join(', ')}`, {
    remedy: `Run sluice config describe ${type} ${described} --all to list all configs.`,
  });
}
