/** Reads from a cluster while the brokers delay all transaction commits. */
import { SluiceError } from '../../../common/base/errors.ts';
import { sleep, withTimeout } from '../../../common/base/scheduling/waiting.ts';
import { HoldStep, sluiceHoldCommits } from '../../../common/protocol/apis/sluice-hold-commits.ts';
import type { ClusterJob } from '../job.ts';

/** The timeout for each response, and for the markers of commits that are already in progress. */
const MAX_WAIT_MS = 1500;
const POLL_MS = 5;

/**
 * Resolves to undefined if a broker cannot delay commits, the user is not authorized to request it, or the hold was
 * interrupted.
 */
export async function whileCommitsWait<Result>(
  { cluster, signal }: ClusterJob,
  read: () => Promise<Result>,
): Promise<Result | undefined> {
  const { clock, random } = cluster.dependencies;
  const inTime = <T>(work: Promise<T>) =>
    withTimeout(clock, MAX_WAIT_MS, work).catch((error: unknown) => {
      if (!(error instanceof SluiceError)) throw error;
      return undefined;
    });
  await cluster.retrying(signal, () => cluster.fetchMetadata([]));
  const brokers = cluster.brokers.map(({ id }) => id);
  const connections = await inTime(Promise.all(brokers.map((id) => cluster.connection(id))));
  if (!connections?.every(({ versions }) => versions.serves(sluiceHoldCommits))) return undefined;
  const holdId = random.bytes(12).toString('hex');
  const send = async (step: number) => {
    const responses = await inTime(
      Promise.all(connections.map((each) => each.request(sluiceHoldCommits, { holdId, step }))),
    );
    if (!responses?.every(({ isHeld }) => isHeld)) return undefined;
    const settled = responses.flatMap((each) => each.settled);
    const count = new Set(settled.map(({ partition }) => partition)).size;
    return {
      isSettled: responses.every(({ partitionCount }) => partitionCount === count),
      coordinators: settled
        .map(({ partition, leaderEpoch }) => `${partition}@${leaderEpoch}`)
        .sort()
        .join(),
    };
  };
  const deadlineMs = clock.monotonicMs() + MAX_WAIT_MS;
  let before = await send(HoldStep.begin);
  let after: typeof before;
  let result: Result;
  try {
    while (before?.isSettled === false && clock.monotonicMs() < deadlineMs) {
      await sleep(clock, POLL_MS);
      before = await send(HoldStep.check);
    }
    if (!before?.isSettled) return undefined;
    result = await read();
  } finally {
    after = await send(HoldStep.end);
  }
  const hasNewBroker = cluster.brokers.some(({ id }) => !brokers.includes(id));
  return after?.isSettled && after.coordinators === before.coordinators && !hasNewBroker ? result : undefined;
}
