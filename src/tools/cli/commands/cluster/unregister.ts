/** `sluice cluster unregister` */

import { Admin } from '../../../../client/public/admin/admin.ts';
import { availableBrokers } from '../../../../client/public/admin/cluster-state.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import {
  countHiddenReplicas,
  describeHiddenReplicas,
  HIDDEN_REPLICAS_REMEDY,
} from '../../../inspect/cluster/hidden-replicas.ts';
import { planUnregistration } from '../../../inspect/plans/cluster.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { wholeNumber } from '../../input/arguments.ts';
import { printRows } from '../../output/output.ts';

interface UnregisterOptions extends ClientOptions, SafetyOptions {
  readonly force: boolean;
}

export async function unregisterBroker(broker: string, options: UnregisterOptions): Promise<void> {
  const id = wholeNumber('broker', broker);
  await using cluster = await openCluster(options, 'sluice-cluster');
  const admin = new Admin(cluster);
  if (availableBrokers(await admin.describeCluster()).includes(id)) {
    throw new SluiceError('BROKER_IS_UP', `broker ${id} is running: it would register again`, {
      remedy: `Move its replicas away (sluice cluster drain ${id} --execute --watch), stop it, then unregister it.`,
    });
  }
  const topics = options.force ? [] : await admin.listTopics();
  const replicas = topics.flatMap(({ partitions }) => partitions.filter((each) => each.replicas.includes(id)));
  if (replicas.length > 0) {
    throw new SluiceError('BROKER_HOLDS_REPLICAS', `broker ${id} still has ${replicas.length} replicas`, {
      remedy: `Move them to other brokers (sluice cluster drain ${id} --execute --watch), or use --force.`,
    });
  }
  const hidden = options.force ? 0 : ((await countHiddenReplicas(cluster, id)) ?? 0);
  if (hidden > 0)
    throw new SluiceError('BROKER_HOLDS_REPLICAS', describeHiddenReplicas(id, hidden), {
      remedy: HIDDEN_REPLICAS_REMEDY,
    });
  if (!(await approve(options, () => planUnregistration(cluster, id), 'terminal', 'warn'))) return;
  await admin.unregisterBroker(id);
  printRows([{ broker: id, unregistered: true }], { json: options.json, columns: ['broker', 'unregistered'] });
}
