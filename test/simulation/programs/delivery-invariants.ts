/** Which records reach handlers, how often and in which order. */

import { type Attempt, type Facts, nameOf, violation } from './facts.ts';
import {
  buffersRecords,
  commitsAhead,
  commitsInTransaction,
  FOR_GOOD,
  hasBatches,
  hasResults,
  isFilteredOut,
  isKafkaJS,
  movesBack,
  recordsOf,
} from './program.ts';

/** Timestamps are whole milliseconds. */
const ROUNDING_MS = 1;

/** No commit passes a record that is not finished at that moment. */
export function checkNoLoss(facts: Facts): void {
  const { program } = facts.evidence;
  for (const commit of facts.evidence.commits) {
    // An offset takes effect when its transaction commits, which can be long after it was written.
    const atMs = program.transaction?.offsets === 'first' || commitsAhead(program) ? Number.MAX_VALUE : commit.atMs;
    const lost = facts
      .logOf(commit.partition)
      .find((record) => record.offset < commit.offset && facts.finishedMs(record) > atMs + ROUNDING_MS);
    if (lost === undefined) continue;
    throw violation(
      'no loss',
      `${nameOf(commit)} is committed at ${commit.atMs} ms, but ${lost.offset} is not handled`,
    );
  }
}

/** A record starts when the one before it in its partition, or with its key, is finished. */
export function checkOrder(facts: Facts): void {
  const { program, log } = facts.evidence;
  const records = new Map<string, { id: number; lane: string; readyMs: number }>();
  const finishedMs = new Map<string, number>();
  for (const record of log) {
    const lane = `${record.partition} ${program.api === 'runByKey' ? record.key : ''}`;
    const readyMs = finishedMs.get(lane) ?? 0;
    records.set(nameOf(record), { id: record.id, lane, readyMs });
    finishedMs.set(lane, Math.max(readyMs, facts.finishedMs(record)));
  }
  const latest = new Map<string, Attempt>();
  for (const attempt of facts.attempts) {
    const { startMs } = attempt;
    const record = records.get(nameOf(attempt));
    if (record?.id !== attempt.id) throw violation('order', `${describe(attempt)}, which is aborted or not stored`);
    if (program.api === 'worker') continue;
    if (record.readyMs > startMs) throw violation('order', `${describe(attempt)} before an earlier record is finished`);
    const other = latest.get(record.lane);
    latest.set(record.lane, attempt);
    if (other === undefined || other.endMs <= startMs) continue;
    if (facts.isHarmed(other.member, other.startMs, startMs) || facts.isHarmed(attempt.member, startMs)) continue;
    throw violation('order', `${describe(attempt)} while m${other.member} handles ${other.offset}`);
  }
}

export function checkRepeats(facts: Facts): void {
  const successes = new Map<string, Attempt>();
  for (const attempt of facts.attempts) {
    const first = successes.get(nameOf(attempt));
    if (
      first !== undefined &&
      !mayRepeat(facts, first, attempt.startMs) &&
      !facts.isHarmed(attempt.member, attempt.startMs)
    )
      throw violation('no needless repeat', `${describe(attempt)}, which m${first.member} has handled`);
    if (attempt.outcome === 'succeeded') successes.set(nameOf(attempt), attempt);
  }
}

/** The next deploy would repeat what is not committed after the last `close`. */
export function checkLastCommits(facts: Facts): void {
  const { program, commits } = facts.evidence;
  if (program.api === 'worker') return;
  const committed = new Map(commits.map(({ partition, offset }) => [partition, offset]));
  for (const last of new Map(facts.attempts.map((each) => [nameOf(each), each])).values()) {
    if (last.outcome !== 'succeeded' || last.offset < (committed.get(last.partition) ?? 0)) continue;
    if (!mayRepeat(facts, last, Infinity)) throw violation('no needless repeat', `${nameOf(last)} is never committed`);
  }
}

