/**
 * The voter set and `kraft.version` at each offset of the metadata log. A node uses the latest values even before they
 * are committed, and reverts to earlier ones if its log is truncated (KIP-853).
 */
import type { Offset } from '../../../../common/base/units.ts';
import type { VoterSet } from './voters.ts';

interface Entry<Value> {
  /** -1 for a record of the bootstrap snapshot, which `kafka-storage format` writes. */
  readonly offset: Offset;
  readonly value: Value;
}

export interface QuorumHistory {
  /** `controller.quorum.voters`, which applies until the log contains a voter set. */
  readonly configuredVoters: VoterSet;
  readonly voters: readonly Entry<VoterSet>[];
  readonly kraftVersions: readonly Entry<number>[];
}

/** A control record that changes the quorum. */
export type QuorumChange =
  { readonly offset: Offset; readonly voters: VoterSet } | { readonly offset: Offset; readonly kraftVersion: number };

export function newHistory(configuredVoters: VoterSet, changes: readonly QuorumChange[] = []): QuorumHistory {
  return withChanges({ configuredVoters, voters: [], kraftVersions: [] }, changes);
}

export function latestVoters({ voters, configuredVoters }: QuorumHistory): VoterSet {
  return voters.at(-1)?.value ?? configuredVoters;
}

/** The offset of the latest voter set, or undefined if the log has none. */
export function offsetOfVoters({ voters }: QuorumHistory): Offset | undefined {
  return voters.at(-1)?.offset;
}

export function latestKraftVersion({ kraftVersions }: QuorumHistory): number {
  return kraftVersions.at(-1)?.value ?? 0;
}

export function withChanges(history: QuorumHistory, changes: readonly QuorumChange[]): QuorumHistory {
  let { voters, kraftVersions } = history;
  for (const change of changes) {
    if ('voters' in change) voters = [...voters, { offset: change.offset, value: change.voters }];
    else kraftVersions = [...kraftVersions, { offset: change.offset, value: change.kraftVersion }];
  }
  return { ...history, voters, kraftVersions };
}

/** The history after the log was truncated to `endOffset`. */
export function withoutNewer(history: QuorumHistory, endOffset: Offset): QuorumHistory {
  const keep = <Value>(entries: readonly Entry<Value>[]): readonly Entry<Value>[] =>
    entries.filter(({ offset }) => offset < endOffset);
  return { ...history, voters: keep(history.voters), kraftVersions: keep(history.kraftVersions) };
}

/** The changes that a snapshot before `offset` must contain: the last one of each kind. */
export function changesBefore(history: QuorumHistory, offset: Offset): QuorumChange[] {
  const voters = history.voters.findLast((entry) => entry.offset < offset);
  const version = history.kraftVersions.findLast((entry) => entry.offset < offset);
  return [
    ...(version === undefined ? [] : [{ offset: version.offset, kraftVersion: version.value }]),
    ...(voters === undefined ? [] : [{ offset: voters.offset, voters: voters.value }]),
  ];
}
