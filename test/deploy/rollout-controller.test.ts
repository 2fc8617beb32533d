/** Runs Helm and the real control plane. The test reports the status of pods in place of a kubelet. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { blocksOf } from '../harness/manual/blocks.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { unusedPorts } from '../harness/system/ports.ts';
import { type ApiServer, BROKER_PODS, startApiServer } from './api-server.ts';
import { rolloutControllerStarter } from './rollout-controller.ts';

const RELEASE_WITHOUT_CONTROLLER = 'ef652a76';
const RELEASE_WITH_CONTROLLER = '27687cb0';
const ENABLED = '--set rolloutController.enabled=true';
/** The released charts have no NetworkPolicy. */
const WITH_POLICY = '--set networkPolicy.enabled=true';
const retention = (hours: string) => `--set-json 'config={"log.retention.hours":"${hours}"}'`;

it('the partition protects every pod that a rollout has not reached', async (t) => {
  const api = await startApiServer(t, 4);
  if (api === undefined) return;
  const [readinessPort] = await unusedPorts(1);
  const { upgrade, report, expect, finishRollout } = chartIn(api, readinessPort!);

  await t.test('a failed upgrade from the 0.3.0 chart leaves restarted and evicted pods their config', async () => {
    await api.shell(`git -C '${projectRoot}' archive --prefix released/ ${RELEASE_WITHOUT_CONTROLLER}:deploy/helm | tar -x
      helm install sluice ./released --set image.repository=sluice ${retention('1')}`);
    await expect(undefined, '1 1 1');
    for (const id of [0, 1, 2]) await report(id, 'ready');
    await upgrade(`${ENABLED} ${WITH_POLICY} ${retention('never')}`);
    await expect(2, '1 1 never');
    await report(0, 'down');
    await api.shell('kubectl delete pod sluice-1');
    await expect(2, '1 1 never');
    for (const id of [0, 1]) await report(id, 'ready');
  });

  await t.test('the partition drops before a broker is ready, and rises again if it crashes', async () => {
    await upgrade(retention('2'));
    await expect(2, '1 1 2');
    await report(2, 'started');
    await expect(1, '1 1 2');
    await report(2, 'down');
    await expect(2, '1 1 2');
    await finishRollout('1', '2');
  });

  await t.test('Helm can repair a rollout that has stalled midway', async () => {
    await upgrade(retention('3'));
    await expect(2, '2 2 3');
    await report(2, 'ready');
    await expect(1, '2 3 3');
    await upgrade('');
    await expect(1, '2 3 3');
    await upgrade(`--set updateStrategy=OnDelete ${retention('2')}; kubectl delete pod sluice-1`);
    await expect(undefined, '2 2 3');
    await report(1, 'ready');
    await upgrade('--set updateStrategy=RollingUpdate');
    await expect(2, '2 2 2');
    await report(2, 'ready');
  });

  await t.test('a rollback exposes the failed pod without waiting for the pods above it', async () => {
    await upgrade(retention('4'));
    await expect(2, '2 2 4');
    await report(2, 'ready');
    await expect(1, '2 4 4');
    await api.shell('helm rollback sluice');
    await expect(0, '2 4 2');
    await report(2, 'ready');
    await expect(2, '2 2 2');
    await report(1, 'ready');
  });

  await t.test('a change without Helm reaches every pod, and the partition follows scaling', async () => {
    await api.shell('kubectl rollout restart statefulset/sluice');
    await finishRollout('2', '2');
    await api.shell(blocksOf('guides/kubernetes.md', 'Upgrades and restarts')[0]!.replace(/^helm .*/, ''));
    await upgrade('--set replicas=4');
    await expect(3, '2 2 2 2');
    await report(3, 'ready');
  });

  await t.test('the controller is ready only while it can use the Kubernetes API', async () => {
    const probe = async () => (await fetch(`http://127.0.0.1:${readinessPort}`)).status;
    assert.equal(await probe(), 200);
    await api.shell('kubectl delete rolebinding sluice-rollout');
    await eventually(async () => assert.equal(await probe(), 503));
  });

  await t.test('a rollback to the 0.3.0 chart removes the partition', async () => {
    await api.shell('helm rollback sluice 1');
    await expect(undefined, '2 2 1');
  });
});

