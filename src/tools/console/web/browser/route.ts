import type { ComponentChildren } from 'preact';
import type { Session } from '../../api/api-types.ts';
import type { Query } from '../model/url.ts';

export interface Route {
  /** Such as `/topics/:name/:tab?`. */
  readonly path: string;
  readonly page: (props: { readonly params: Query }) => ComponentChildren;
  /** The URL of a long list that the page shows. It is requested while the application starts. */
  readonly list?: string;
  /** The title in the navigation. Pages without one are reached from others. */
  readonly navigation?: string;
  /** Hides the page from the navigation if the cluster does not have this feature. */
  readonly feature?: keyof Session['features'];
}
