import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { Resource } from '../browser/resource.ts';
import { buildUrl, type Query } from '../model/url.ts';
import { Empty, Loaded } from './messages.tsx';
import { Link } from './text.tsx';

/** `name` is the last part of its path, and empty for the first tab. */
export type Tab<T> = readonly [name: string, title: string, render: (data: T) => ComponentChildren];

interface TabsProps<T> {
  readonly label: string;
  readonly tabs: readonly Tab<T>[];
  readonly current: string;
  /** Of the first tab. */
  readonly path: readonly string[];
  /** The parameters that stay when the tab changes. */
  readonly query?: Partial<Query>;
  readonly resource: Resource<T>;
  /** Between the tabs and the view. */
  readonly children?: ComponentChildren;
}

/** Views of one thing. Each has its own URL. */
export function Tabs<T>({ label, tabs, current, path, query, resource, children }: TabsProps<T>) {
  const element = useRef<HTMLElement>(null);
  const urlOf = (name: string): string => buildUrl(name === '' ? path : [...path, name], query);
  useEffect(() => {
    element.current?.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'nearest' });
  }, [urlOf(current)]);
  const render = tabs.find(([name]) => name === current)?.[2] ?? (() => <Empty title="There is no such view" />);
  return (
    <>
      <nav ref={element} class="tabs" aria-label={label}>
        {tabs.map(([name, title]) => (
          <Link key={urlOf(name)} href={urlOf(name)} isCurrent={name === current}>
            {title}
          </Link>
        ))}
      </nav>
      {children}
      <Loaded resource={resource}>{render}</Loaded>
    </>
  );
}
