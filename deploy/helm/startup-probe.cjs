// The startup probe. When this pod becomes ready, a rollout stops the pod before it, even if an earlier one is down.
// So the probe waits for those. It is part of the chart, because it must work with every version of the image.
const TIMEOUT_MS = 4000;
const ownId = Number(process.env.POD_NAME.split('-').at(-1));

function passes(id, check) {
  const url = new URL(`/health/${check}`, process.argv[1].replace('{id}', id));
  // As the kubelet, it does not check certificates. It sends no secret.
  const options = { rejectUnauthorized: false, agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) };
  return new Promise((resolve) => {
    require(url.protocol === 'https:' ? 'node:https' : 'node:http')
      .get(url, options, (response) => resolve(response.resume().statusCode === 200))
      .on('error', () => resolve(false));
  });
}

async function findProblem() {
  if (!(await passes(ownId, 'caught-up'))) return 'This broker has not caught up yet.';
  // To stop a pod that is down does no harm. And the first pod that runs always becomes ready, so clients find the cluster.
  if (ownId < 2 || !(await passes(ownId - 1, 'live'))) return undefined;
  const earlier = await Promise.all(Array.from({ length: ownId - 1 }, (_, id) => passes(id, 'caught-up')));
  if (!earlier.includes(false)) return undefined;
  return `This broker serves clients, but holds back rollouts until broker ${earlier.indexOf(false)} is ready.`;
}

void findProblem().then((problem) => {
  if (problem !== undefined) console.log(problem);
  process.exit(problem === undefined ? 0 : 1);
});
