/** The handler of a generated program. It is the same for every interface. */
import { messageOf } from '../../../src/common/base/errors.ts';
import type { Delivery, MemberEntry, Place } from './history.ts';
import { type Action, FOR_GOOD, type Program } from './program.ts';

/** What one member knows of its program. */
export interface MemberContext {
  readonly program: Program;
  /** By the id of the record. All members share it, like a database. */
  readonly attempts: Map<number, number>;
  /** Shared too. Once a loop has rejected the handler's style, new members run one transaction in each call. */
  readonly release: { isFixed: boolean };
  nowMs(): number;
  note(entry: MemberEntry): void;
  sleep(ms: number): Promise<void>;
  /** Like `sleep`, but the member's event loop does not run. */
  block(ms: number): Promise<void>;
  /** Begins to close this member, and starts another. */
  replace(): void;
}

/** The calls that a handler can make. An interface has those that programs draw for it. */
export interface Controls {
  send(id: number): Promise<unknown>;
  writeRejected?(): Promise<unknown>;
  heartbeat?(): Promise<void>;
  commit?(next: Place, namesOffset: boolean): Promise<void>;
  seek?(place: Place): void;
  pause?(partition: number): void;
  resume?(partition: number): void;
  /** The offset after the last record that is known to exist. */
  endOffset?(partition: number): number;
}

export const PLANNED_FAILURE = 'the handler fails as planned';
export const DEPENDENCY_DOWN = 'the dependency is down';
const HEARTBEAT_MS = 1000;

export function isPlanned(error: string): boolean {
  return error.includes(PLANNED_FAILURE) || error.includes(DEPENDENCY_DOWN);
}

/** The first record of a batch also pays the fixed cost of the call. */
export async function handle(
  context: MemberContext,
  controls: Controls,
  delivery: Delivery,
  startsBatch = false,
): Promise<void> {
  const { program, attempts, note } = context;
  const { outage } = program;
  if (outage !== undefined && context.nowMs() >= outage.fromMs && context.nowMs() < outage.untilMs) {
    note({ type: 'unavailable', ...delivery });
    throw new Error(DEPENDENCY_DOWN);
  }
  const attempt = (attempts.get(delivery.id) ?? 0) + 1;
  attempts.set(delivery.id, attempt);
  const planned = program.actions[delivery.id];
  const action = attempt <= (planned?.kind === 'fail' ? planned.times : 1) ? planned : undefined;
  note({ type: 'started', ...delivery });
  try {
    const costMs = program.handlerMs + (startsBatch ? (program.callMs ?? 0) : 0);
    if (costMs > 0) await (program.isSynchronous ? context.block(costMs) : context.sleep(costMs));
    if (action !== undefined) await act(context, controls, delivery, action);
  } catch (error) {
    note({ type: 'failed', ...delivery });
    throw error;
  }
  note({ type: 'succeeded', ...delivery });
  if (action?.kind !== 'commit') return;
  const next = { partition: delivery.partition, offset: delivery.offset + 1 };
  await call(context, 'commit', () => controls.commit!(next, action.namesOffset));
}

async function act(context: MemberContext, controls: Controls, delivery: Delivery, action: Action): Promise<unknown> {
  const { partition } = delivery;
  switch (action.kind) {
    case 'slow':
      if (!action.heartbeats || controls.heartbeat === undefined) return context.sleep(action.forMs);
      for (let leftMs = action.forMs; leftMs > 0; leftMs -= HEARTBEAT_MS) {
        await context.sleep(Math.min(leftMs, HEARTBEAT_MS));
        await controls.heartbeat();
      }
      return;
    case 'hang':
      return new Promise(() => undefined);
    case 'fail':
      if (action.isRejected) return controls.writeRejected!();
      throw Object.assign(new Error(PLANNED_FAILURE), { isPermanent: action.times === FOR_GOOD });
    case 'seek':
      return call(context, 'seek', () => {
        const end = Math.max(delivery.offset + 1, controls.endOffset?.(partition) ?? 0);
        const place = { partition, offset: Math.max(0, Math.min(end, delivery.offset + action.by)) };
        controls.seek!(place);
        context.note({ type: 'sought', ...place });
      });
    case 'pause':
      void call(context, 'pause', () => pauseFor(context, controls, partition, action.forMs));
      if (action.fails) throw new Error(PLANNED_FAILURE);
      return;
    case 'send':
      return controls.send(delivery.id);
    case 'close':
      return context.replace();
    case 'commit':
      return;
  }
}

async function pauseFor(context: MemberContext, controls: Controls, partition: number, ms: number): Promise<void> {
  controls.pause!(partition);
  context.note({ type: 'paused', partition });
  await context.sleep(ms);
  context.note({ type: 'resumed', partition });
  await call(context, 'resume', () => controls.resume!(partition));
}

/** The program goes on if the call fails. The invariants decide whether it may fail. */
export async function call({ note }: MemberContext, name: string, run: () => unknown): Promise<void> {
  try {
    await run();
  } catch (error) {
    note({ type: 'refused', call: name, error: messageOf(error) });
  }
}
