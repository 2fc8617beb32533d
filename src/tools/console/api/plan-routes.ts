/**
 * Dry runs. Sending a mutation under `/api/plans` returns its plan instead of applying it, as in `DELETE
 * /api/plans/topics/orders`. To confirm it, the page sends the mutation with the plan's `preview` in its body.
 */

import { fields, flag, mapOf, text, wholeNumber } from '../../../client/base/arguments.ts';
import type { SluiceError } from '../../../common/base/errors.ts';
import { checkedBody } from '../../../server/http/validation.ts';
import type { Plan, Preview, ShownPlan, Target } from '../../inspect/plans/plan.ts';
import { previewOf, UNKNOWN_OFFSET, whyOutdated } from '../../inspect/plans/preview.ts';
import type { ApiRequest, Route } from './route.ts';

const PREVIEW = fields<Preview>(
  { digests: mapOf(text) },
  { offsets: mapOf(wholeNumber(UNKNOWN_OFFSET)), isRejected: flag },
);

/** Undefined if the request does not confirm a preview, for example because the preview failed. */
export function previewIn({ body }: ApiRequest): Preview | undefined {
  return checkedBody<{ readonly preview?: Preview }>(body ?? {}, {}, { preview: PREVIEW }).preview;
}

/** Makes a route refuse a confirmation whose preview is outdated. */
export function withPreviewCheck(route: Route): Route {
  const { plan } = route;
  if (typeof plan !== 'function') return route;
  const handle: Route['handle'] = async (request) => {
    if (previewIn(request) !== undefined) checked(request, await plan(request));
    return route.handle(request);
  };
  return { ...route, handle };
}

export function planRoutesOf(routes: readonly Route[]): Route[] {
  return routes.flatMap(({ method, path, plan }): Route[] => {
    if (typeof plan !== 'function') return [];
    const handle: Route['handle'] = async (request) => responseOf(checked(request, await plan(request)));
    return [{ method, path: path.replace('/api/', '/api/plans/'), plan: 'changes nothing', handle }];
  });
}

/** Throws PREVIEW_OUTDATED if the request confirms a preview that no longer matches the plan. */
function checked(request: ApiRequest, plan: Plan): Plan {
  const preview = previewIn(request);
  const outdated = preview && whyOutdated(preview, plan, 'Review the new preview.');
  if (outdated) throw outdated;
  return plan;
}

/** Turns a plan's per-target errors into warnings, or rejects the whole plan if no target remains. */
export function rejectedOnError(plan: Plan & { readonly errors: readonly SluiceError[] }): Plan {
  const [error] = plan.errors;
  if (error === undefined) return plan;
  if (plan.targets?.length) {
    const warnings = [...(plan.warnings ?? []), ...plan.errors.map(({ message }) => `Left out: ${message}.`)];
    return { ...plan, warnings };
  }
  return { ...plan, refusal: [error.message, error.remedy?.replace(/\.$/, '') ?? []].flat().join('. ') };
}

function responseOf(plan: Plan): ShownPlan {
  const { action, targets, consequences = [], warnings = [], refusal } = plan;
  return { action, targets: targets?.map(withoutBigints), consequences, warnings, refusal, preview: previewOf(plan) };
}

function withoutBigints(target: Target): Target {
  return Object.fromEntries(
    Object.entries(target).map(([name, cell]) => [name, typeof cell === 'bigint' ? String(cell) : cell]),
  );
}
