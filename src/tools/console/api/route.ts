/**
 * A route of the console API. Handlers are independent of HTTP: they receive the decoded request and return either a
 * value, which the router sends as JSON, or a `Download`, which it streams. They throw a SluiceError on failure.
 *
 * The route table is `ROUTES` in ../web-console.ts.
 */
import type { Readable } from 'node:stream';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { Admin } from '../../../client/public/admin/admin.ts';
import type { Clock } from '../../../common/base/clock.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Params, RoutePattern } from '../../../server/http/router.ts';
import type { Plan } from '../../inspect/plans/plan.ts';
import type { NeededPermissions } from './missing-permission.ts';
import type { UserSchemas } from './schemas/user-schemas.ts';
import type { Snapshots } from './snapshot/snapshots.ts';

export interface ApiRequest {
  readonly params: Params;
  readonly query: URLSearchParams;
  /** The parsed JSON; undefined for GET and for a route with `body: 'stream'`. `checkedBody` checks its shape. */
  readonly body: unknown;
  /** The body of a route with `body: 'stream'`. */
  readonly stream: Readable;
  /**
   * The requesting user's connection, so the cluster enforces that user's ACLs. It is shared and must not be closed.
   */
  readonly cluster: Cluster;
  readonly admin: Admin;
  /** Cached cluster state for list views. It may be a few seconds old. */
  readonly snapshots: Pick<Snapshots, 'read' | 'readComplete' | 'prepare' | 'isCurrent'>;
  /** A handler with a cache of its own reports when the data was read, so that the page can show its age. */
  readonly noteReadAt?: (monotonicMs: number) => void;
  /** The schema registry, accessed as the same user, and the local schema files. */
  readonly schemas: UserSchemas;
  /** Fires when the browser closes the request. */
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly logger: Logger;
}

export type Route = ReadingRoute | ChangingRoute;

interface ReadingRoute extends AnyRoute {
  readonly method: 'GET';
  readonly plan?: undefined;
  readonly needs?: NeededPermissions;
}

interface ChangingRoute extends AnyRoute {
  /**
   * Describes what `handle` would do with the same request; see plan-routes.ts. A route needs no plan if it `only adds`
   * records or jobs, or if it `changes nothing`.
   */
  readonly plan: ((request: ApiRequest) => Plan | Promise<Plan>) | 'only adds' | 'changes nothing';
  readonly needs?: undefined;
}

interface AnyRoute extends RoutePattern {
  /** Default: JSON of at most 1 MiB, which the router reads. */
  readonly body?: 'stream';
  readonly handle: (request: ApiRequest) => Promise<unknown>;
}
