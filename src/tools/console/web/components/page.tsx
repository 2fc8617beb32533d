import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { hasNavigated } from '../browser/location.ts';
import { visibleLine } from '../model/visible-text.ts';
import { PageAge } from './data-age.tsx';
import { Link, Name, type Tone } from './text.tsx';

interface PageProps {
  readonly title: string;
  /** The list that this page belongs to. */
  readonly parent?: { readonly title: string; readonly href: string };
  readonly actions?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Page({ title, parent, actions, children }: PageProps) {
  const main = useRef<HTMLElement>(null);
  useEffect(() => {
    document.title = `${visibleLine(title)} · Sluice`;
    // The link that led here has been unmounted, so move keyboard focus to the top of the page.
    if (hasNavigated && document.activeElement === document.body) main.current?.focus({ preventScroll: true });
  }, [title]);
  return (
    <main ref={main} class="page" id="main" tabIndex={-1}>
      <header class="page-head">
        <div class="titles">
          {parent !== undefined && <Link href={parent.href}>{parent.title}</Link>}
          <h1>
            <Name>{title}</Name>
          </h1>
        </div>
        {actions !== undefined && <div class="actions">{actions}</div>}
      </header>
      {children}
      <PageAge />
    </main>
  );
}

interface SectionProps {
  readonly title: string;
  readonly aside?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Section({ title, aside, children }: SectionProps) {
  return (
    <section class="section" aria-label={title}>
      <div class="section-head">
        <h2>{title}</h2>
        {aside}
      </div>
      {children}
    </section>
  );
}

/** Lays out sections side by side if there is enough space. */
export function Columns({ children }: { children: ComponentChildren }) {
  return <div class="columns">{children}</div>;
}

/** A search field, filters and counts above a table. */
export function Toolbar({ children }: { children: ComponentChildren }) {
  return <div class="toolbar">{children}</div>;
}

export interface Metric {
  readonly label: string;
  readonly value: ComponentChildren;
  readonly note?: ComponentChildren;
  readonly tone?: Tone;
}

/** The few numbers that matter most on a page. */
export function Metrics({ metrics }: { metrics: readonly Metric[] }) {
  return (
    <dl class="figures">
      {metrics.map(({ label, value, note, tone = '' }) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd class={`value ${tone}`}>{value}</dd>
          {note !== undefined && <dd class="note">{note}</dd>}
        </div>
      ))}
    </dl>
  );
}

export type Fact = readonly [string, ComponentChildren];

export function Facts({ facts }: { facts: readonly Fact[] }) {
  return (
    <dl class="facts">
      {facts.map(([label, value]) => (
        <>
          <dt>{visibleLine(label)}</dt>
          <dd>{value}</dd>
        </>
      ))}
    </dl>
  );
}
