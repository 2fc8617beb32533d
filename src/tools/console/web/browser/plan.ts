import { useEffect, useState } from 'preact/hooks';
import type { ShownPlan } from '../../../inspect/plans/plan.ts';
import { type ApiError, asApiError, request } from './api.ts';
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
    const asked: Change = JSON.parse(settled);
    const outdated = new AbortController();
    void sendChange<ShownPlan>({ ...asked, url: asked.url.replace('/api/', '/api/plans/') }, outdated.signal)
      .then(
        (plan) => ({ plan }),
        (error) => ({ error: asApiError(error) }),
      )
      .then((result) => outdated.signal.aborted || setLoaded({ of: settled, ...result }));
    return () => outdated.abort();
  }, [settled, reloads]);
  return wanted === undefined ? { isPending: false, reload } : { ...loaded, isPending: loaded?.of !== wanted, reload };
}
