/** ZooKeeper faults: one server or a majority is killed or suspended. */
import type { Cluster } from '../../harness/cluster/cluster.ts';
import type { Ensemble, EnsembleNode } from '../../harness/kafka/zookeeper.ts';
import { always, type FaultKind, type FaultWorld } from './fault.ts';

const hasEnsemble = ({ system }: Cluster): boolean => system.ensemble !== undefined;

/** Returns the running servers. Half of the time the leader comes first, otherwise it comes last. */
async function runningServers(ensemble: Ensemble, { random }: FaultWorld): Promise<EnsembleNode[]> {
  const nodes = ensemble.nodes.filter(({ running }) => running);
  const roles = await Promise.all(nodes.map((node) => node.role()));
  const leader = nodes.find((_, index) => roles[index] === 'leader');
  const others = nodes.filter((node) => node !== leader);
  if (leader === undefined || random.below(2) === 0) return [...others, ...(leader ? [leader] : [])];
  return [leader, ...others];
}

interface EnsembleFault {
  readonly name: string;
  readonly weight: number;
  readonly servers: 'one' | 'quorum';
  readonly action: 'kill' | 'suspend';
}

function ensembleFault({ name, weight, servers, action }: EnsembleFault): FaultKind {
  return {
    name,
    weight,
    // Without a quorum, partition leaders still accept writes as long as nothing else fails.
    allowsWrites: always,
    isSupported: hasEnsemble,
    inject: async (world) => {
      const ensemble = world.cluster.system.ensemble!;
      const found = await runningServers(ensemble, world);
      // The ensemble has only one fault at a time.
      if (found.length < ensemble.nodes.length) return undefined;
      const victims = found.slice(0, servers === 'one' ? 1 : Math.ceil(ensemble.nodes.length / 2));
      for (const victim of victims) {
        if (action === 'suspend') victim.suspend();
        else await victim.kill();
      }
      return {
        details: { servers: victims.map(({ id }) => id) },
        heal: async () => {
          for (const victim of victims) {
            if (action === 'suspend') victim.resume();
            else await victim.start({ wait: false });
          }
        },
      };
    },
  };
}

export const ENSEMBLE_FAULTS: readonly FaultKind[] = [
  ensembleFault({ name: 'ZooKeeper server killed', weight: 2, servers: 'one', action: 'kill' }),
  ensembleFault({ name: 'ZooKeeper server suspended', weight: 2, servers: 'one', action: 'suspend' }),
  ensembleFault({ name: 'ZooKeeper quorum killed', weight: 2, servers: 'quorum', action: 'kill' }),
  ensembleFault({ name: 'ZooKeeper quorum suspended', weight: 2, servers: 'quorum', action: 'suspend' }),
];