function mayRepeat(facts: Facts, { id, member, partition, offset, startMs }: Attempt, againMs: number): boolean {
  const { api, protocol, transaction } = facts.evidence.program;
  // These records are finished before a transaction commits them, so every abort and rebalance redelivers them.
  if (isFilteredOut(facts.evidence.program, id) || buffersRecords(facts.evidence.program)) return true;
  // A rejection aborts or reverts the transactions of its member, even during `close`.
  if (
    transaction?.style === 'transactionPerRecord' ||
    transaction?.style === 'losesContext' ||
    commitsInTransaction(facts.evidence.program)
  )
    return true;
  // After a failure, the next transaction aborts if it would commit filtered records.
  const failures = [...facts.entries('failed'), ...facts.entries('unavailable')];
  if (transaction?.style === 'filters' && failures.some((each) => each.member === member && each.atMs <= againMs))
    return true;
  const isBetween = ({ atMs }: { atMs: number }): boolean => atMs >= startMs && atMs <= againMs;
  // A loop finishes its batch even if the partition is lost meanwhile.
  const batch =
    api === 'batches' || api === 'runBatches'
      ? facts.entries('batch').findLast((each) => each.member === member && each.atMs <= startMs)
      : undefined;
  if (facts.isHarmed(member, batch?.atMs ?? startMs, againMs)) return true;
  if (isLeftUncommitted(facts, { member, partition, startMs })) return true;
  // A documented limit of order by key: the loop ends while a pause holds an earlier record back.
  const isHeldBack = facts.evidence.warnings.some((each) => each.includes('held back by a pause'));
  if (isHeldBack && facts.entries('paused').some((each) => each.partition === partition && isBetween(each)))
    return true;
  // A cooperative member works on while it rejoins. If the generation changes under its commit, the transaction aborts.
  const hasRejoined = facts.entries('assigned').some((each) => each.member === member && isBetween(each));
  if (hasResults(facts.evidence.program) && protocol === 'cooperative' && hasRejoined) return true;
  if (facts.entries('sought').some((seek) => seek.partition === partition && seek.offset <= offset && isBetween(seek)))
    return true;
  return failures.some((failure) => {
    if (failure.member !== member) return false;
    if (api === 'process') return isBetween(failure);
    if (failure.partition !== partition) return false;
    // A call that fails after a seek keeps its retries, and the seek delivers the record too.
    const calledMs = facts.attemptOf.get(failure)?.startMs ?? failure.atMs;
    const isDuringCall = ({ atMs }: { atMs: number }): boolean => atMs >= calledMs && atMs <= failure.atMs;
    if (failure.offset === offset && facts.entries('sought').some(isDuringCall)) return true;
    // A commit cannot pass the failed record of another key.
    if (api === 'runByKey')
      return (
        failure.offset < offset &&
        failure.atMs <= againMs &&
        Math.max(failure.atMs, facts.finishedMs(failure)) >= startMs
      );
    return (api === 'batches' || api === 'runBatches') && isBetween(failure);
  });
}

/** A loop that commits in chunks repeats the open chunk after a rebalance. At shutdown, it does so only with a warning. */
function isLeftUncommitted(facts: Facts, attempt: Pick<Attempt, 'member' | 'partition' | 'startMs'>): boolean {
  const { program, history, warnings } = facts.evidence;
  if (program.manualCommits === undefined || program.manualCommits === 'eachCall') return false;
  const own = history.filter(
    (each) => 'member' in each && each.member === attempt.member && each.atMs >= attempt.startMs,
  );
  if (!own.some(({ type }) => type === 'committingLastChunk')) return true;
  const isLate = program.manualCommits === 'afterClose';
  const beforeShutdown = own.slice(
    0,
    Math.max(
      0,
      own.findIndex(({ type }) => type === (isLate ? 'closing' : 'committingLastChunk')),
    ),
  );
  if (beforeShutdown.some((each) => each.type === 'revoked' && each.partitions.includes(attempt.partition)))
    return true;
  return isLate && warnings.some((each) => each.startsWith('commit() was called after close()'));
}

