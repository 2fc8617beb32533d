/** Programs for a released version still compile, which the build checks, and run. */
import { test } from 'node:test';
import { run as runKafkaJS } from './786f72c/kafkajs-program.ts';
import { run } from './786f72c/program.ts';
import { run as runLater, runSecured } from './78167f8/program.ts';

test('a program of 786f72c that uses every export of sluice runs unchanged', run);
test('a program of 786f72c that uses sluice/kafkajs runs unchanged', runKafkaJS);
test('a program of 78167f8 with transactions, handlers and injected faults runs unchanged', runLater);
test('a program of 78167f8 with users, ACLs, tokens and quotas runs unchanged', runSecured);