it('a corrected installation reaches every pod, but an upgrade during a total outage does not', async (t) => {
  const api = await startApiServer(t, 6);
  if (api === undefined) return;
  const { upgrade, report, expect, expectProtected } = chartIn(api);
  await api.shell(`helm install sluice deploy/helm --set image.repository=wrong ${ENABLED} ${retention('1')}`);
  await expect(2, '1 1 1');
  await upgrade(`--set image.repository=sluice ${retention('2')}`);
  await expect(0, '1 1 2');
  await report(0, 'down');
  await expect(2, '1 1 2');
  await api.shell('kubectl delete pod sluice-0');
  await expect(0, '1 1 2');
  await api.shell('kubectl delete pod sluice-0 sluice-1');
  await expect(0, '2 2 2');
  for (const id of [0, 1, 2]) await report(id, 'ready');
  await expect(2, '2 2 2');

  // The new pods are pending, just like those of the failed installation.
  await api.shell('kubectl delete pod sluice-0 sluice-1 sluice-2');
  await upgrade(retention('never'));
  await expectProtected('2 2 never');
});

it('pending pods of the 0.4.0 chart stay protected, because they may have been ready before', async (t) => {
  const api = await startApiServer(t, 4);
  if (api === undefined) return;
  const { upgrade, expect, expectProtected } = chartIn(api);
  await api.shell(`git -C '${projectRoot}' archive --prefix released/ ${RELEASE_WITH_CONTROLLER}:deploy/helm | tar -x
    helm install sluice ./released --set image.repository=sluice ${retention('1')}`);
  await expect(2, '1 1 1');
  await upgrade(`${WITH_POLICY} ${retention('never')}`);
  await expectProtected('1 1 never');
});

for (const isServerSide of [true, false]) {
  it(`an upgrade from the 0.4.0 chart leaves no partition, with --server-side=${isServerSide}`, async (t) => {
    const api = await startApiServer(t, 4);
    if (api === undefined) return;
    const { startControllers, report, expect, finishRollout } = chartIn(api);
    const apply = (chart: string, hours: string) =>
      api.shell(
        `helm upgrade --install sluice ${chart} --server-side=${isServerSide} --set image.repository=sluice ${retention(hours)}`,
      );
    await api.shell(
      `git -C '${projectRoot}' archive --prefix released/ ${RELEASE_WITH_CONTROLLER}:deploy/helm | tar -x`,
    );
    await apply('./released', '1');
    await startControllers();
    await expect(2, '1 1 1');
    for (const id of [0, 1, 2]) await report(id, 'ready');
    await apply('./released', '2');
    await finishRollout('1', '2');

    await apply(`deploy/helm ${WITH_POLICY}`, '3');
    assert.equal(await api.shell('kubectl get deployments,roles,rolebindings --output name'), '');
    for (const [index, retentions] of ['2 2 3', '2 3 3', '3 3 3'].entries()) {
      await expect(undefined, retentions);
      await report(2 - index, 'ready');
    }
  });
}

function chartIn(api: ApiServer, readinessPort?: number) {
  const startControllers = rolloutControllerStarter(api, readinessPort);
  const readSet = () => api.request('GET', 'apis/apps/v1', 'statefulsets/sluice');
  const upgrade = async (flags: string) => {
    await api.shell(`helm upgrade sluice deploy/helm --reuse-values ${flags}`);
    await startControllers();
  };
  const report = (id: number, state: 'down' | 'started' | 'ready') => {
    const ready = state === 'ready';
    const status = {
      phase: 'Running',
      conditions: [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: '2020-01-01T00:00:00Z' }],
      containerStatuses: [{ name: 'sluice', started: state !== 'down', ready }],
    };
    return api.request('PATCH', 'api/v1', `pods/sluice-${id}/status`, { status });
  };
  /** `retentions` has the configured retention of each pod. */
  const expect = (partition: number | undefined, retentions: string) =>
    eventually(async () => {
      const [{ spec, metadata }, pods] = [await readSet(), await api.list('api/v1', BROKER_PODS)];
      const hours = pods.map((pod) => /hours=(\w+)/.exec(pod.metadata.annotations['sluice/server.properties'])![1]);
      assert.deepEqual([spec.updateStrategy.rollingUpdate?.partition, hours.join(' ')], [partition, retentions]);
      assert.ok(metadata.managedFields.every(({ manager }) => manager !== 'sluice-rollout'));
    });
  /** The controller's correction of a manual partition proves that it has seen this state. */
  const expectProtected = async (retentions: string) => {
    await expect(2, retentions);
    const spec = { updateStrategy: { rollingUpdate: { partition: 3 } } };
    await api.request('PATCH', 'apis/apps/v1', 'statefulsets/sluice', { spec });
    await expect(2, retentions);
  };
  const finishRollout = async (from: string, to: string) => {
    for (const id of [2, 1, 0]) {
      await eventually(async () => assert.equal((await readSet()).status.updatedReplicas, 3 - id));
      await expect(id, [0, 1, 2].map((each) => (each < id ? from : to)).join(' '));
      await report(id, 'ready');
    }
    await expect(2, `${to} ${to} ${to}`);
  };
  return { expectProtected, startControllers, upgrade, report, expect, finishRollout };
}