/** Nothing of a paused partition starts, unless the partition has left the member meanwhile. */
export function checkPauses(facts: Facts): void {
  const { history, program } = facts.evidence;
  const start = hasBatches(program.api) ? 'batch' : 'started';
  for (const pause of facts.entries('paused')) {
    const { member, partition } = pause;
    // Before `process` rejects, it handles the earlier batches of the aborted transaction again.
    let isRestoring = false;
    for (const entry of history.slice(history.indexOf(pause))) {
      if (!('member' in entry)) continue;
      const isOwn = entry.member === member;
      if (isOwn && entry.type === 'failed') isRestoring = program.api === 'process';
      if (isOwn && entry.type === 'crashed') isRestoring = false;
      // In KafkaJS, a pause does not depend on the assignment.
      if ('partitions' in entry && !isKafkaJS(program.api)) {
        const isNamed = entry.partitions.includes(partition);
        const isEager = program.protocol === 'eager';
        if (entry.type === 'assigned' && (isOwn ? isEager && !isNamed : isNamed)) break;
        if (isOwn && isNamed && (entry.type === 'lost' || (entry.type === 'revoked' && !isEager))) break;
      }
      if (!isOwn || !('partition' in entry) || entry.partition !== partition) continue;
      if (entry.type === 'resumed') break;
      if (entry.type === start && !isRestoring)
        throw violation('pause', `m${member} gets partition ${partition} at ${entry.atMs} ms`);
    }
  }
}

/** No good record is dead-lettered. A dead letter is whole, its retention starts when it is written, and it names the time of its record. */
export function checkDeadLetters(facts: Facts): void {
  const { program, log, deadLetters } = facts.evidence;
  for (const letter of deadLetters) {
    const originals = log.filter(({ id }) => id === letter.id);
    const fail = (text: string): Error => violation('dead letter', `that of record ${letter.id} ${text}`);
    if (originals[0]?.bytes !== letter.bytes || originals[0].key !== letter.key) throw fail('differs from the record');
    if (!facts.entries('failed').some(({ id }) => id === letter.id)) throw fail('has had no failure');
    if (program.api === 'worker') continue;
    const action = program.actions[letter.id];
    const isUndecodable = recordsOf(program).some(({ id, oddity }) => id === letter.id && oddity === 'undecodable');
    const isPoison =
      action?.kind === 'fail' && (action.times === FOR_GOOD || (action.isRejected && program.classifiesErrors));
    const hasRetries =
      program.retries !== 0 && (program.transaction?.style !== 'worksAfterCommit' || program.api === 'runBatches');
    if (!isUndecodable && !isPoison && hasRetries) throw fail('is a good record');
    if (letter.atMs < -ROUNDING_MS) throw fail('is as old as the record');
    if (!originals.some(({ timestamp }) => timestamp === letter.timestamp || letter.headers.includes(`${timestamp}`)))
      throw fail('lacks the original time');
  }
}

/** What is acknowledged is stored, with idempotence only once. */
export function checkStored(facts: Facts): void {
  const { program, log } = facts.evidence;
  const copies = countIds(log);
  const compacted = new Set(program.isCompacted ? recordsOf({ ...program, sends: [] }).map(({ id }) => id) : []);
  const isSafe = program.producer === 'acksAll' || program.producer === 'transactions';
  const isIdempotent = isKafkaJS(program.api) ? program.producer === 'transactions' : isSafe;
  for (const { ids, atMs } of facts.entries('sent')) {
    // Without responses, a producer learns of a new leader only by losing records.
    const isRisky = facts.isDisturbed(program.producer === 'acks0' ? 0 : atMs, atMs + 1000);
    for (const id of ids) {
      const count = copies.get(id) ?? 0;
      if (count === 1 || (count === 0 ? compacted.has(id) || (isRisky && !isSafe) : isRisky && !isIdempotent)) continue;
      throw violation('no loss', `record ${id} was acknowledged at ${atMs} ms, and is stored ${count} times`);
    }
  }
  const visible = facts.entries('aborted').flatMap(({ ids }) => ids.filter((id) => copies.has(id)));
  if (visible.length > 0) throw violation('order', `the aborted record ${visible[0]} is visible`);
}

