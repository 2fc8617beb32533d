/** The steps of decommissioning a broker that come before and after its drain. */
import type { ConfigChange } from '../../../client/admin/configs.ts';
import { describeQuorum } from '../../../client/admin/quorum.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { availableBrokers } from '../../../client/public/admin/cluster-state.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { allowedClusterOperations } from './allowed-operations.ts';

const CORDON_CONFIG = 'cordoned.log.dirs';
const RUNBOOK = '"Add or remove a controller" in docs/runbooks/operations.md';

export function cordonOf(id: BrokerId): ConfigChange {
  return { type: 'broker', name: String(id), set: { [CORDON_CONFIG]: '*' } };
}

/** For a running broker. Kafka before 4.3 accepts the config without effect, but does not list it. */
export async function mayCordon(cluster: Cluster, id: BrokerId): Promise<boolean> {
  if (!(await allowedClusterOperations(cluster)).includes('alterConfigs')) return false;
  const resource = { type: 'broker', name: String(id), options: [CORDON_CONFIG] } as const;
  const [described] = await new Admin(cluster).describeConfigs([resource]).catch(recoverWith([]));
  return described?.ok === true && described.entries.length > 0;
}

/** What to do before the node is gone, if it is or may be a voter. A drain does not change the quorum. */
export async function voterWarning(cluster: Cluster, id: BrokerId): Promise<string | undefined> {
  const quorum = await describeQuorum(cluster, availableBrokers(await new Admin(cluster).describeCluster()));
  if (quorum.kind === 'unsupported') return undefined;
  const voters = 'voters' in quorum ? quorum.voters : [];
  const removal = `remove it from the quorum first, or it counts as a failed voter. See ${RUNBOOK}.`;
  if (voters.length === 0) return `The controller quorum cannot be described. If node ${id} is a voter, ${removal}`;
  if (!voters.some((voter) => voter.id === id)) return undefined;
  return voters.length === 1
    ? `Node ${id} is the only controller, so the cluster cannot run without it. Add other controllers, and remove this one from the quorum first. See ${RUNBOOK}.`
    : `Node ${id} is also a voter of the controller quorum: ${removal}`;
}
