/**
 * The reporter of runs with `--name`. It prints like `spec`, and creates a file if a test has run, because Node reports
 * success if the pattern matches nothing.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { spec, type TestEvent } from 'node:test/reporters';

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  yield* Readable.from(matching(events)).pipe(new spec());
}

/** Drops the files and suites without a matching test, which would bury the results. */
async function* matching(events: AsyncIterable<TestEvent>): AsyncGenerator<TestEvent> {
  const started: TestEvent[] = [];
  for await (const event of events) {
    if (event.type === 'test:start') {
      started.push(event);
      continue;
    }
    if (event.type === 'test:pass' || event.type === 'test:fail') {
      const { details, name, nesting } = event.data;
      // Node reports a file without matching tests as one test with the name of the file.
      const isGroup = details.type === 'suite' || (nesting === 0 && existsSync(name));
      const isEmpty = event.type === 'test:pass' && isGroup && started.length > 0;
      if (isEmpty) {
        started.pop();
        continue;
      }
      if (!isGroup) writeFileSync(process.env['SLUICE_TEST_MATCHED']!, '');
      yield* started.splice(0);
    }
    yield event;
  }
}
