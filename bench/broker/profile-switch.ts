/** Loaded into a broker. SIGUSR2 starts a CPU profile, and the next one writes it to PID.cpuprofile in the working directory. */
import { renameSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { isMainThread } from 'node:worker_threads';

let session: Session | undefined;

async function toggle(): Promise<void> {
  if (session === undefined) {
    session = new Session();
    session.connect();
    await session.post('Profiler.enable');
    await session.post('Profiler.start');
    return;
  }
  const { profile } = await session.post('Profiler.stop');
  session.disconnect();
  session = undefined;
  writeFileSync(`${process.pid}.part`, JSON.stringify(profile));
  renameSync(`${process.pid}.part`, `${process.pid}.cpuprofile`);
}

if (isMainThread) process.on('SIGUSR2', () => void toggle());
