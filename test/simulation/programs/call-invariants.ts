/** How the calls of a program end, and what the client tells it. */
import { type Facts, violation } from './facts.ts';
import { isPlanned } from './handler.ts';
import { isRun, movesBack, recordsOf } from './program.ts';
import { isRejection } from './untidy-handlers.ts';

/** It allows for a backoff, because the first transaction waits for its coordinator, and later ones for markers. */
const MAX_SEND_MS = 2000;
const MAX_SEND_ROUND_TRIPS = 20;
const SERVICE_ERROR = /authentication|no token|cannot get a token|connection|unexpected|fetching from/i;
const OUTAGE_WARNING = /^the client has been unable/;
const STALE_GENERATION = /^the transaction was aborted: committing offsets .* not the current group generation/;
const HEALTHY_EVENTS = [
  'join',
  'close',
  'die',
  'freeze',
  'freezeProducer',
  'replaceProducer',
  'moveLeader',
  'moveCoordinator',
  'growTopic',
];
const MIN_FILLED_BACKLOG = 20;

export function checkSends(facts: Facts): void {
  const ends = [...facts.entries('sent'), ...facts.entries('aborted'), ...facts.entries('unsent')];
  const lastMs = facts.evidence.history.at(-1)?.atMs ?? 0;
  for (const { ids, atMs } of facts.entries('sending')) {
    const end = ends.find((each) => each.ids === ids);
    const endMs = end?.atMs ?? lastMs;
    if (facts.isDisturbed(atMs, endMs)) continue;
    if (end?.type === 'unsent') throw violation('progress', `the send at ${atMs} ms fails: ${end.error}`);
    if (endMs - atMs > MAX_SEND_MS + MAX_SEND_ROUND_TRIPS * (facts.evidence.program.roundTripMs ?? 0))
      throw violation('progress', `the send at ${atMs} ms takes ${endMs - atMs} ms`);
  }
}

/** Without a fault, only the error of a handler ends a loop, and only if there is no other place for its record. */
export function checkCrashes(facts: Facts): void {
  const { program } = facts.evidence;
  const { api, hasDeadLetters } = program;
  for (const { member, error, atMs, restarts } of facts.entries('crashed')) {
    // KafkaJS reports an outage with a crash and a restart.
    if (restarts && facts.isHarmed(member, atMs)) continue;
    if (isRejection(program, error) && (program.transaction?.style !== 'worksAfterCommit' || movesBack(program)))
      continue;
    if (isAbortedByRejoin(facts, error)) continue;
    if (isPlanned(error) ? !hasDeadLetters && api !== 'worker' : mayEnd(facts, member, atMs, error)) continue;
    throw violation('no needless error', `the loop of m${member} ends at ${atMs} ms: ${error}`);
  }
}

/**
 * A cooperative member keeps working while it rejoins, so the generation can change under the offsets of a transaction. These
 * `for await` loops do not catch the retriable error.
 */
function isAbortedByRejoin(facts: Facts, error: string): boolean {
  const { api, protocol } = facts.evidence.program;
  if ((api !== 'records' && api !== 'batches') || protocol !== 'cooperative') return false;
  return facts.entries('joined').length > 1 && STALE_GENERATION.test(error);
}

/** No fault of a service ends a member that has been at work. Before that, a refused login may be a wrong password. */
function mayEnd(facts: Facts, member: number, atMs: number, error: string): boolean {
  const hasWorked = [...facts.entries('assigned'), ...facts.entries('started')].some(
    (each) => each.member === member && each.atMs < atMs,
  );
  return facts.isHarmed(member, atMs) && !(hasWorked && SERVICE_ERROR.test(error));
}

export function checkRejections(facts: Facts): void {
  for (const { member, call, error, atMs } of facts.entries('refused')) {
    const isClosing = facts.entries('closing').some((each) => each.member === member && each.atMs <= atMs);
    if (facts.isHarmed(member, atMs) || (isClosing && call !== 'close')) continue;
    if (isRejection(facts.evidence.program, error)) continue;
    // As in KafkaJS, a consumer takes no calls between its crash and its restart.
    const hasCrashed = facts.entries('crashed').some((each) => each.member === member && each.atMs <= atMs);
    if (hasCrashed && error.includes('consumer#run must be called first')) continue;
    const isRebalancing = /not assigned|rebalanc/i.test(error) && facts.entries('joined').length > 1;
    if (isRebalancing && (call === 'seek' || call === 'commit')) continue;
    if (isRebalancing && call === 'manual commit' && facts.evidence.program.protocol === 'eager') continue;
    throw violation('no needless error', `${call} of m${member} fails at ${atMs} ms: ${error}`);
  }
}

export function checkSilence(facts: Facts): void {
  const { program, warnings } = facts.evidence;
  const calm = facts.entries('health').find(({ ok }) => ok);
  if (calm !== undefined)
    throw violation('no silence', `m${calm.member} cannot go on at ${calm.atMs} ms, but says: ${calm.reason}`);
  checkOutageWarnings(facts);
  const failure = facts.entries('failed').find(({ member, atMs }) => !facts.isHarmed(member, atMs));
  // The loop does not learn of a failure that the call itself overcomes.
  if (!isRun(program.api) || failure === undefined || program.transaction?.style === 'retriesInCall') return;
  const reports =
    program.onError === 'absent'
      ? warnings.filter((each) => each.startsWith('the handler failed'))
      : facts.entries('reported');
  if (reports.length === 0) throw violation('no silence', `nothing reports the failure at ${failure.atMs} ms`);
}

/** Waiting for the open transaction of a partition's former owner does hold up work. */
function checkOutageWarnings(facts: Facts): void {
  const { program, warnings } = facts.evidence;
  const outage = warnings.find((each) => OUTAGE_WARNING.test(each) && !each.includes('UNSTABLE_OFFSET_COMMIT'));
  if (outage !== undefined && program.events.every(({ kind }) => HEALTHY_EVENTS.includes(kind)))
    throw violation('no needless error', `a client on a healthy cluster warns: ${outage}`);
}

/** A quick `process` does not take a backlog of small batches one by one. */
export function checkFilledTransactions(facts: Facts): void {
  const { program, commits, log } = facts.evidence;
  if (program.api !== 'process' || program.handlerMs > 2 || program.prefetchBytes !== undefined) return;
  const ids = new Set(recordsOf({ ...program, sends: [] }).map(({ id }) => id));
  const backlog = log.filter(({ id }) => ids.has(id));
  if (backlog.length < MIN_FILLED_BACKLOG || facts.entries('failed').length > 0) return;
  const ends = backlog.filter(({ partition, offset }) =>
    commits.some((each) => each.partition === partition && each.offset === offset + 1),
  );
  if (ends.length > backlog.length / 2)
    throw violation('progress', `${backlog.length} records take ${ends.length} transactions`);
}
