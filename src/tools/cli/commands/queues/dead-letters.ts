/** `dead-letters` and `redrive`, of both `sluice queues` and `sluice groups` */

import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { deadLetterTopicOf } from '../../../../client/queue/admin/dead-letter-topic.ts';
import {
  findDeadLetters,
  type ListDeadLettersSettings,
  listDeadLetters,
  otherQueuesIn,
  type WantedDeadLetters,
} from '../../../../client/queue/admin/dead-letters.ts';
import { MAX_LISTED_DEAD_LETTERS } from '../../../../client/queue/admin/limits.ts';
import { redriveDeadLetters } from '../../../../client/queue/admin/redrive.ts';
import type { DeadLetterPosition } from '../../../../client/queue/admin/redrive-request.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { recoverWith, SluiceError } from '../../../../common/base/errors.ts';
import { formatCounted } from '../../../../common/base/text/quantities.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import { partitionName } from '../../../../common/base/units.ts';
import { defaultDeadLetterTopic, REDRIVE_SUFFIX } from '../../../../common/config-names/queues.ts';
import type { Plan } from '../../../inspect/plans/plan.ts';
import { planRedrive, previewedEnds } from '../../../inspect/plans/redrive.ts';
import { readableJson } from '../../../inspect/record-text/json-escapes.ts';
import { deadLetterIdOf, shorten } from '../../../inspect/views/queue.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { approve, confirm, type SafetyOptions } from '../../input/approve.ts';
import { invalidArgument, wholeNumber } from '../../input/arguments.ts';
import { reportUnavailable } from '../../output/outcomes.ts';
import { printJson, printLine, printMessage, printRows } from '../../output/output.ts';
import { formatSpan } from './cells.ts';
import { asJson, asText, type ContentOptions, readContents } from './dead-letter-contents.ts';

interface DeadLettersOptions extends ContentOptions {
  readonly limit: string;
  readonly all: boolean;
  readonly topic?: string;
}

interface RedriveOptions extends ClientOptions, SafetyOptions {
  readonly id: readonly string[];
  readonly skip: boolean;
  readonly from?: string;
  readonly to: readonly string[];
  readonly topic?: string;
}

const PLACE = /^(\d{1,9}):(\d{1,15})$/;

export function printDeadJobs(group: string, options: DeadLettersOptions): Promise<void> {
  return printList(group, options, ['job']);
}

/** Records have no IDs, and a group may read several topics. */
export function printDeadLetters(group: string, options: DeadLettersOptions): Promise<void> {
  return printList(group, options, ['id', 'source']);
}

async function printList(group: string, options: DeadLettersOptions, firstColumns: readonly string[]): Promise<void> {
  const limit = wholeNumber('--limit', options.limit, 1);
  if (limit > MAX_LISTED_DEAD_LETTERS) {
    throw invalidArgument(
      '--limit',
      options.limit,
      `specify at most ${MAX_LISTED_DEAD_LETTERS}, or use sluice consume`,
    );
  }
  await using cluster = await openCluster(options, 'sluice-queues');
  const { all } = options;
  const list = await allowedDeadLetters(cluster, group, { limit, all, topic: options.topic });
  const { handledUnavailable } = list;
  const contents = await readContents(cluster, list, options);
  if (options.json) {
    printJson(
      list.letters.map((letter) => ({
        id: deadLetterIdOf(letter),
        ...letter,
        key: asJson(contents.get(letter)?.key, letter.key),
        value: asJson(contents.get(letter)?.value, letter.value),
        handledUnavailable,
      })),
    );
  } else if (list.letters.length > 0) {
    const rows = list.letters.map((letter) => {
      const { jobId, source, timestamp, deliveryCount, reason, content, isHandled } = letter;
      const value = asText(contents.get(letter)?.value, letter.value);
      return {
        id: deadLetterIdOf(letter),
        source: `${partitionName(source.topic, source.partition)}@${source.offset}`,
        job: jobId,
        failed: `${formatSpan(systemClock.wallMs() - timestamp)} ago`,
        attempts: deliveryCount,
        handled: handledUnavailable === undefined ? isHandled : null,
        reason: shorten(reason),
        key: shorten(asText(contents.get(letter)?.key, letter.key)),
        value: content === null || content === 'copied' ? shorten(value && readableJson(value)) : `(${content})`,
      };
    });
    const columns = [...firstColumns, 'failed', 'attempts', ...(all ? ['handled'] : []), 'reason', 'key', 'value'];
    printRows(rows, { json: false, columns });
  } else if (!list.hasMore && list.unavailable.length === 0) {
    printMessage(visibleText(`${list.topic} has no dead letters of ${group}${all ? '' : ' to send again'}.`));
  }
  if (list.hasMore && !options.json)
    printMessage(visibleText(`${list.topic} has older records. Raise --limit, or use sluice consume.`));
  if (list.unavailable.length === 0) await printOtherQueues(cluster, group, { topic: list.topic, options });
  reportUnavailable(list.unavailable);
}

