/** Tests the journal's simulation: it must find a planted bug for each invariant in docs/internals/journal.md. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogDirectory } from '../../src/server/storage/directories/log-directory.ts';
import { JournalFile } from '../../src/server/storage/journal/journal-file.ts';
import { JournalFiles } from '../../src/server/storage/journal/journal-files.ts';
import { simulateJournal } from '../../src/server/storage/journal/journal-model.test-support.ts';
import { LogJournal } from '../../src/server/storage/log/log-journal.ts';
import { PartitionDirectory } from '../../src/server/storage/log/partition-directory.ts';
import { replace } from './planted-bug.ts';

const MAX_SEEDS = 200;
const LOST = /has lost an acknowledged record/;
const RETURNED = /was removed or belongs to another log/;

/** Replaces a method with one that gets the original as its first argument. */
function wrap({ prototype }, name: string, method) {
  const original = prototype[name];
  return replace(prototype, name, {
    value(...parameters) {
      return method.call(this, () => original.apply(this, parameters), ...parameters);
    },
  });
}

for (const [title, expected, install] of [
  [
    '1: a commit is acknowledged before its fsync',
    LOST,
    () => wrap(JournalFiles, 'commit', async (commit) => Boolean(commit())),
  ],
  [
    '1: a log uses the journal before its token is durable',
    LOST,
    () =>
      replace(PartitionDirectory.prototype, 'syncNames', {
        value: async function () {
          this.noteSynced();
        },
      }),
  ],
  ['2: logs are recovered without a replay', LOST, () => wrap(LogDirectory, 'replayJournal', async () => undefined)],
  ['3: a truncation leaves the token of its entries', RETURNED, () => wrap(LogJournal, 'removeToken', () => undefined)],
  [
    '4: a file is reused although an offline log needs it',
    LOST,
    () =>
      wrap(LogJournal, 'needs', function (needs) {
        return !this.isOffline && needs();
      }),
  ],
  ['4: a file is reused without a flush of its logs', LOST, () => wrap(LogJournal, 'needs', () => false)],
  [
    '5: a shutdown leaves the files',
    /clean shutdown leaves a journal/,
    () => wrap(JournalFiles, 'deleteUnneeded', async () => true),
  ],
  [
    '6: a failed commit is acknowledged',
    LOST,
    () => wrap(JournalFile, 'commit', (commit) => commit().catch(() => undefined)),
  ],
  [
    '7: files do not age',
    /old entries stay/,
    () =>
      wrap(JournalFiles, 'commit', (commit, file) => {
        file.firstEntryMs = Infinity;
        return commit();
      }),
  ],
  [
    '8: unused files are kept on a full disk',
    /stays on a full disk/,
    () => wrap(JournalFiles, 'seal', (seal, file) => file.firstEntryMs !== undefined && seal()),
  ],
]) {
  test(`the simulation finds a bug in invariant ${title}`, async (context) => {
    context.after(install());
    for (let seed = 1; seed <= MAX_SEEDS; seed++) {
      const error = await simulateJournal(seed).catch((each) => each);
      if (expected.test(error?.message)) return context.diagnostic(`seed ${seed}`);
    }
    assert.fail('no seed finds it');
  });
}
