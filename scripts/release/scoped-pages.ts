/**
 * Adapts the manual to a release, for the packages and the site. In the repository, it installs from a clone and imports `sluice`,
 * which on npm is somebody else's package.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { SLUICE_VERSION } from '../../src/common/base/version.ts';
import { type PackageNames, standInVersion } from '../build/packages.ts';

export interface Publication {
  readonly names: PackageNames;
  /** The name of the container image. Without it, the release has only npm packages: no image and no wheels. */
  readonly image?: string | undefined;
}

type Passage = readonly [page: string, pattern: RegExp, replacement: string];

const INSTALL = 'docs/guides/getting-started.md';

/** `sluice` alone is the command, except in an installed path, in an import, after "package", and in a link to the entry point. */
const PACKAGE_NAMES = [
  /(?<=\$\(npm root -g\)\/|node_modules\/)sluice(?=\/)/g,
  /(?<=(?:from |import\(|require\()['"])sluice(?:-client)?(?=['"])/g,
  /(?<=['"`])sluice(?:-client)?(?=\/(?:kafkajs|producer|testing)\b)/g,
  /(?<=`)sluice-(?:client|kafkajs)(?=`)/g,
  /(?<=package `)sluice(?=`)|(?<=\[`)sluice(?=`\]\((?:\.\.\/)+src\/index\.ts)/g,
];

/** `path` is relative to the repository. Throws if a page no longer has a passage that must be replaced. */
export function scopePage(path: string, text: string, { names, image }: Publication): string {
  let result = text;
  for (const [page, pattern, replacement] of [...npmPassages(names), ...(image ? imageAndWheelPassages(image) : [])]) {
    if (page !== path) continue;
    if (result.search(pattern) < 0) throw new Error(`${path} does not match ${pattern}: update scoped-pages.ts`);
    result = result.replace(pattern, replacement);
  }
  return scopeNames(result, names);
}

export function scopeNames(text: string, names: PackageNames): string {
  const scope = names.full.slice(0, names.full.indexOf('/'));
  return PACKAGE_NAMES.reduce((result, pattern) => result.replace(pattern, `${scope}/$&`), text)
    .replace(/file:(?:\.\/)?sluice-kafkajs-([\d.]+)\.tgz/g, `npm:${names.kafkajs}@^$1`)
    .replace(/npm:sluice-kafkajs@([\d.]+)\.\d+/g, `npm:${names.kafkajs}@$1.x`)
    .replace('"sluice": "file:../.."', `"${names.full}": "latest"`);
}

/** `folder` has the files of the package `own`. */
export function scopePages(folder: string, own: keyof PackageNames, publication: Publication): void {
  const { names } = publication;
  for (const path of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    if (!path.endsWith('.md')) continue;
    const source = readFileSync(join(folder, path), 'utf8');
    const text = own === 'full' ? scopePage(path.replaceAll(sep, '/'), source, publication) : scopeNames(source, names);
    writeFileSync(join(folder, path), path === 'README.md' ? withInstallation(text, own, names[own]) : text);
  }
}

function npmPassages({ full, client, kafkajs }: PackageNames): Passage[] {
  return [
    [
      'README.md',
      /\*\*Sluice is not published yet\.\*\*.*?\n\n/s,
      `**Always install \`${full}\` with its scope.** On npm, the unscoped name is someone else's package.\n\n`,
    ],
    [
      INSTALL,
      /It is not published yet,.*?repository\./s,
      `Always install \`${full}\` with its scope, because the unscoped name belongs to another project.`,
    ],
    [INSTALL, /Run in a clone of this repository \|/, 'Run |'],
    [INSTALL, /`npm install && npm run packages && .*`/, `\`npm install -g ${full}\``],
    [INSTALL, /Run `npm install && npm run packages`.* there/, `\`npm install ${full}\``],
    [INSTALL, /Build the packages as above.*`/, `\`npm install ${client}\``],
    [INSTALL, /(?<=\| )`(?:npm install && npm run archive|docker build)/g, 'In a clone: $&'],
    ['docs/guides/clients.md', /Sluice is not published yet\..*?\.tgz\n```/s, shell(`npm install ${full}`)],
    [
      'docs/guides/clients.md',
      /Running \[`npm run packages`\].*?\.tgz`\./s,
      `Sluice has three npm packages. Install one by name, for example with \`npm install ${client}\`.`,
    ],
    [
      'docs/guides/kafkajs.md',
      /\*\*1\. Build the package\..*?(?=\*\*3\.)/s,
      `**1. Check that your registry serves the package.** Run \`npm view ${kafkajs} version\`.\n\n` +
        '**2. Find the dependencies that use KafkaJS.** Run `npm ls kafkajs`. They will all use the replacement.\n\n',
    ],
    ['docs/guides/kafkajs.md', /\*\*1\. Overwrite the tarball.*?(?=\*\*3\.)/s, kafkajsUpgradeSteps(kafkajs)],
    [
      'docs/guides/deployment.md',
      /Build the package once.*?\n```\n/s,
      `Install the package on each machine:\n\n${shell(`npm install -g ${full}`)}\n`,
    ],
    ['docs/guides/deployment.md', /assume that your copy of this repository .*:/, 'start a broker for your tests:'],
    ['docs/guides/deployment.md', /.*actions\/checkout.*\n.*OWNER\/sluice.*\n/, ''],
    ['docs/guides/deployment.md', /cd \.sluice && .*/, `npm install -g ${full}`],
    ['docs/runbooks/troubleshooting.md', /\.\/dist\/packages\/sluice-.*\.tgz/, full],
    ['docs/runbooks/upgrading.md', /`npm install -g \.\/\*\.tgz`.*/, `\`npm install -g ${full}@VERSION\`.`],
  ];
}

/** Raising the range works with every package manager, whereas `pnpm update` keeps the version of an overridden alias. */
function kafkajsUpgradeSteps(name: string): string {
  const version = standInVersion(SLUICE_VERSION);
  return `**1. Raise the version range.** The package's patch number encodes the Sluice version: Sluice ${SLUICE_VERSION} is ${version}.
Run \`npm view ${name} version\` to find the latest one.

\`\`\`json
{
  "dependencies": { "kafkajs": "npm:${name}@^${version}" }
}
\`\`\`

Use the new value everywhere that the old one appears, including \`pnpm-workspace.yaml\` and Yarn's \`resolutions\`.
Without the override, a dependency that pins exactly \`2.2.4\` gets KafkaJS itself.

**2. Update the lockfile.** Run \`npm install\`, \`pnpm install\` or \`yarn install\`.

`;
}

function imageAndWheelPassages(image: string): Passage[] {
  return [
    [INSTALL, /In a clone: `docker build.*`/, `\`docker pull ${image}\``],
    ['docs/guides/pytest-and-junit.md', /can be packaged as a Python wheel/, 'is available as a Python wheel'],
    ['docs/guides/pytest-and-junit.md', /npm run archive -- --wheel.*\npip install .*/, 'pip install pytest-sluice'],
    [
      'docs/guides/containers.md',
      /The\simage has not been published.*?docker build[^\n]*/s,
      `Pull the image, give it the short name that this page uses, and run it:\n\n\`\`\`sh\ndocker pull ${image}\ndocker tag ${image} sluice`,
    ],
    ['docs/guides/kubernetes.md', /Build \[the container image\].*Then run/, 'Run'],
    ['docs/guides/kubernetes.md', /push the new image and /, ''],
    ['docs/guides/kubernetes.md', /registry\.example\.com\/sluice/g, image],
  ];
}

function withInstallation(readme: string, own: keyof PackageNames, name: string): string {
  if (own === 'kafkajs') return readme;
  const commands = [`npm install ${name}`, ...(own === 'full' ? [`npm install -g ${name}    # only the command`] : [])];
  return readme.replace('\n\n', `\n\n${shell(commands.join('\n'))}\n\n`);
}

function shell(commands: string): string {
  return `\`\`\`sh\n${commands}\n\`\`\``;
}
