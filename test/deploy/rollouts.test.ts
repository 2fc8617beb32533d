/** Upgrades of the chart that meet a fault, with real brokers under Kubernetes' own controller of StatefulSets. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { until } from '../../src/common/base/until.test-support.ts';
import { createNetwork } from '../harness/cluster/network.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { insideSandbox } from '../harness/system/sandbox.ts';
import { startApiServer } from './api-server.ts';
import { Pods } from './pods.ts';

const skip = !insideSandbox() && process.env['CI'] !== 'true' && 'the pods need namespaces';
const RELEASE_WITH_CHART = '2df36557';
const BAD_CONFIG = `--set-json 'config={"log.retention.hours":"never"}'`;
const ROLLOUT = 'kubectl rollout status statefulset/sluice';

it('a rollout stops no pod while another is down', { skip }, async (t) => {
  assert.ok(insideSandbox());
  const api = await startApiServer(t);
  if (api === undefined) return;
  const pods = new Pods(api, await createNetwork(), 4);
  api.beforeStop(() => pods.close());
  const upgrade = (flags: string) => pods.run(`helm upgrade sluice deploy/helm --reuse-values ${flags}`);
  const retention = (hours: number) => `--set-json 'config={"log.retention.hours":${hours}}'`;
  const untilPod = (id: number, isDone: (pod: ReturnType<Pods['get']>) => boolean) =>
    until(() => [pods.find(`sluice-${id}`)].some((pod) => pod !== undefined && isDone(pod)), `sluice-${id}: ${isDone}`);
  const write = (id: number) => pods.exec(`sluice-${id}`, 'echo lamp | sluice produce orders');
  const breakPod = (id: number) => {
    pods.get(`sluice-${id}`).isBroken = true;
    pods.get(`sluice-${id}`).child!.kill('SIGKILL');
    return untilPod(id, ({ isReady }) => !isReady);
  };
  /** The pods that were created since the last call. */
  const assertStarted = (...ids: number[]) => {
    assert.deepEqual(
      pods.started.splice(0),
      ids.map((id) => `sluice-${id}`),
    );
    assert.deepEqual(pods.unsafeStops, []);
  };

  await t.test('a bad config stops one pod of a released chart, and the next upgrade repairs it', async () => {
    await pods.run(`git -C '${projectRoot}' archive --prefix released/ ${RELEASE_WITH_CHART}:deploy/helm | tar -x`);
    await pods.run(`helm install sluice ./released --set image.repository=sluice && ${ROLLOUT}`);
    await pods.exec('sluice-0', 'sluice topics create orders --partitions 3');
    await write(0);
    pods.started.length = 0;
    await upgrade(BAD_CONFIG);
    await untilPod(2, ({ failures }) => failures > 0);
    await restartContainer(0);
    await write(0);
    await upgrade(retention(1));
    await pods.run(ROLLOUT);
    assertStarted(2, 2, 1, 0);
  });

  await t.test('a broker that restarts during a failed rollout keeps its options', async () => {
    await upgrade(BAD_CONFIG);
    await untilPod(2, ({ failures }) => failures > 0);
    await restartContainer(0);
    await upgrade(retention(1));
    await pods.run(ROLLOUT);
    assertStarted(2, 2);
  });

  await t.test('an upgrade is refused while a pod is down, and the recipe repairs that pod first', async () => {
    await breakPod(0);
    await assert.rejects(upgrade(retention(2)), /Not ready: sluice-0\. .*updateStrategy=OnDelete/);
    // This one restarts nothing.
    await upgrade('');
    await write(1);
    await pods.follow('Repair a pod');
    assertStarted(0, 2, 1);
  });

  await t.test('a rollout waits for a controller that fails meanwhile, also with a broker that is none', async () => {
    await upgrade('--set replicas=4');
    await pods.run(ROLLOUT);
    await upgrade(retention(3));
    await until(() => pods.started.includes('sluice-2'));
    await breakPod(0);
    await untilPod(2, ({ probeOutput }) => probeOutput.includes('until broker 0 is ready'));
    await write(2);
    await assert.rejects(upgrade(retention(4)), /Not ready: sluice-0/);
    assertStarted(3, 3, 2);
    pods.get('sluice-0').isBroken = false;
    await pods.run(ROLLOUT);
    assertStarted(1, 0);
    assert.equal(await pods.exec('sluice-0', 'sluice consume orders --from-beginning --exit | grep -c lamp'), '4\n');
  });

  async function restartContainer(id: number): Promise<void> {
    await breakPod(id);
    pods.get(`sluice-${id}`).isBroken = false;
    await untilPod(id, ({ isReady }) => isReady);
  }
});
