/** Faults of a broker's machine: a failing or slow disk, and a clock that jumps. */
import type { Cluster } from '../../harness/cluster/cluster.ts';
import type { MachineFault } from '../../harness/cluster/faulty-machine.ts';
import { brokerFault, type FaultKind, restart } from './fault.ts';

const HOUR_SECONDS = 3600;
const MAX_DELAY_MS = 150;

const hasFaultyMachines = ({ brokers }: Cluster): boolean =>
  brokers.every(({ environment }) => environment.machine !== undefined);

/** A broker exits when its only log directory fails. Until then it may not acknowledge writes that it lost. */
function failingDisk(disk: NonNullable<MachineFault['disk']>): FaultKind {
  return brokerFault({
    name: `disk: ${disk}`,
    weight: 1,
    roles: ['leader', 'follower', 'controller'],
    isSupported: hasFaultyMachines,
    inject: (victim, world) => {
      victim.mayExit = true;
      victim.environment.machine!.setFault({ disk });
      return {
        heal: async () => {
          victim.environment.machine!.setFault({});
          await victim.stop();
          victim.mayExit = false;
          await restart(world, victim);
        },
      };
    },
  });
}

/** A fault that causes no errors: the broker continues, or others take over. */
function degradedMachine(
  name: string,
  weight: number,
  fault: (below: (bound: number) => number) => MachineFault,
): FaultKind {
  return brokerFault({
    name,
    weight,
    roles: ['leader', 'follower', 'controller'],
    isSupported: hasFaultyMachines,
    inject: ({ environment: { machine } }, { random }) => {
      const what = fault((bound) => random.below(bound));
      machine!.setFault(what);
      return { details: { ...what }, heal: () => machine!.setFault({}) };
    },
  });
}

export const MACHINE_FAULTS: readonly FaultKind[] = [
  failingDisk('write fails'),
  failingDisk('sync fails'),
  degradedMachine('disk: short writes', 1, () => ({ disk: 'short writes' })),
  degradedMachine('disk: slow', 2, (below) => ({ disk: 'slow', delayMs: 5 + below(MAX_DELAY_MS) })),
  degradedMachine('clock jump', 2, (below) => ({ clockAheadSeconds: below(2) === 0 ? HOUR_SECONDS : -HOUR_SECONDS })),
];
