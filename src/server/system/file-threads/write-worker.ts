/** The thread of `WorkerWriteThread`. It has no events, and sleeps until the counter of submitted jobs changes. */
import { parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads';
import { keepInstallationInThread } from '../process/installation.ts';
import { preallocatorFor } from './preallocate.ts';
import { Counter, WriteRound } from './write-round.ts';

/** A quick job is reported with the rest of its round, because each report wakes the event loop. */
const MAX_UNREPORTED_MS = 1;

keepInstallationInThread();
const port = parentPort!;
const round = new WriteRound(workerData.directory, workerData.table);
round.preallocate = preallocatorFor(workerData.directory);
const { counters } = round;
Atomics.store(counters, Counter.hasStarted, 1);

for (let finished = 0; ;) {
  Atomics.wait(counters, Counter.submitted, finished);
  const count = (Atomics.load(counters, Counter.submitted) - finished) | 0;
  if (count > 0 && Atomics.exchange(counters, Counter.hasNewMemory, 0) === 1) {
    round.memory = receiveMessageOnPort(port)!.message;
  }
  const firstIndex = Atomics.load(counters, Counter.firstIndex);
  let unreportedMs = 0;
  for (let index = 0; index < count; index++) {
    unreportedMs += round.perform(firstIndex + index);
    finished = (finished + 1) | 0;
    Atomics.store(counters, Counter.finished, finished);
    Atomics.notify(counters, Counter.finished);
    if (unreportedMs < MAX_UNREPORTED_MS && index < count - 1) continue;
    unreportedMs = 0;
    port.postMessage(null);
  }
}
