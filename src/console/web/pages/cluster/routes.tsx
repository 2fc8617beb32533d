import type { Route } from '../../browser/route.ts';
import { BrokerPage } from '../brokers/detail.tsx';
import { BrokersPage } from '../brokers/list.tsx';
import { ClientsPage } from '../clients.tsx';
import { GroupPage } from '../groups/detail.tsx';
import { GroupsPage } from '../groups/list.tsx';

/** Groups, clients and brokers. */
export const clusterRoutes: readonly Route[] = [
  { path: '/groups', navigation: 'Groups', page: GroupsPage, list: '/api/groups' },
  { path: '/groups/:id/:tab?', page: GroupPage },
  { path: '/clients', navigation: 'Clients', page: ClientsPage },
  { path: '/brokers', navigation: 'Brokers', page: BrokersPage },
  { path: '/brokers/:id/:tab?', page: BrokerPage },
];
