/** Runs Helm against the real API server, which validates the policy. No network plugin enforces it here. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { blocksOf } from '../harness/manual/blocks.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { type Resource, startApiServer } from './api-server.ts';

const RELEASE_WITHOUT_POLICY = 'a16edcb4f';
const IMAGE = '--set image.repository=sluice';
const SECURED = '--set tls.enabled=true,auth.enabled=true,auth.secretName=logins';
const OWN_NAMESPACE = { from: [{ podSelector: {} }] };
const ports = (...numbers: number[]) => numbers.map((port) => ({ port, protocol: 'TCP' }));

it('a release without authentication admits clients only from the namespaces that it names', async (t) => {
  const api = await startApiServer(t, 4);
  if (api === undefined) return;
  const policyOf = async (release: string): Promise<Resource> =>
    (await api.request('GET', 'apis/networking.k8s.io/v1', `networkpolicies/${release}-sluice`))?.spec;
  const upgrade = (release: string, flags = '') => api.shell(`helm upgrade ${release} deploy/helm ${IMAGE} ${flags}`);
  await api.shell(`git -C '${projectRoot}' archive --prefix released/ ${RELEASE_WITHOUT_POLICY}:deploy/helm | tar -x`);

  await t.test('a new release has the policy, and can be upgraded without further values', async () => {
    const notes = await api.shell(`helm install trial deploy/helm ${IMAGE}`);
    assert.match(notes, /only from these namespaces: default\..*network plugin enforces/s);
    await upgrade('trial');
    const { spec } = await api.request('GET', 'apis/apps/v1', 'statefulsets/trial-sluice');
    assert.deepEqual(await policyOf('trial'), {
      podSelector: spec.selector,
      policyTypes: ['Ingress'],
      ingress: [OWN_NAMESPACE, { ports: ports(8092) }],
    });
  });

  await t.test('other namespaces reach only the client ports, and the external listener is open', async () => {
    const external = 'external.enabled=true,external.allowAnonymous=true,external.type=NodePort,external.host=kafka';
    await upgrade('trial', `--set schemaRegistry.enabled=true,${external}`);
    await api.shell(blocksOf('guides/kubernetes.md', 'Admit clients from other namespaces')[0]!);
    const matchExpressions = [{ key: 'kubernetes.io/metadata.name', operator: 'In', values: ['billing', 'shop'] }];
    assert.deepEqual((await policyOf('trial')).ingress, [
      OWN_NAMESPACE,
      { from: [{ namespaceSelector: { matchExpressions } }], ports: ports(9092, 8081) },
      { ports: ports(8092, 9095) },
    ]);
  });

  await t.test('upgrading a release without the policy needs one of the values', async () => {
    await api.shell(`helm install old ./released ${IMAGE}`);
    const choices = [
      ['--set networkPolicy.enabled=true', true],
      ["--set 'networkPolicy.allowedNamespaces={shop}'", true],
      ["--set-json 'networkPolicy.allowedNamespaces=[]'", true],
      ['--set networkPolicy.enabled=false', false],
    ] as const;
    for (const flags of ['', '--reuse-values']) await assert.rejects(upgrade('old', flags), /allowedNamespaces/);
    for (const [flags, hasPolicy] of choices) {
      await upgrade('old', `--reuse-values ${flags}`);
      assert.equal((await policyOf('old')) !== undefined, hasPolicy, flags);
      await api.shell('helm rollback old 1');
    }
  });

  await t.test('a secured release has a policy only on request', async () => {
    await api.shell(`helm install secured ./released ${IMAGE} ${SECURED}`);
    await upgrade('secured', '--reuse-values');
    assert.equal(await policyOf('secured'), undefined);
    await upgrade('secured', "--reuse-values --set 'networkPolicy.allowedNamespaces={shop}'");
    assert.equal((await policyOf('secured')).ingress.length, 3);
  });
});
