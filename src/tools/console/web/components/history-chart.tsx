import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { History, HistoryQuery } from '../../api/api-types.ts';
import { LIVE_REFRESH_MS, useResource } from '../browser/resource.ts';
import { buildUrl } from '../model/url.ts';
import { Chart } from './chart.tsx';
import { Feature } from './feature.tsx';
import { Loading } from './messages.tsx';
import { Columns } from './page.tsx';
import { useLimitedKinds } from './visibility.tsx';

interface HistoryChartProps extends HistoryQuery {
  readonly title: string;
  readonly format: (value: number | null) => string;
}

const REFRESH_MS = 60_000;
const NO_READS = 'No values yet. Only Sluice brokers report reads.';
const UNITS = { records: 'count', bytes: 'bytes', bytesRead: 'bytes', lag: 'count', lagSeconds: 'seconds' } as const;

/** Lays out charts side by side, or explains why this console has no charts. */
export function HistoryCharts({ children }: { children: ComponentChildren }) {
  return (
    <Feature name="history">
      <Columns>{children}</Columns>
    </Feature>
  );
}

/** The last 24 hours of the cluster, a topic or a group. */
export function HistoryChart({ title, format, ...query }: HistoryChartProps) {
  const url = buildUrl(['api', 'history'], { ...query });
  const [isLive, setLive] = useState(false);
  const { data, error } = useResource<History>(url, isLive ? LIVE_REFRESH_MS : REFRESH_MS);
  useEffect(() => setLive(data?.isLive === true), [data]);
  // Unlike the rest of its page, the history is not limited to what the user may see.
  const isWider = useLimitedKinds('topics').length > 0 && query.topic === undefined;
  if (data === undefined && error === undefined) return <Loading>{title}</Loading>;
  const { times, values } = data ?? { times: [], values: [] };
  return (
    <Chart
      title={isWider ? `${title} (all topics)` : title}
      times={times}
      series={[{ label: title, values }]}
      format={format}
      unit={UNITS[query.series]}
      emptyText={error?.message ?? (query.series === 'bytesRead' ? NO_READS : undefined)}
    />
  );
}
