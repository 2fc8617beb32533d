/** The tools that health checks and the Helm chart call. */
import { Admin } from '../../../client/public/admin/admin.ts';
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { countHiddenReplicas, describeHiddenReplicas } from '../../inspect/cluster/hidden-replicas.ts';
import { waitUntilReady } from '../commands/wait/wait-until-ready.ts';
import { numberList, wholeNumber } from '../input/arguments.ts';
import { apiName } from '../output/api-names.ts';
import { printLine, printMessage } from '../output/output.ts';
import { choice, Flags, usageError } from './flags.ts';
import { connectionOf, connectWhenReady } from './tool-connection.ts';

const CHECK_FLAGS = 'bootstrap-server|b= command-config|config|c=';
const CHECK_TIMEOUT = '5s';

/**
 * Shows the versions of whichever broker responds, because the advertised addresses may not work inside a container.
 */
export async function kafkaBrokerApiVersions(args: readonly string[]): Promise<void> {
  const flags = new Flags(args, CHECK_FLAGS);
  await using cluster = await connectWhenReady({ ...connectionOf(flags), timeout: CHECK_TIMEOUT });
  const { versions } = await cluster.connection('any');
  const { brokers } = await cluster.fetchMetadata([], false);
  for (const broker of brokers) printLine(`${formatEndpoint(broker)} (id: ${broker.nodeId} rack: ${broker.rack})`);
  for (const [key, { from, to }] of versions.ranges) printLine(`\t${apiName(key)}(${key}): ${from} to ${to}`);
}

export async function kafkaCluster(args: readonly string[]): Promise<void> {
  const flags = new Flags(args, CHECK_FLAGS, 1);
  choice('kafka-cluster', flags.operands[0] ?? '', ['cluster-id']);
  await using cluster = await connectWhenReady({ ...connectionOf(flags), timeout: CHECK_TIMEOUT });
  printLine(`Cluster ID: ${(await cluster.fetchMetadata([], false)).clusterId}`);
}

export async function cub([command = '', ...args]: readonly string[]): Promise<void> {
  choice('cub', command, ['kafka-ready']);
  const declared = 'bootstrap-server|bootstrap_broker_list|b= command-config|config|c= zookeeper|zookeeper_connect|z=';
  const flags = new Flags(args, declared, 2);
  const [minBrokers, seconds] = flags.operands;
  if (seconds === undefined) throw usageError('specify the number of brokers and the timeout in seconds');
  const timeout = `${wholeNumber('timeout', seconds, 1)}s`;
  await waitUntilReady({ ...connectionOf(flags), minBrokers, timeout, topic: [], json: false });
}

/** Fails if one of the brokers in `--removed`, such as `3-4`, has a replica. */
export async function checkScaleDown(args: readonly string[]): Promise<void> {
  const flags = new Flags(args, `${CHECK_FLAGS} removed=`);
  const removed = numberList('--removed', flags.required('removed'));
  await using cluster = await connectWhenReady(connectionOf(flags));
  const partitions = (await new Admin(cluster).listTopics()).flatMap((topic) => topic.partitions);
  const problems = removed.flatMap((id) => {
    const count = partitions.filter(({ replicas }) => replicas.includes(id)).length;
    return count === 0 ? [] : [`broker ${id} still has ${formatCounted(count, 'replica')}`];
  });
  for (const id of removed) {
    const hidden = await countHiddenReplicas(cluster, id);
    if (hidden === undefined) printMessage(describeHiddenReplicas(id, hidden));
    else if (hidden > 0) problems.push(describeHiddenReplicas(id, hidden));
  }
  if (problems.length === 0) return;
  throw new SluiceError('BROKER_HOLDS_REPLICAS', problems.join('\n'), {
    remedy: `Remove one broker at a time, and drain it first: sluice cluster drain ${removed.at(-1)} --execute --watch`,
  });
}
