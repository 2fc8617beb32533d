import type { Route } from '../../browser/route.ts';
import { BrokerPage } from '../brokers/detail.tsx';
import { BrokersPage } from '../brokers/list.tsx';
import { ClientsPage } from '../clients.tsx';
import { GroupPage } from '../groups/detail.tsx';
import { GroupsPage } from '../groups/list.tsx';
import { MirrorPage } from '../mirrors/detail.tsx';
import { MirrorsPage } from '../mirrors/list.tsx';
import { QueuePage } from '../queues/detail.tsx';
import { JobPage } from '../queues/job.tsx';
import { QueuesPage } from '../queues/list.tsx';

/** Groups, queues, clients, brokers and mirrors. */
export const clusterRoutes: readonly Route[] = [
  { path: '/groups', navigation: 'Groups', page: GroupsPage, list: '/api/groups' },
  { path: '/groups/:id/:tab?', page: GroupPage },
  { path: '/queues', navigation: 'Queues', page: QueuesPage },
  { path: '/queues/:id/job', page: JobPage },
  { path: '/queues/:id/:tab?', page: QueuePage },
  { path: '/clients', navigation: 'Clients', page: ClientsPage },
  { path: '/brokers', navigation: 'Brokers', page: BrokersPage },
  { path: '/brokers/:id/:tab?', page: BrokerPage },
  { path: '/mirrors', navigation: 'Mirrors', page: MirrorsPage },
  { path: '/mirrors/:name', page: MirrorPage },
];
