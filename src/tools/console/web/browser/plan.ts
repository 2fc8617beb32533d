import { useEffect, useState } from 'preact/hooks';
import type { ShownPlan } from '../../../inspect/plans/plan.ts';
import { ApiError, asApiError, request } from './api.ts';
import { useSettled } from './settled.ts';

/** A request that changes something. */
export interface Change {
  readonly method: 'POST' | 'PATCH' | 'DELETE';
  readonly url: string;
  readonly body?: unknown;
}

export interface PlanState {
  readonly plan?: ShownPlan;
  readonly error?: ApiError;
  /** True if the form has changed, so that `plan` and `error` describe its previous values. */
  readonly isPending: boolean;
  readonly reload: () => void;
}

export function sendChange<Result>({ method, url, body = {} }: Change, signal?: AbortSignal): Promise<Result> {
  return request(url, { method, body, signal });
}

export function withFields(change: Change, fields: object): Change {
  return { ...change, body: { ...(change.body as object | undefined), ...fields } };
}

function fetchPlan(change: Change, signal?: AbortSignal): Promise<ShownPlan> {
  return sendChange({ ...change, url: change.url.replace('/api/', '/api/plans/') }, signal);
}

/**
 * For a change whose preview has failed. Rejects if the preview works now, so that the user sees it first. A preview that
 * keeps failing, as in an outage, does not block the change.
 */
export async function rejectIfPreviewable(change: Change): Promise<void> {
  if ((await fetchPlan(change).catch(() => undefined)) === undefined) return;
  const message = 'The change had not been previewed, so nothing was changed.';
  throw new ApiError(0, 'PREVIEW_OUTDATED', message, 'Review the new preview.');
}

/** For a dialog that sends other requests before the confirmed one, which would be too late to be refused. */
export async function rejectIfOutdated(confirmed: Change): Promise<void> {
  await fetchPlan(confirmed).catch((error: unknown) => {
    if (asApiError(error).code === 'PREVIEW_OUTDATED') throw error;
  });
}

/** Fetches a dry run of the change, and fetches it again whenever the user edits the change. */
export function usePlan(change: Change | undefined): PlanState {
  const wanted = change && JSON.stringify(change);
  const settled = useSettled(wanted);
  const [loaded, setLoaded] = useState<{ of: string; plan?: ShownPlan; error?: ApiError }>();
  const [reloads, setReloads] = useState(0);
  const reload = (): void => {
    setLoaded(undefined);
    setReloads((count) => count + 1);
  };
  useEffect(() => {
    if (settled === undefined) return;
    const outdated = new AbortController();
    void fetchPlan(JSON.parse(settled), outdated.signal)
      .then(
        (plan) => ({ plan }),
        (error) => ({ error: asApiError(error) }),
      )
      .then((result) => outdated.signal.aborted || setLoaded({ of: settled, ...result }));
    return () => outdated.abort();
  }, [settled, reloads]);
  return wanted === undefined ? { isPending: false, reload } : { ...loaded, isPending: loaded?.of !== wanted, reload };
}
