/** What consumers and workers report to a readiness probe. It is computed from their state, without a request. */

import { hideSecrets } from '../../common/base/text/hide-secrets.ts';
import { atLeast, checked, optional } from './arguments.ts';
import { knownOptions } from './unknown-options.ts';

export type HealthState =
  | 'working'
  | 'idle'
  | 'rebalancing'
  | 'starting'
  | 'disconnected'
  | 'retrying'
  | 'stuck'
  | 'stopped'
  | 'failed'
  | 'closed';

export interface Health {
  /** True in the states `working`, `idle` and `rebalancing`. */
  readonly ok: boolean;
  readonly state: HealthState;
  /** A human-readable description of the state and its cause. */
  readonly reason: string;
  /**
   * False before first contact, after shutdown, or when a required broker has not served this client for five seconds.
   */
  readonly isConnected: boolean;
  readonly assignedPartitions: number;
}

export interface HealthOptions {
  /** A record or job that takes longer counts as stuck. Default: a minute for records, and its `timeoutMs` for a job. */
  readonly stuckAfterMs?: number;
}

/** A new leader or coordinator is usually found within this time. */
export const OUTAGE_GRACE_MS = 5000;

const OK: readonly HealthState[] = ['working', 'idle', 'rebalancing'];
const CONNECTED: readonly HealthState[] = [...OK, 'retrying', 'stuck'];
const healthOptions = optional(knownOptions<HealthOptions>({ stuckAfterMs: atLeast(0) }));

export type Finding = readonly [state: HealthState, reason: string];

export function toHealth([state, reason]: Finding, assignedPartitions: number): Health {
  return {
    ok: OK.includes(state),
    state,
    reason: hideSecrets(reason),
    isConnected: CONNECTED.includes(state),
    assignedPartitions,
  };
}

/** Throws a SluiceError INVALID_ARGUMENT. */
export function stuckAfterMsOf(options: HealthOptions | undefined): number | undefined {
  return checked('options', options, healthOptions)?.stuckAfterMs ?? undefined;
}

export function inSeconds(durationMs: number): string {
  return `${Math.round(durationMs / 100) / 10} s`;
}
