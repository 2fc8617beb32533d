import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { OffsetRequest } from '../../../client/cluster/offset-request.ts';
import type { Admin } from '../../../client/public/admin/admin.ts';
import { type OffsetRange, parseOffsetRange, resolveOffsetRange, whyEmptyRange } from './offset-range.ts';

const NOW_MS = Date.UTC(2026, 4, 1, 12);
const HOUR_MS = 3_600_000;

describe('parseOffsetRange', () => {
  it('parses a single offset', () => {
    for (const [text, from] of [
      ['start', { at: 'start' }],
      ['earliest', { at: 'start' }],
      ['end', { at: 'end' }],
      ['42', { at: 'offset', offset: 42 }],
      ['+10', { at: 'after-start', count: 10 }],
      ['-10', { at: 'before-end', count: 10 }],
      ['@-1h', { at: 'time', time: NOW_MS - HOUR_MS }],
      ['@2026-05-01T10:30:00', { at: 'time', time: Date.UTC(2026, 4, 1, 10, 30) }],
      ['@1777636800000', { at: 'time', time: NOW_MS }],
    ] as const) {
      assert.deepEqual(parseOffsetRange(text, NOW_MS), { from, until: undefined }, text);
    }
  });

  it('parses ranges, including open-ended ones and times that contain colons', () => {
    const ten = Date.UTC(2026, 4, 1, 10);
    for (const [text, range] of [
      ['5:10', { from: { at: 'offset', offset: 5 }, until: { at: 'offset', offset: 10 } }],
      [':10', { from: { at: 'start' }, until: { at: 'offset', offset: 10 } }],
      ['5:', { from: { at: 'offset', offset: 5 }, until: { at: 'end' } }],
      [':', { from: { at: 'start' }, until: { at: 'end' } }],
      ['-10:-5', { from: { at: 'before-end', count: 10 }, until: { at: 'before-end', count: 5 } }],
      ['@-2h:-1h', { from: { at: 'time', time: NOW_MS - 2 * HOUR_MS }, until: { at: 'time', time: NOW_MS - HOUR_MS } }],
      [
        '@2026-05-01T10:00:00Z:@2026-05-01T11:00:00Z',
        { from: { at: 'time', time: ten }, until: { at: 'time', time: ten + HOUR_MS } },
      ],
      ['start:@2026-05-01T10:00', { from: { at: 'start' }, until: { at: 'time', time: ten } }],
    ] as const satisfies readonly (readonly [string, OffsetRange])[]) {
      assert.deepEqual(parseOffsetRange(text, NOW_MS), range, text);
    }
  });

  it('rejects invalid offsets', () => {
    for (const text of ['', 'begin', '1.5', '--1', '@', '@soon', '1:2:3', 'a:b', '@-1h:+1h', '9'.repeat(17)]) {
      assert.throws(() => parseOffsetRange(text, NOW_MS), /--offset/, text);
    }
  });
});

/** Two partitions with one record per minute, the last one now. */
const LOGS = [
  { start: 0, end: 100 },
  { start: 50, end: 60 },
];
const admin = {
  listOffsets: async (questions: readonly OffsetRequest[]) =>
    questions.map(({ topic, partition, at }) => {
      const { start, end } = LOGS[partition]!;
      const found = typeof at === 'number' ? Math.max(start, end - 1 - Math.floor((NOW_MS - at) / 60_000)) : -1;
      const offset = at === 'earliest' ? start : at === 'latest' ? end : found >= end ? -1 : found;
      return { topic, partition, offset: BigInt(offset), timestamp: -1, leaderEpoch: 0 };
    }),
} as Pick<Admin, 'listOffsets'> as Admin;

async function resolved(text: string, stopAtEnd = false): Promise<(readonly [number, number])[]> {
  const places = LOGS.map((_, partition) => ({ topic: 't', partition }));
  const options = { isolation: 'read_uncommitted', stopAtEnd } as const;
  const ranges = await resolveOffsetRange(admin, places, parseOffsetRange(text, NOW_MS), options);
  return ranges.map(({ from, until }) => [from, until] as const);
}

describe('resolveOffsetRange', () => {
  it('reports a start outside of the log', async () => {
    const messages: string[] = [];
    const onOutside = (message: string): void => void messages.push(message);
    for (const text of ['start', 'end', '-100000', '3', '100000']) {
      const options = { isolation: 'read_uncommitted', stopAtEnd: true, onOutside } as const;
      await resolveOffsetRange(admin, [{ topic: 't', partition: 1 }], parseOffsetRange(text, NOW_MS), options);
    }
    assert.equal(messages.length, 2);
    assert.equal(messages[0], 't-1: offset 3 is before the first offset, 50');
    assert.match(messages[1]!, /^t-1: offset 100000 is after the end, \d+$/);
  });

  it('resolves the range for each partition', async () => {
    for (const [text, ranges] of [
      [
        'start',
        [
          [0, Infinity],
          [50, Infinity],
        ],
      ],
      [
        'end',
        [
          [100, Infinity],
          [60, Infinity],
        ],
      ],
      [
        '-20',
        [
          [80, Infinity],
          [50, Infinity],
        ],
      ],
      [
        '+5:',
        [
          [5, 100],
          [55, 60],
        ],
      ],
      [
        '@-5m',
        [
          [94, Infinity],
          [54, Infinity],
        ],
      ],
      [
        '@-30m:-5m',
        [
          [69, 94],
          [50, 54],
        ],
      ],
      [
        '@+1h',
        [
          [100, Infinity],
          [60, Infinity],
        ],
      ],
    ] as const) {
      assert.deepEqual(await resolved(text), ranges, text);
    }
  });

  it('ends at the current end of the log with stopAtEnd', async () => {
    assert.deepEqual(await resolved('start', true), [
      [0, 100],
      [50, 60],
    ]);
    assert.deepEqual(await resolved('10:20', true), [
      [10, 20],
      [10, 20],
    ]);
    assert.deepEqual(await resolved('10:1000', true), [
      [10, 100],
      [10, 60],
    ]);
  });
});

it('explains only the ranges that are empty whatever the log contains', () => {
  const why = (text: string, atEnd?: string) => whyEmptyRange(parseOffsetRange(text, NOW_MS), NOW_MS, atEnd);
  for (const text of ['end:', '5:5', '9:2', '+3:+1', '-2:-5', ':0', '7:start', '@-1h:@-2h', 'end:@-1h'])
    assert.match(why(text)!, /range is empty/, text);
  for (const text of ['end', '-0', 'end:9', '@2999-01-01']) assert.ok(why(text, 'at the end') && !why(text), text);
  for (const text of ['start', '-1', '5:6', '-5:-2', '9:+2', ':', '@-2h:@-1h'])
    assert.equal(why(text, 'at the end'), undefined, text);
});
