/**
 * Runs one step of .github/workflows/release.yml. Build steps write to dist/release/ and smoke-test their output. Publish
 * steps upload those files to the destination that you name, and have no default.
 *
 * usage: npm run release:step -- packages TAG SCOPE | wheel | image
 *        npm run release:step -- site [BASE_PATH]                (names in NPM_SCOPE and IMAGE_NAME)
 *        npm run release:step -- check-access REGISTRY_URL UPLOAD_URL HOST/NAME
 *        npm run release:step -- publish-packages REGISTRY_URL   (trusted publishing, or a token in NPM_TOKEN)
 *        npm run release:step -- publish-wheels UPLOAD_URL       (trusted publishing, or a token in PYPI_TOKEN)
 *        npm run release:step -- publish-image HOST/NAME         (credentials in IMAGE_USER and IMAGE_TOKEN)
 */
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { codePath, projectRoot } from '../../test/harness/system/paths.ts';
import { packageNames } from '../build/packages.ts';
import { runAsProgram } from '../run-as-program.ts';
import { lookUpTarball, publishEach, publishTarball } from './publish.ts';
import { release } from './release.ts';
import { npmInTerminal, run, runInTerminal } from './run-npm.ts';
import { smokeTest, smokeTestBroker, smokeTestOtherNodes, smokeTestRecords } from './smoke-test.ts';
import { checkNpmPublisher, mintPypiToken } from './trusted-publishing.ts';

/** `scratch` is an empty directory that is removed after the step. */
type Step = (scratch: string, ...parameters: (string | undefined)[]) => Promise<void> | void;

const OUTPUT = process.env['SLUICE_RELEASE_DIRECTORY'] ?? join(projectRoot, 'dist', 'release');
const TWINE = 'twine==7.0.0';
const { version } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));

const STEPS: Readonly<Record<string, Step>> = {
  async packages(_scratch, tag, scope) {
    if (tag !== `v${version}`) throw new Error(`the tag is ${tag}, but package.json has the version ${version}`);
    const names = packageNames(required('the npm scope', scope));
    const tryPackage = async (project: string): Promise<void> => {
      await smokeTest(project, version, names);
      const tested = await smokeTestOtherNodes(project, version, names);
      recordNode('npm packages', `built with Node ${process.version}, and tested on ${tested.join(', ')}`);
    };
    await release({ root: projectRoot, scope, directory: emptyOutput('packages'), tryPackage, log: console.log });
  },

  async wheel(scratch) {
    runInTerminal(projectRoot, process.execPath, [
      codePath('scripts/release/build-archive.ts'),
      '--wheel',
      '--out',
      emptyOutput('wheels'),
    ]);
    const wheels = built('wheels');
    const bin = installPython(scratch, [TWINE, ...wheels]);
    runInTerminal(scratch, join(bin, 'twine'), ['check', '--strict', ...wheels]);
    const readme = readFileSync(join(projectRoot, 'python', 'README.md'), 'utf8');
    writeFileSync(join(scratch, 'test_readme.py'), /```python\n(.*?)```/s.exec(readme)![1]!);
    runInTerminal(scratch, join(bin, 'pytest'), ['test_readme.py']);
    await smokeTestBroker([join(bin, 'sluice')], scratch);
    for (const wheel of wheels) recordNode(basename(wheel), `contains Node ${process.version}`);
  },

  async image() {
    const image = `localhost/sluice:${version}-${process.arch}`;
    // The OCI format has no HEALTHCHECK. Without --pull, Podman would use a base image with an older Node if it has one.
    podman('build', '--pull=always', '--format', 'docker', '--file', 'deploy/Dockerfile', '--tag', image, '.');
    podman(
      'run',
      '--rm',
      '--network',
      'none',
      image,
      'sluice',
      'test-cluster',
      '--topic',
      'orders',
      '--',
      'sluice',
      'topics',
      'describe',
      'orders',
    );
    const container = await run(projectRoot, 'podman', ['run', '--detach', '--network', 'none', image]);
    try {
      podman('exec', container, 'sluice', 'wait', '--container');
      await smokeTestRecords(['podman', 'exec', '--interactive', container, 'sluice']);
      recordNode(image, `contains Node ${await run(projectRoot, 'podman', ['exec', container, 'node', '--version'])}`);
    } finally {
      podman('rm', '--force', '--volumes', container);
    }
    podman('save', '--output', join(emptyOutput('images'), `sluice-${process.arch}.tar`), image);
  },

  site(_scratch, basePath = '') {
    process.env['SLUICE_SITE_SCOPE'] = required('NPM_SCOPE', process.env['NPM_SCOPE']);
    required('IMAGE_NAME', process.env['IMAGE_NAME']);
    process.env['SLUICE_SITE_BASE'] = `${basePath.replace(/\/$/, '')}/`;
    npmInTerminal(projectRoot, 'run', 'docs:build');
    cpSync(join(projectRoot, 'site', 'dist', 'html'), emptyOutput('site'), { recursive: true });
  },

  async 'check-access'(scratch, registry, uploadUrl, image) {
    const { host, authFile } = writeImageCredentials(scratch, image);
    await pypiToken(required('the upload URL', uploadUrl));
    // Without a user name, Podman verifies the stored credentials.
    await run(scratch, 'podman', ['login', '--authfile', authFile, host]);
    // This comes last, because its remedy for a first release is to publish the packages manually.
    await prepareNpm(scratch, registry);
  },

  async 'publish-packages'(scratch, registry) {
    await prepareNpm(scratch, registry);
    await publishEach(built('packages'), (tarball) => publishTarball(scratch, tarball));
  },

  async 'publish-wheels'(scratch, uploadUrl) {
    const url = required('the upload URL', uploadUrl);
    const wheels = built('wheels');
    const twine = join(installPython(scratch, [TWINE]), 'twine');
    const upload = ['upload', '--non-interactive', '--repository-url', url, '--username', '__token__'];
    const variables = { TWINE_PASSWORD: await pypiToken(url) };
    // PyPI accepts a file again if it is identical. --skip-existing would also hide one that differs.
    await publishEach(wheels, (wheel) => runInTerminal(scratch, twine, [...upload, wheel], variables));
  },

  async 'publish-image'(scratch, name) {
    const { authFile } = writeImageCredentials(scratch, name);
    const archives = built('images');
    const list = `localhost/sluice-release:${version}`;
    await run(projectRoot, 'podman', ['manifest', 'create', list]);
    try {
      for (const archive of archives) podman('manifest', 'add', list, `docker-archive:${archive}`);
      for (const tag of [version, 'latest'])
        podman(
          'manifest',
          'push',
          '--all',
          '--format',
          'v2s2',
          '--authfile',
          authFile,
          list,
          `docker://${name}:${tag}`,
        );
    } finally {
      podman('manifest', 'rm', list);
    }
  },
};

