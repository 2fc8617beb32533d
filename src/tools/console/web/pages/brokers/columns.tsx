/** Columns of the tables that show brokers. */
import { formatEndpoint } from '../../../../../common/base/endpoint.ts';
import type { Broker } from '../../../api/api-types.ts';
import { Progress } from '../../components/messages.tsx';
import { type Column, fieldColumn, numberColumn } from '../../components/table.tsx';
import { Badge, Link, Name, Tag } from '../../components/text.tsx';
import { formatBytes, formatCount } from '../../model/format.ts';
import { buildUrl } from '../../model/url.ts';

export const BROKER_COLUMNS: readonly Column<Broker>[] = [
  fieldColumn(
    'id',
    'Broker',
    { width: '10rem', wraps: true },
    ({ id, isController, isFenced, isSilent, isCordoned }) => (
      <>
        <Link href={buildUrl(['brokers', String(id)])}>{id}</Link> {isController && <Tag>Controller</Tag>}
        {isFenced && <Badge tone="bad">Not serving</Badge>}
        {isSilent && <Badge tone="bad">No response</Badge>}
        {isCordoned && <Badge tone="warning">Cordoned</Badge>}
      </>
    ),
  ),
  fieldColumn('host', 'Advertised address', { id: 'address', from: 'tablet' }, ({ host, port }) => (
    <Name>{formatEndpoint({ host, port })}</Name>
  )),
  fieldColumn('rack', 'Rack', { width: '8rem', from: 'desktop' }, ({ rack }) => rack && <Name>{rack}</Name>),
  numberColumn('leaders', 'Leads', { width: '7rem', from: 'tablet' }, formatCount),
  numberColumn('replicas', 'Replicas', { width: '7rem', from: 'tablet' }, formatCount),
  numberColumn('bytes', 'Size', { width: '7rem', from: 'tablet' }, formatBytes),
  { id: 'disk', title: 'Disk', width: '8rem', render: (broker) => <DiskUse broker={broker} /> },
];

function usedShare({ disks }: Broker): number | null {
  const shares = disks.map(({ totalBytes, usableBytes }) =>
    totalBytes === null || usableBytes === null || totalBytes === 0 ? null : 1 - usableBytes / totalBytes,
  );
  const known = shares.filter((share) => share !== null);
  return known.length === 0 ? null : Math.max(...known);
}

/** Shows the utilization of a broker's fullest disk. */
export function DiskUse({ broker }: { broker: Broker }) {
  if (broker.disks.some(({ error }) => error !== null)) return <Badge tone="bad">Failed</Badge>;
  const share = usedShare(broker);
  if (share === null) return <>{formatBytes(null)}</>;
  return (
    <span class="meter">
      <Progress
        label={`Disk of broker ${broker.id}`}
        value={share}
        tone={share > 0.9 ? 'bad' : share > 0.8 ? 'warning' : 'good'}
      />
      {Math.round(share * 100)} %
    </span>
  );
}
