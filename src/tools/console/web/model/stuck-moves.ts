import type { Broker, Reassignment } from '../../api/api-types.ts';

/** Why a reassignment cannot make progress, as a sentence. Undefined if it can. */
export function whyStuck({ replicas, adding }: Reassignment, brokers: readonly Broker[]): string | undefined {
  const isDown = (id: number): boolean => !brokers.some((each) => each.id === id && !each.isFenced && !each.isSilent);
  const targets = adding.filter(isDown);
  if (targets.length > 0) return `${areDown(targets)}, and cannot copy the data.`;
  const sources = replicas.filter((id) => !adding.includes(id));
  return sources.every(isDown) ? `${areDown(sources)}, and no other broker has the data.` : undefined;
}

function areDown(ids: readonly number[]): string {
  return ids.length === 1 ? `Broker ${ids[0]} is down` : `Brokers ${ids.join(', ')} are down`;
}
