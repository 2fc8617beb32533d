/** `sluice cluster reassignments` */
import { fromController } from '../../../../client/admin/coordinators.ts';
import { ongoingReassignments } from '../../../../client/admin/reassignments.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { printJson, printMessage, printRows } from '../../output/output.ts';

export async function listReassignments(options: ClientOptions): Promise<void> {
  await using cluster = await openCluster(options, 'sluice-cluster');
  const ongoing = await fromController(cluster, (signal) => ongoingReassignments(cluster, undefined, { signal }));
  const reassignments = ongoing.map(({ topic, partition, replicas, adding, removing }) => ({
    topic,
    partition,
    replicas,
    adding,
    removing,
  }));
  if (options.json) printJson(reassignments);
  else if (reassignments.length === 0) printMessage('no reassignment is in progress');
  else {
    const rows = reassignments.map(({ topic, partition, replicas, adding, removing }) => ({
      topic,
      partition,
      replicas: replicas.join(','),
      adding: adding.join(',') || null,
      removing: removing.join(',') || null,
    }));
    printRows(rows, { json: false, columns: ['topic', 'partition', 'replicas', 'adding', 'removing'] });
  }
}
