import type { ComponentChildren } from 'preact';
import type { ApiError } from '../browser/api.ts';
import { notices } from '../browser/notices.ts';
import type { Resource } from '../browser/resource.ts';
import { formatTime } from '../model/format.ts';
import { visibleText } from '../model/visible-text.ts';
import { Button } from './controls.tsx';
import { useShownData } from './data-age.tsx';
import { Icon } from './icon.tsx';
import type { Tone } from './text.tsx';
import { Remedy } from './text.tsx';

interface MessageProps {
  readonly tone: Tone;
  readonly children: ComponentChildren;
  readonly action?: ComponentChildren;
}

export function Message({ tone, children, action }: MessageProps) {
  return (
    <div class={`message ${tone}`} role={tone === 'bad' ? 'alert' : undefined}>
      <Icon name={tone === 'good' ? 'check' : tone === 'quiet' ? 'info' : 'warning'} />
      <div class="text">{children}</div>
      {action}
    </div>
  );
}

/** What failed and what to do about it. */
export function ErrorMessage({ error, onRetry }: { error: ApiError; onRetry?: () => void }) {
  // Retrying a 4xx error would fail the same way.
  const isFinal = error.status >= 400 && error.status < 500;
  const tone = error.code === 'UNSUPPORTED_VERSION' ? 'quiet' : 'bad';
  return (
    <Message tone={tone} action={onRetry && !isFinal && <Button onClick={onRetry}>Try again</Button>}>
      <p>{visibleText(error.message)}</p>
      {error.remedy !== undefined && (
        <p>
          <Remedy text={error.remedy} />
        </p>
      )}
    </Message>
  );
}

/** An empty state: explains why a list is empty and how to populate it. */
export function Empty({ title, children }: { title: string; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <h2>{title}</h2>
      {children}
    </div>
  );
}

export function Loading({ children = 'Loading' }: { children?: ComponentChildren }) {
  return (
    <div class="loading" role="status">
      {children}
      <div class="loading-bar" />
    </div>
  );
}

interface LoadedProps<T> {
  readonly resource: Resource<T>;
  readonly children: (data: T) => ComponentChildren;
}

/** Renders the data, a loading indicator or an error. Stale data stays visible while the cluster is unreachable. */
export function Loaded<T>({ resource, children }: LoadedProps<T>) {
  const { data, error, loadedAt, readAt, reload } = resource;
  useShownData(readAt);
  if (data === undefined) {
    return error === undefined ? <Loading /> : <ErrorMessage error={error} onRetry={() => void reload()} />;
  }
  return (
    <>
      {error !== undefined && (
        <Message tone="warning">
          <p>
            Showing data as of {formatTime(readAt ?? loadedAt)}. {visibleText(error.message)}
          </p>
        </Message>
      )}
      {children(data)}
    </>
  );
}

interface ProgressProps {
  readonly label: string;
  /** From 0 to 1. */
  readonly value: number;
  readonly tone?: Tone;
}

export function Progress({ label, value, tone = 'good' }: ProgressProps) {
  const percent = Math.round(Math.min(1, Math.max(0, value)) * 100);
  return (
    <div
      class={`progress ${tone}`}
      role="progressbar"
      aria-label={label}
      aria-valuemin={0}
      aria-valuemax={100}
      aria-valuenow={percent}
    >
      <div style={{ width: `${percent}%` }} />
    </div>
  );
}

export function Notices() {
  return (
    <div class="notices" role="status">
      {notices.value.map(({ id, text }) => (
        <p key={id}>{visibleText(text)}</p>
      ))}
    </div>
  );
}