/** A producer's acknowledged records are stored in the order of its calls. */
export function checkSendOrder(facts: Facts): void {
  const { program } = facts.evidence;
  if (program.api === 'worker' || program.events.some(({ kind }) => kind === 'replaceProducer')) return;
  // Without acknowledgements, requests on an old and a new connection can overtake each other.
  if (program.producer === 'acks0' && facts.entries('condition').length > 0) return;
  const ranks = new Map(
    facts
      .entries('sending')
      .flatMap(({ ids }) => ids)
      .map((id, rank) => [id, rank]),
  );
  const acknowledged = new Set(facts.entries('sent').flatMap(({ ids }) => ids));
  for (let partition = 0; partition < program.partitions; partition++) {
    const ids = [...new Set(facts.logOf(partition).map(({ id }) => id))].filter((id) => acknowledged.has(id));
    const at = ids.findIndex((id, index) => index > 0 && ranks.get(id)! < ranks.get(ids[index - 1]!)!);
    if (at >= 0) throw violation('order', `record ${ids[at]} is stored after ${ids[at - 1]}, which was sent later`);
  }
}

/** Each record has one committed result, or is a dead letter. Only a fault repeats a dead letter. */
export function checkResults(facts: Facts): void {
  const { program, log, output, deadLetters } = facts.evidence;
  const results = countIds(output.filter(({ key }) => key === 'result'));
  const letters = countIds(deadLetters);
  for (const [id, copies] of countIds(log.filter((each) => facts.needsResult(each)))) {
    const [written, dead] = [results.get(id) ?? 0, letters.get(id) ?? 0];
    if (
      written + dead === copies ||
      (written + dead < copies ? facts.mayBeCutOff({ id }) : mayDuplicate(facts, id, written > copies))
    )
      continue;
    const isHarmed = facts.attempts.some(
      (each) => each.id === id && facts.isHarmed(each.member, each.startMs, Infinity),
    );
    // KafkaJS's `sendOffsets` names no member, so nothing fences one that has lost its partition.
    if (isHarmed && written + dead > copies && (written <= copies || isKafkaJS(program.api))) continue;
    throw violation('exactly once', `record ${id} has ${written} results and ${dead} dead letters`);
  }
}

/** The weaker guarantee of untidy handlers. Without `isOutput`, only dead letters are in excess. */
function mayDuplicate(facts: Facts, id: number, isOutput: boolean): boolean {
  const { program } = facts.evidence;
  // A handler that has yet to start a transaction in a call does not commit its dead letters.
  if (!commitsAhead(program))
    return buffersRecords(program) || (program.transaction?.style === 'losesContext' && !isOutput);
  if (isOutput && !movesBack(program)) return false;
  const failed = new Set([...facts.entries('failed'), ...facts.entries('unavailable')].map((each) => each.id));
  const aborts = facts.entries('transacted').filter(({ isCommitted }) => !isCommitted);
  const calls = facts.entries('committingAhead').filter(({ records }) => records.some((each) => each.id === id));
  const hasFailed = calls.some(({ records }) => records.some((each) => failed.has(each.id)));
  return hasFailed || (program.transaction?.style === 'transactionPerRecord' && aborts.length > 0);
}

function countIds(records: readonly { id: number }[]): Map<number, number> {
  const counts = new Map<number, number>();
  for (const { id } of records) counts.set(id, (counts.get(id) ?? 0) + 1);
  return counts;
}

function describe(attempt: Attempt): string {
  return `at ${Math.round(attempt.startMs)} ms, m${attempt.member} starts ${nameOf(attempt)}`;
}
