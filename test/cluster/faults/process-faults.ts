/** Process faults: SIGKILL, SIGTERM and SIGSTOP. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Broker } from '../../harness/cluster/broker.ts';
import {
  type ActiveFault,
  always,
  type BrokerRole,
  brokerFault,
  type FaultKind,
  type FaultWorld,
  healthyBrokers,
  markFaulty,
  never,
  restart,
} from './fault.ts';

const MAX_STAGGER_MS = 3000;

async function killTogether(world: FaultWorld, victims: readonly Broker[]): Promise<ActiveFault> {
  const recoveries = victims.map((victim) => markFaulty(world, victim));
  await Promise.all(victims.map((victim) => victim.kill()));
  return {
    details: { brokers: victims.map(({ id }) => id) },
    heal: async () => {
      for (const victim of victims) {
        await restart(world, victim);
        await sleep(victims.length > 1 ? world.random.below(MAX_STAGGER_MS / victims.length) : 0);
      }
      for (const recovered of recoveries) recovered();
    },
  };
}

function kill(role: BrokerRole, weight: number): FaultKind {
  return brokerFault({
    name: `kill -9 ${role}`,
    weight,
    roles: [role],
    inject: async (victim, world) => {
      await victim.kill();
      return { heal: () => restart(world, victim) };
    },
  });
}

const killAll: FaultKind = {
  name: 'kill -9 all',
  weight: 2,
  allowsWrites: never,
  isSupported: always,
  inject: async (world) => {
    const victims = world.cluster.nodes.filter(({ id, running }) => running && !world.protectedBrokers.has(id));
    return victims.length === 0 ? undefined : killTogether(world, victims);
  },
};

const killTwo: FaultKind = {
  name: 'kill -9 two',
  weight: 2,
  allowsWrites: never,
  isSupported: always,
  inject: async (world) => {
    const healthy = healthyBrokers(world);
    if (healthy.length < 2) return undefined;
    const first = healthy[world.random.below(healthy.length)]!;
    const others = healthy.filter((broker) => broker !== first);
    return killTogether(world, [first, others[world.random.below(others.length)]!]);
  },
};

function terminate(role: BrokerRole, weight: number): FaultKind {
  return brokerFault({
    name: `SIGTERM ${role}`,
    weight,
    roles: [role],
    inject: (victim, world) => {
      // The broker may wait for others that are healed first.
      const stopping = victim.stop();
      return {
        heal: async () => {
          await stopping;
          await restart(world, victim);
        },
      };
    },
  });
}

function suspend(role: BrokerRole, weight: number): FaultKind {
  return brokerFault({
    name: `SIGSTOP ${role}`,
    weight,
    roles: [role],
    inject: (victim) => {
      victim.suspend();
      return { heal: () => victim.resume() };
    },
  });
}

export const PROCESS_FAULTS: readonly FaultKind[] = [
  kill('leader', 4),
  kill('follower', 2),
  kill('controller', 3),
  kill('coordinator', 2),
  killTwo,
  killAll,
  terminate('leader', 2),
  terminate('controller', 1),
  suspend('leader', 3),
  suspend('follower', 2),
  suspend('controller', 2),
];