/** Requires only Read on the dead-letter topic, and reports what it omits for lack of other permissions. */
async function allowedDeadLetters(cluster: Cluster, group: string, settings: ListDeadLettersSettings) {
  const whenDenied = recoverWith(undefined, 'GROUP_AUTHORIZATION_FAILED');
  const known = settings.topic ?? (await deadLetterTopicOf(cluster, group, undefined).catch(whenDenied));
  const topic = known ?? defaultDeadLetterTopic(group, '');
  if (known === undefined)
    printMessage(
      visibleText(
        `reading the default topic ${topic} because the user lacks DescribeConfigs on group ${group}. Use --topic to read another.`,
      ),
    );
  const list = await listDeadLetters(cluster, group, { ...settings, topic }).catch(whenDenied);
  if (list !== undefined) return { ...list, handledUnavailable: undefined };
  const all = await listDeadLetters(cluster, group, { ...settings, topic, ignoresProgress: true });
  const handledUnavailable = `the user lacks Describe on group ${group}${REDRIVE_SUFFIX}`;
  printMessage(visibleText(`dead letters that were already sent again are included: ${handledUnavailable}`));
  return { ...all, handledUnavailable };
}

export async function redrive(group: string, options: RedriveOptions): Promise<void> {
  await using cluster = await openCluster(options, 'sluice-queues');
  const topic = options.topic ?? (await deadLetterTopicOf(cluster, group, undefined));
  const records =
    options.id.length === 0 ? undefined : await placesOf(cluster, options.from ?? group, topic, options.id);
  const request = { group, topic, from: options.from, to: options.to, records, skip: options.skip };
  const makePlan = () => planRedrive(cluster, request);
  if (options.dryRun) return void (await approve(options, makePlan));
  // Like `queues retry`, this does not ask for confirmation when the user has named the jobs.
  let offsets: Plan['offsets'];
  if (records === undefined) {
    await confirm(options, async () => {
      const plan = await makePlan();
      if (plan.targets?.length === 0) return undefined;
      offsets ??= plan.offsets;
      return plan;
    });
  }
  const result = await redriveDeadLetters(cluster, request, { endOf: previewedEnds(offsets) });
  const { sent, skippedCount } = result;
  const skipped = result.skipped.map((each) => ({ id: deadLetterIdOf(each), ...each }));
  if (options.json) printJson({ queue: group, sent, skippedCount, skipped });
  else if (options.skip) printLine(`Skipped ${formatCounted(skippedCount, 'dead letter')}.`);
  else {
    printLine(`Sent ${formatCounted(sent, 'dead letter')} again.`);
    if (skipped.length > 0) printRows(skipped, { json: false, columns: ['id', 'reason'] });
  }
  await printOtherQueues(cluster, group, { topic, options, known: result.otherQueues });
  if (skippedCount === 0 || options.skip) return;
  throw new SluiceError('INVALID_RECORD', `${formatCounted(skippedCount, 'dead letter')} could not be sent`, {
    remedy:
      'Fix the cause, then redrive each one with --id. To list them, run sluice groups dead-letters --all. Those with a refused destination stay pending, unless you give them up with --skip.',
  });
}

/** A queue that was restored under a new name would otherwise seem to have lost its dead letters. */
async function printOtherQueues(
  cluster: Cluster,
  group: string,
  { topic, options, known }: { topic: string; options: { readonly topic?: string }; known?: readonly string[] },
): Promise<void> {
  const topicFlag = options.topic === undefined ? '' : ` --topic ${topic}`;
  // The command has already succeeded, so a failure to produce this hint is ignored.
  for (const other of await otherQueuesIn(cluster, { group, topic }, known).catch(recoverWith(known ?? []))) {
    // Anyone who can write dead letters controls this name, and the user may paste the command into a shell.
    if (!/^\w[\w.-]*$/.test(other)) continue;
    printMessage(
      visibleText(
        `${topic} has dead letters of another queue, ${other}. If ${group} is that queue under a new name, send them with:`,
      ),
    );
    printMessage(visibleText(`  sluice queues redrive ${group} --from ${other}${topicFlag}`));
  }
}

/** Each ID is either a job ID or a dead letter's partition and offset, such as `0:17`. */
async function placesOf(
  cluster: Cluster,
  group: string,
  topic: string,
  ids: readonly string[],
): Promise<DeadLetterPosition[]> {
  const jobIds = ids.filter((id) => !PLACE.test(id));
  const find = async (wanted: readonly string[], where?: WantedDeadLetters['where']) =>
    wanted.length === 0 ? [] : [...(await findDeadLetters(cluster, group, { ids: wanted, topic, where }))];
  // If several dead letters share an ID, prefer one that has not been redriven.
  const unsent = new Map(await find(jobIds, ({ isHandled }) => !isHandled));
  const found = new Map([...unsent, ...(await find(jobIds.filter((id) => !unsent.has(id))))]);
  return ids.map((id) => {
    const [, partition, offset] = PLACE.exec(id) ?? [];
    const place =
      offset === undefined ? found.get(id)?.letter : { partition: Number(partition), offset: Number(offset) };
    if (place !== undefined) return place;
    throw invalidArgument(
      '--id',
      id,
      'specify a job ID from sluice queues dead-letters, or a PARTITION:OFFSET in the dead-letter topic, such as 0:17',
    );
  });
}
