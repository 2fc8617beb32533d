/** Upgrades of the chart that meet a fault. */
import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import { until } from '../../src/common/base/until.test-support.ts';
import { SLUICE_VERSION } from '../../src/common/base/version.ts';
import { projectRoot } from '../harness/system/paths.ts';
import type { Resource } from './api-server.ts';
import { isReady, REPOSITORY, startKubernetes } from './kubernetes-cluster.ts';

const RELEASE_WITH_CHART = '2df36557';
const ROLLOUT = 'kubectl rollout status statefulset/sluice';
const POD_TIMEOUT_MS = 180_000;
const retention = (hours: number | string) => `--set-json 'config={"log.retention.hours":"${hours}"}'`;
const hasFailed = (pod: Resource) => pod?.status.containerStatuses?.[0].lastState.terminated?.exitCode > 0;

it('a rollout stops no pod while another is down', async (t) => {
  const cluster = await start(t);
  if (cluster === undefined) return;
  const { run, upgrade, write, untilPod, breakPod, mendPod, assertCreated } = cluster;

  await t.test('a bad config stops one pod of a released chart, and the next upgrade repairs it', async () => {
    await run(`git -C '${projectRoot}' archive --prefix released/ ${RELEASE_WITH_CHART}:deploy/helm | tar -x`);
    const image = `image.repository=${REPOSITORY},image.tag=${SLUICE_VERSION}`;
    await run(`helm install sluice ./released --set ${image},resources.requests.cpu=100m; ${ROLLOUT}`);
    await run('kubectl exec sluice-0 -- sluice topics create orders --partitions 3');
    await write(0);
    cluster.forgetCreated();
    await upgrade(`--set networkPolicy.enabled=true ${retention('never')}`);
    await untilPod(2, hasFailed);
    await breakPod(0);
    await mendPod(0);
    await write(0);
    await upgrade(`${retention(1)}; ${ROLLOUT}`);
    assertCreated(2, 2, 1, 0);
  });

  await t.test('a broker that restarts during a failed rollout keeps its options', async () => {
    await upgrade(retention('never'));
    await untilPod(2, hasFailed);
    await breakPod(0);
    await mendPod(0);
    await upgrade(`${retention(1)}; ${ROLLOUT}`);
    assertCreated(2, 2);
  });

  await t.test('an upgrade is rejected while a pod is down, and the recipe repairs that pod first', async () => {
    await breakPod(0);
    await assert.rejects(upgrade(retention(2)), /Not ready: sluice-0\. .*updateStrategy=OnDelete/);
    // This one restarts nothing.
    await upgrade('');
    await write(1);
    await cluster.follow('Repair a pod');
    assertCreated(0, 2, 1);
  });

  await t.test(
    'a rollout waits for a controller that fails midway, even if the cluster has a broker-only node',
    async () => {
      await upgrade(`--set replicas=4; ${ROLLOUT}`);
      await upgrade(retention(3));
      await untilPod(2, (pod) => !isReady(pod));
      await breakPod(0);
      const isWaiting = async () => (await run('kubectl describe pods')).includes('until broker 0 is ready');
      await until(isWaiting, 'sluice-2 waits', { pauseMs: 2000, timeoutMs: POD_TIMEOUT_MS });
      await write(2);
      await assert.rejects(upgrade(retention(4)), /Not ready: sluice-0, sluice-2\. .*delete pod sluice-0`/);
      assertCreated(3, 3, 2);
      await mendPod(0);
      await run(ROLLOUT);
      assertCreated(1, 0);
      assert.equal(
        await run('kubectl exec sluice-0 -- sluice consume orders --from-beginning --exit'),
        'lamp\n'.repeat(4),
      );
    },
  );
});

async function start(t: TestContext) {
  const cluster = await startKubernetes(t, 4);
  if (cluster === undefined) return undefined;
  const run = (lines: string) => cluster.run(lines);
  const untilPod = (id: number, isDone: (pod: Resource) => boolean) =>
    until(() => isDone(cluster.pod(`sluice-${id}`)), `sluice-${id}: ${isDone}`, { timeoutMs: POD_TIMEOUT_MS });
  const setImage = (id: number, image: string) => run(`kubectl set image pod/sluice-${id} sluice=${image}`);
  return {
    run,
    untilPod,
    follow: (heading: string) => cluster.follow(heading),
    upgrade: (flags: string) => run(`helm upgrade sluice deploy/helm --reuse-values ${flags}`),
    write: (id: number) => run(`echo lamp | kubectl exec -i sluice-${id} -- sluice produce orders`),
    /** The kubelet stops the container and cannot start another. A pod that replaces this one works. */
    breakPod: async (id: number) => {
      await setImage(id, 'localhost/missing');
      await untilPod(id, (pod) => pod.status.containerStatuses[0].state.waiting !== undefined && !isReady(pod));
    },
    mendPod: async (id: number) => {
      await setImage(id, `${REPOSITORY}:${SLUICE_VERSION}`);
      await untilPod(id, isReady);
    },
    forgetCreated: () => cluster.created.splice(0),
    /** The pods that were created since the last call. */
    assertCreated: (...ids: number[]) => {
      assert.deepEqual(
        cluster.created.splice(0),
        ids.map((id) => `sluice-${id}`),
      );
      assert.deepEqual(cluster.unsafeStops, []);
    },
  };
}
