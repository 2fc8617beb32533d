/** Decides which part of a plan starts now, and which running reassignments are canceled. */
import { directoryOf, isOnlineDirectory } from '../controller/log-directories.ts';
import type { BalancerReassignment } from '../metadata/balancer-reassignments.ts';
import { isActiveBroker, type MetadataImage, NO_LEADER } from '../metadata/image.ts';
import type { Move } from './cluster-model.ts';
import type { LoadMeter } from './load-meter.ts';
import type { BalancerSettings } from './settings.ts';
import type { StalledReassignments } from './stalled-reassignments.ts';

/** Limited because each leader change briefly pauses the partition's clients. */
const MAX_LEADER_MOVES_PER_ROUND = 20;

/**
 * Takes a prefix of the plan, because each move assumes the earlier ones. Leader moves do not have to wait for
 * reassignments.
 */
export function nextMoves(planned: readonly Move[], freeCopies: number): Move[] {
  const leaders = planned.filter(({ kind }) => kind === 'leader');
  const ready = leaders.length > MAX_LEADER_MOVES_PER_ROUND ? planned.slice(0, planned.indexOf(leaders[0]!)) : planned;
  const copies = ready.filter(({ kind }) => kind === 'copy');
  return [...copies.slice(0, Math.max(0, freeCopies)), ...leaders.slice(0, MAX_LEADER_MOVES_PER_ROUND)];
}

interface CopyObservations {
  readonly image: MetadataImage;
  readonly settings: BalancerSettings;
  readonly meter: LoadMeter;
  readonly stalled: StalledReassignments;
}

/** Returns undefined if the reassignment can continue. */
export function reasonToCancel(
  copy: BalancerReassignment,
  { image, settings, meter, stalled }: CopyObservations,
): string | undefined {
  const { topic, partition, to } = copy;
  const state = image.topics.byName.get(topic)!.partitions[partition]!;
  if (!settings.isEnabled) return 'the balancer was disabled';
  if (settings.excludedTopics.has(topic)) return 'its topic is excluded';
  if (settings.excludedBrokers.has(to)) return `broker ${to} is excluded`;
  if (!isActiveBroker(image, to)) return `broker ${to} is offline`;
  if (state.leader === NO_LEADER) return 'it has no leader to copy from';
  if (!isOnlineDirectory(image, to, directoryOf(state, to))) return `its directory on broker ${to} has failed`;
  if (stalled.has(copy) && !state.isr.includes(to)) {
    return `broker ${to} has copied nothing for ${Math.round(settings.stallMs / 1000)} s`;
  }
  const disk = meter.brokers
    .get(to)
    ?.disks.find(({ replicas }) => replicas.some((each) => each.topic === topic && each.partition === partition));
  const isFull = disk !== undefined && 100 * (1 - disk.usableBytes / disk.totalBytes) > settings.maxDiskPercent;
  return isFull ? `its disk on broker ${to} is more than ${settings.maxDiskPercent}% full` : undefined;
}
