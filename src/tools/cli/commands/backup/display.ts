/** Progress and result output for the backup commands. */
import { systemClock } from '../../../../common/base/clock.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import type { ProgressListener } from '../../../../server/backup/job.ts';
import { type Manifest, recordFilesOf } from '../../../../server/backup/manifest.ts';
import { printMessage } from '../../output/output.ts';
import { formatBytes, type Progress, startProgress } from '../../output/progress.ts';

/** How often to print a progress line when there is no terminal, for example in a nightly job. */
const LINE_INTERVAL_MS = 10_000;

export class BackupDisplay {
  readonly notes: string[] = [];
  readonly #json: boolean;
  #step: string | undefined;
  #bar: Progress | undefined;
  #lineMs = systemClock.monotonicMs();

  constructor({ json }: { readonly json: boolean }) {
    this.#json = json;
  }

  readonly onProgress: ProgressListener = ({ step, done, total, bytes }) => {
    if (step !== this.#step) this.#bar = startProgress(total, systemClock);
    this.#step = step;
    const text = `${step}, ${formatBytes(bytes)}`;
    this.#bar?.update(done, () => text);
    if (process.stderr.isTTY || this.#json || systemClock.monotonicMs() - this.#lineMs < LINE_INTERVAL_MS) return;
    this.#lineMs = systemClock.monotonicMs();
    printMessage(`${Math.min(100, Math.floor((100 * done) / Math.max(total, 1)))} % ${text}`);
  };

  readonly note = (text: string): void => {
    this.notes.push(text);
    this.#bar?.end();
    if (!this.#json) printMessage(`note: ${visibleText(text)}`);
  };

  end(): void {
    this.#bar?.end();
  }
}

export const SUMMARY_COLUMNS = ['id', 'topics', 'partitions', 'size', 'groups', 'users', 'acls'];

export function summaryOf({ id, clusterId, topics, groups, parts, credentials, acls }: Manifest) {
  const shareGroups = parts?.['queues'];
  return {
    id,
    clusterId,
    topics: topics.length,
    partitions: topics.reduce((sum, { partitions }) => sum + partitions.length, 0),
    bytes: recordFilesOf(topics).reduce((sum, [, { bytes }]) => sum + bytes, 0),
    groups: groups.length + (Array.isArray(shareGroups) ? shareGroups.length : 0),
    users: new Set(credentials.map(({ name }) => name)).size,
    acls: acls.length,
  };
}
