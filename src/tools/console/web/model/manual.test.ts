import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blocksOf, spansOf, withManualLinks } from './manual.ts';

test('each form of reference to the manual becomes a link', () => {
  const links = withManualLinks(
    'See docs/reference/limits.md. (docs/runbooks/recovery.md, "Stray logs"), or "If you are locked out" in docs/runbooks/security.md.',
  );
  assert.deepEqual(
    links.flatMap(({ href }) => href ?? []),
    ['/manual/limits', '/manual/recovery?section=stray-logs', '/manual/security?section=if-you-are-locked-out'],
  );
});

test('reads headings, code, lists and tables', () => {
  assert.deepEqual(
    blocksOf('# A\n\n```sh\n# b\n\nc\n```\n\n2. d\n   e\n3. f\n\n| g | h |\n|---|---|\n| i\\|j | k |\n'),
    [
      { kind: 'heading', text: 'A' },
      { kind: 'code', text: '# b\n\nc' },
      { kind: 'list', items: ['d\n   e\n', 'f'], start: 2 },
      {
        kind: 'table',
        rows: [
          ['g', 'h'],
          ['i|j', 'k'],
        ],
      },
    ],
  );
});

test('only links within the manual are kept', () => {
  const spans = spansOf(
    '[a](#b) [`c`](d.md) [e](https://example.com) [f](../g.md) [h](../reference/i.md#j) [k](../internals/d.md)',
    'guides/own.md',
  );
  assert.deepEqual(
    spans.flatMap(({ href }) => href ?? []),
    ['/manual/own?section=b', '/manual/d', '/manual/i?section=j'],
  );
});
