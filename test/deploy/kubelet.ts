/**
 * A real node for the API server: the kubelet, containerd and runc, with the image of deploy/Dockerfile. It needs a sandbox and
 * root. It sees only its own processes, network, mounts and cgroups, and cannot write the kernel's settings for the machine.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { isRealRoot } from '../harness/system/sandbox.ts';
import { type Available, absent, findCommand } from '../harness/system/toolchain.ts';
import { type ApiServer, SERVICES } from './api-server.ts';
import { exportImages, PAUSE_IMAGE } from './pod-images.ts';

/** The node's address is on the bridge of the pods. */
export const NETWORKS = {
  4: { node: '10.88.0.1', bits: 24, pods: '10.88.0.0/24' },
  6: { node: 'fd00:88::1', bits: 64, pods: 'fd00:88::/64' },
} as const;
const VOLUMES = 8;
const CNI_DIRECTORIES = [process.env['CNI_PATH'] ?? '/opt/cni/bin', '/usr/lib/cni'];

/** The cgroups of the node are below those of this process, so the limits of the latter still hold. */
const OWN_CGROUPS = `own_cgroups() {
  while IFS=: read -r _ controllers path; do
    folder=/sys/fs/cgroup/\${controllers#name=}
    if [ -e "$folder/cgroup.procs" ]; then echo "\${folder%/}\${path%/}/$CGROUP"; fi
  done < /proc/self/cgroup
}`;
const ENTER_CGROUPS = `${OWN_CGROUPS}
for folder in $(own_cgroups); do
  mkdir "$folder"
  for file in cpuset.cpus cpuset.mems; do if [ -e "$folder/$file" ]; then cat "$folder/../$file" > "$folder/$file"; fi; done
  echo $$ > "$folder/cgroup.procs"
done
exec unshare --cgroup --mount --uts --ipc --pid --fork --kill-child --mount-proc bash -e node/run.sh`;
const REMOVE_CGROUPS = `${OWN_CGROUPS}
for folder in $(own_cgroups); do if [ -d "$folder" ]; then find "$folder" -depth -type d -delete; fi; done`;

/** The first process of the node. When it ends, the kernel ends all containers. */
const RUN_NODE = `
if [ -e /sys/fs/cgroup/cgroup.procs ]; then
  umount /sys/fs/cgroup; mount -t cgroup2 none /sys/fs/cgroup
  mkdir /sys/fs/cgroup/node; echo 0 > /sys/fs/cgroup/node/cgroup.procs
else
  hierarchies=$(cut -d: -f2 /proc/self/cgroup)
  umount -R /sys/fs/cgroup; mount -t tmpfs none /sys/fs/cgroup
  for controllers in $hierarchies; do
    folder=/sys/fs/cgroup/\${controllers#name=}
    mkdir "$folder"; mount -t cgroup -o "\${controllers/name=/none,name=}" none "$folder"
  done
fi
for folder in /proc/sys/{fs,kernel,vm}; do mount --bind -o ro $folder $folder; done
for folder in /run /var/lib /var/log; do mount -t tmpfs none $folder; done
# The kubelet starts only with these settings of the whole machine, so it sees files in their place.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \\
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  file=$(mktemp -p /run); echo \${setting#*=} > $file; mount --bind $file /proc/sys/\${setting%=*}
done
mount --make-rshared /
containerd --config node/containerd.toml &
until [ -S /run/containerd/containerd.sock ]; do kill -0 $!; sleep 0.2; done
ctr --namespace k8s.io images import node/images.tar
rm node/images.tar
kubelet --config node/kubelet.json --kubeconfig kubeconfig --root-dir "$PWD/node/kubelet" --hostname-override node --node-ip $NODE_IP`;

/** Resolves when the node is ready. It has these names for the image of Sluice, and a few empty volumes. */
export async function startKubelet(api: ApiServer, imageNames: readonly string[]): Promise<Available<true>> {
  if (!isRealRoot()) return absent('the kubelet needs Linux and root');
  const plugins = CNI_DIRECTORIES.find((folder) => existsSync(join(folder, 'bridge')));
  if (plugins === undefined || findCommand('containerd') === undefined)
    return absent('install the system packages containerd and containernetworking-plugins');
  const directory = join(api.directory, 'node');
  mkdirSync(join(directory, 'cni'), { recursive: true });
  const images = await exportImages(join(directory, 'images.tar'), imageNames);
  if (images.reason !== undefined) return images;
  const { node, bits, pods } = NETWORKS[api.family];
  const ipam = {
    type: 'host-local',
    ranges: [[{ subnet: pods }]],
    routes: [{ dst: SERVICES[api.family].range, gw: node }],
  };
  const network = { cniVersion: '1.0.0', name: 'pods', plugins: [{ type: 'bridge', bridge: 'pods', ipam }] };
  writeFileSync(join(directory, 'cni', 'pods.conflist'), JSON.stringify(network));
  writeFileSync(join(directory, 'containerd.toml'), containerdConfig(directory, plugins));
  writeFileSync(join(directory, 'kubelet.json'), JSON.stringify(kubeletConfig(directory, node)));
  writeFileSync(join(directory, 'run.sh'), RUN_NODE);
  // Without an address of its own, a bridge changes it as pods come and go.
  await api.shell(`ip link add pods address 02:00:00:00:88:01 type bridge; ip link set pods up
    ip address add ${node}/${bits} dev pods ${api.family === 6 ? 'nodad' : ''}`);
  const variables = `export CGROUP=${api.directory.split('/').at(-1)} NODE_IP=${node}`;
  api.start('node', 'bash', ['-ec', `${variables}\n${ENTER_CGROUPS}`]);
  api.afterStop(() => eventually(() => api.shell(`${variables}\n${REMOVE_CGROUPS}`)));
  const volumes = Array.from({ length: VOLUMES }, (_, index) => volumeAt(directory, `volume-${index}`));
  await api.shell('kubectl create -f -', volumes.join('\n'));
  await api
    .shell('kubectl wait --for=create node/node --timeout=90s; kubectl wait --for=condition=Ready node/node')
    .catch((cause) => {
      throw new Error(readFileSync(join(api.directory, 'node.log'), 'utf8').slice(-5000), { cause });
    });
  return { value: true };
}

function containerdConfig(directory: string, plugins: string): string {
  return `version = 2
root = "${directory}/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${PAUSE_IMAGE}"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "${plugins}", conf_dir = "${directory}/cni" }
`;
}

function kubeletConfig(directory: string, address: string): object {
  return {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    protectKernelDefaults: true,
    featureGates: { KubeletCrashLoopBackOffMax: true },
    crashLoopBackOff: { maxContainerRestartPeriod: '3s' },
    address,
    clusterDNS: [address],
    clusterDomain: 'cluster.local',
    resolvConf: '',
    // Only the sandbox reaches it.
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    failSwapOn: false,
    makeIPTablesUtilChains: false,
    oomScoreAdj: 0,
    evictionHard: { 'memory.available': '1Mi' },
    imageGCHighThresholdPercent: 100,
    volumePluginDir: join(directory, 'plugins'),
  };
}

function volumeAt(directory: string, name: string): string {
  const path = join(directory, name);
  mkdirSync(join(path, 'lost+found'), { recursive: true });
  const onNode = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] };
  const spec = {
    capacity: { storage: '20Gi' },
    accessModes: ['ReadWriteOnce'],
    local: { path },
    nodeAffinity: { required: { nodeSelectorTerms: [onNode] } },
  };
  return JSON.stringify({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec });
}
