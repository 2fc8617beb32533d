import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Findings, findingAsJson } from './findings.ts';
import { reportAllDeletedOffsets } from './retention-checks.ts';

function behind(id: string, { members = [] as unknown[], deleted = 50, remaining = 0 } = {}) {
  const places = [{ topic: 'events', partition: 0, deleted, lag: deleted + remaining }];
  return { group: { id, type: 'classic', members }, places };
}

const abandoned = (count: number) => Array.from({ length: count }, (_, at) => behind(`old-${at}`));

function report(groups) {
  const findings = new Findings(['--brokers', 'a:1']);
  reportAllDeletedOffsets(groups, findings);
  return findings.all;
}

test('three empty groups are reported separately, and groups with members always are', () => {
  const active = behind('active', { members: [{}] });
  assert.equal(report([...abandoned(3), active]).length, 4);
  assert.deepEqual(
    report([...abandoned(4), active]).map(({ severity, message }) => [severity, message.split(' behind')[0]]),
    [
      ['note', 'group active is'],
      ['note', '4 groups without members are'],
    ],
  );
});

test('the merged finding has the highest severity, and first names the group that is most likely in use', () => {
  const recent = behind('recent', { deleted: 1 });
  const [merged, ...others] = report([...abandoned(28), recent, behind('billing', { remaining: 1 })]);
  assert.deepEqual([merged.check, merged.severity, others], ['deleted-offsets', 'warning', []]);
  assert.match(merged.message, /^30 groups .*: billing, recent, old-0, old-1, old-2 and 25 more$/);
});

test('only the JSON output lists the resets, and nothing suggests deleting a particular group', () => {
  const [merged] = report(abandoned(30));
  assert.equal(merged.commands, undefined);
  const { commands, remedy, details } = findingAsJson(merged);
  const reset = (id: string) =>
    `sluice groups reset-offsets ${id} --topic events:0 --to-earliest --execute --brokers a:1`;
  assert.deepEqual(
    commands,
    abandoned(30).map(({ group }) => reset(group.id)),
  );
  assert.match(remedy, /nobody needs.* sluice groups delete\. /);
  assert.doesNotMatch(remedy, /old-/);
  assert.equal(details, undefined);
});
