/** Brokers silently leave out what a user may not describe, so pages must not present their lists as complete. */
import { type ComponentChildren, createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { ResourceKind, Visibility } from '../../api/api-types.ts';
import { useResource } from '../browser/resource.ts';
import { hasFeature } from './feature.tsx';
import { Empty } from './messages.tsx';

const REFRESH_MS = 30_000;
const EVERYTHING: Visibility = { seesAll: ['topics', 'groups', 'transactions'], mayDescribeCluster: true };
/** After an error, pages claim neither that a list is complete nor that a permission is missing. */
const NOT_KNOWN: Visibility = { seesAll: [], mayDescribeCluster: true };

export const NEEDS_CLUSTER_PERMISSION = 'Requires Describe permission on the cluster';

/** Undefined while it loads. */
const Current = createContext<Visibility | undefined>(undefined);

export function VisibilityProvider({ children }: { children: ComponentChildren }) {
  const hasAuthorizer = hasFeature('acls');
  const { data, error } = useResource<Visibility>(hasAuthorizer ? '/api/visibility' : undefined, REFRESH_MS);
  return (
    <Current.Provider value={hasAuthorizer ? (data ?? (error && NOT_KNOWN)) : EVERYTHING}>{children}</Current.Provider>
  );
}

export function useSeesAll(...kinds: readonly ResourceKind[]): boolean {
  const { seesAll } = useContext(Current) ?? NOT_KNOWN;
  return kinds.every((kind) => seesAll.includes(kind));
}

export function useLacksClusterPermission(): boolean {
  return useContext(Current)?.mayDescribeCluster === false;
}

/** The kinds of which the user may not see all. Empty while that loads, so that no caveat flashes. */
export function useLimitedKinds(...kinds: readonly ResourceKind[]): ResourceKind[] {
  const visibility = useContext(Current);
  return kinds.filter((kind) => visibility?.seesAll.includes(kind) === false);
}

/** Says what a page covers, unless that is known to be everything. */
export function Coverage({ of }: { of: readonly ResourceKind[] }) {
  const limited = useLimitedKinds(...of);
  if (limited.length === 0) return null;
  return <p class="quiet">Lists and totals cover only the {limited.join(' and ')} that you have permission to see.</p>;
}

interface EmptyOrHiddenProps {
  readonly of: readonly ResourceKind[];
  readonly title: string;
  /** Replaces the title and the children if ACLs may be why the list is empty. */
  readonly hiddenTitle: string;
  readonly children?: ComponentChildren;
}

export function EmptyOrHidden({ of, title, hiddenTitle, children }: EmptyOrHiddenProps) {
  return useSeesAll(...of) ? <Empty title={title}>{children}</Empty> : <Empty title={hiddenTitle} />;
}