/** Prints the Node version of an artifact, and adds it to `node-versions.txt` and to the summary of the workflow run. */
function recordNode(artifact: string, text: string): void {
  const line = `- ${artifact}: ${text}`;
  console.log(line);
  for (const path of [join(OUTPUT, 'node-versions.txt'), process.env['GITHUB_STEP_SUMMARY']])
    if (path) appendFileSync(path, `${line}\n`);
}

/** Points npm at the registry, and checks every package before the first one is published. */
async function prepareNpm(scratch: string, registry: string | undefined): Promise<void> {
  const url = new URL(required('the registry URL', registry).replace(/\/?$/, '/'));
  const hasToken = Boolean(process.env['NPM_TOKEN']);
  // The user's .npmrc could redirect a scope to another registry. npm expands the variable itself.
  const config = join(scratch, 'npmrc');
  writeFileSync(config, hasToken ? `//${url.host}${url.pathname}:_authToken=\${NPM_TOKEN}\n` : '');
  for (const name of Object.keys(process.env))
    if (/^npm_config_.*(registry|userconfig)$/i.test(name)) delete process.env[name];
  Object.assign(process.env, { npm_config_userconfig: config, npm_config_registry: url.href });
  for (const tarball of built('packages')) {
    const { name, isPublished } = await lookUpTarball(scratch, tarball);
    if (!isPublished && !hasToken) await checkNpmPublisher(url, name);
  }
}

async function pypiToken(uploadUrl: string): Promise<string> {
  return process.env['PYPI_TOKEN'] || mintPypiToken(uploadUrl);
}

function writeImageCredentials(scratch: string, image = ''): { host: string; authFile: string } {
  const host = /^([^/]*[.:][^/]*)\/./.exec(image)?.[1];
  if (host === undefined) throw new Error('name the image with its registry, as in registry.example.com/acme/sluice');
  const credentials = ['IMAGE_USER', 'IMAGE_TOKEN'].map((variable) => required(variable, process.env[variable]));
  const authFile = join(scratch, 'auth.json');
  writeFileSync(authFile, JSON.stringify({ auths: { [host]: { auth: btoa(credentials.join(':')) } } }));
  return { host, authFile };
}

/** An unset variable of a workflow arrives as an empty string. */
function required(what: string, value: string | undefined): string {
  if (!value) throw new Error(`${what} is missing`);
  return value;
}

function emptyOutput(kind: string): string {
  const directory = join(OUTPUT, kind);
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  return directory;
}

function built(kind: string): string[] {
  const directory = join(OUTPUT, kind);
  const names = existsSync(directory) ? readdirSync(directory).sort() : [];
  if (names.length === 0) throw new Error(`${directory} has no files: run the build step first`);
  return names.map((name) => join(directory, name));
}

/** Returns the `bin` directory of a new virtual environment. */
function installPython(directory: string, requirements: readonly string[]): string {
  runInTerminal(directory, 'python3', ['-m', 'venv', 'venv']);
  const bin = join(directory, 'venv', 'bin');
  runInTerminal(directory, join(bin, 'pip'), ['install', '--quiet', ...requirements]);
  return bin;
}

function podman(...parameters: readonly string[]): void {
  runInTerminal(projectRoot, 'podman', parameters);
}

async function main(): Promise<void> {
  const [name = '', ...parameters] = process.argv.slice(2);
  if (!Object.hasOwn(STEPS, name)) throw new Error(`name one of these steps: ${Object.keys(STEPS).join(', ')}`);
  const scratch = makeTemporaryDirectory('sluice-release');
  try {
    await STEPS[name]!(scratch, ...parameters);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

await runAsProgram(import.meta, main);
