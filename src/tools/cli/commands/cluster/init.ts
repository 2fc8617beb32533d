/** `sluice cluster init` */
import { dirname, join, resolve } from 'node:path';
import { formatEndpoint } from '../../../../common/base/endpoint.ts';
import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import { MIN_ITERATIONS, saltPasswordSync } from '../../../../common/security/sasl/scram-keys.ts';
import { createAuthority, createCertificate } from '../../../../common/security/tls/certificate-authority.ts';
import { disk } from '../../../../server/system/files/disk.ts';
import { makeNewDirectory, makeSharedDirectory, writeNewFile } from '../../../../server/system/files/new-file.ts';
import type { JsonOptions } from '../../connection/connection-options.ts';
import { type Profile, readProfiles, writeProfiles } from '../../connection/profiles.ts';
import { invalidArgument, wholeNumber } from '../../input/arguments.ts';
import { printJson, printLine } from '../../output/output.ts';
import { AUTHORITY, BROKER, FOR_ALL, FOR_OWNER, validityOf } from '../certificates/create.ts';
import { checkProfileName } from '../profile/create.ts';
import { ADMIN, checkPorts, type NewNode, nodeProperties, planNodes, propertyValue } from './init-nodes.ts';

interface InitOptions extends JsonOptions {
  readonly host: readonly string[];
  readonly dir: string;
  readonly name: string;
  readonly port: string;
  readonly httpPort: string;
  readonly dataDir?: string;
  readonly days: string;
}

interface NewFile {
  /** Relative to the directory of the cluster. */
  readonly path: string;
  readonly content: string;
  readonly mode: number;
}

const MECHANISM = 'SCRAM-SHA-256';
const SECRET_BYTES = 24;
const FOLDER_MODE = 0o700;
/** The CA outlives the node certificates so that it can sign their replacements. */
const AUTHORITY_DAYS = '7300';

/** Writes all files, or none if anything fails. */
export async function initCluster(options: InitOptions): Promise<void> {
  const { name, dataDir } = options;
  const port = wholeNumber('--port', options.port, 1);
  const nodes = planNodes(options.host, { port, httpPort: wholeNumber('--http-port', options.httpPort, 1) });
  checkPorts(nodes);
  if (options.dir === '') throw invalidArgument('--dir', '', 'specify a directory');
  if (dataDir !== undefined && !/^[^,\s](?:[^,]*[^,\s])?$/.test(dataDir))
    throw invalidArgument('--data-dir', dataDir, 'specify one directory, without a comma');
  checkProfileName(name);
  const directory = resolve(options.dir);
  const { files, profile } = createFiles(nodes, options);
  const created: string[] = [];
  try {
    rejectUsedDirectory(directory);
    const { current, profiles } = readProfiles();
    if (Object.hasOwn(profiles, name)) {
      const remedy = `Choose another --name, or delete it: sluice profile delete ${name}`;
      throw new SluiceError('INVALID_ARGUMENT', `the profile ${name} already exists`, { remedy });
    }
    writeFiles(directory, files, created);
    writeProfiles({ current, profiles: { ...profiles, [name]: profile } });
  } catch (error) {
    for (const folder of created) await disk.removeTree(folder);
    if (error instanceof SluiceError) throw error;
    const remedy = 'Choose a --dir that is writable.';
    throw new SluiceError('OUTPUT_FAILED', `cannot write to ${directory}: ${messageOf(error)}`, {
      cause: error,
      remedy,
    });
  }
  const described = nodes.map((node) => describe(node, directory));
  const paths = files.map(({ path }) => join(directory, path));
  if (options.json) printJson({ directory, profile: name, brokers: profile.brokers, nodes: described, files: paths });
  else printNextSteps(described, { directory, name });
}

function createFiles(nodes: readonly NewNode[], options: InitOptions): { files: NewFile[]; profile: Profile } {
  const validity = validityOf(options);
  const id = systemRandom.bytes(6).toString('hex');
  const authority = createAuthority(
    { name: `Sluice cluster ${id}`, validity: validityOf({ days: AUTHORITY_DAYS }) },
    systemRandom,
  );
  const password = newSecret();
  const shared = {
    nodeUser: `node-${id}`,
    initialUsers: initialUser(password),
    metricsToken: newSecret(),
    dataDirectory: options.dataDir,
  };
  const secret = (path: string, content: string): NewFile => ({ path, content, mode: FOR_OWNER });
  const trusted = (folder: string): NewFile => {
    return { path: join(folder, AUTHORITY.certificate), content: authority.certificate, mode: FOR_ALL };
  };
  const ofNodes = nodes.flatMap((node) => {
    const { certificate, key } = createCertificate(
      { name: BROKER, hosts: [node.host], validity },
      authority,
      systemRandom,
    );
    return [
      secret(join(folderOf(node), 'server.properties'), nodeProperties(node, nodes, shared)),
      secret(join(folderOf(node), `${BROKER}.pem`), certificate + key),
      trusted(folderOf(node)),
    ];
  });
  const brokers = nodes.map(brokerAddress).join(',');
  // Embed the CA certificate so that the settings work from any directory, even after the files are moved.
  const settings = {
    'security.protocol': 'SASL_SSL',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.certificates': authority.certificate,
    'sasl.mechanism': MECHANISM,
  };
  const login = `org.apache.kafka.common.security.scram.ScramLoginModule required username="${ADMIN}" password="${password}";`;
  const lines = Object.entries({ 'bootstrap.servers': brokers, ...settings, 'sasl.jaas.config': login }).map(
    ([name, value]) => `${name}=${propertyValue(value)}\n`,
  );
  const files = [
    ...ofNodes,
    secret(join(ADMIN, 'client.properties'), lines.join('')),
    secret(join(ADMIN, 'password'), `${password}\n`),
    trusted(ADMIN),
    secret(join('authority', AUTHORITY.key), authority.key),
    trusted('authority'),
  ];
  return { files, profile: { brokers, security: { ...settings, 'sasl.username': ADMIN, 'sasl.password': password } } };
}

function newSecret(): string {
  return systemRandom.bytes(SECRET_BYTES).toString('base64url');
}

/** Node configs contain only the salted password. */
function initialUser(password: string): string {
  const salt = systemRandom.bytes(SECRET_BYTES);
  const salted = saltPasswordSync(MECHANISM, { password, salt, iterations: MIN_ITERATIONS }).toString('base64');
  return `${MECHANISM}=[name=${ADMIN},iterations=${MIN_ITERATIONS},salt="${salt.toString('base64')}",saltedpassword="${salted}"]`;
}

function rejectUsedDirectory(directory: string): void {
  if (!disk.exists(directory) || disk.list(directory).length === 0) return;
  throw new SluiceError('INVALID_ARGUMENT', `${directory} is not empty`, {
    remedy: 'Choose another --dir. The files of an existing cluster cannot be regenerated.',
  });
}

/** Appends each directory that it creates to `created`. */
function writeFiles(directory: string, files: readonly NewFile[], created: string[]): void {
  makeSharedDirectory(directory);
  for (const { path, content, mode } of files) {
    const folder = join(directory, dirname(path));
    if (!created.includes(folder)) {
      makeNewDirectory(folder, FOLDER_MODE);
      created.push(folder);
    }
    writeNewFile(join(directory, path), content, mode);
  }
}

function folderOf({ id }: NewNode): string {
  return `node-${id}`;
}

function brokerAddress({ host, ports }: NewNode): string {
  return formatEndpoint({ host, port: ports.CLIENT });
}

function describe(node: NewNode, directory: string) {
  const { id, host, ports, isController } = node;
  return {
    id,
    host,
    directory: join(directory, folderOf(node)),
    controller: isController,
    broker: brokerAddress(node),
    console: `https://${formatEndpoint({ host, port: ports.http })}`,
  };
}

function printNextSteps(
  nodes: readonly ReturnType<typeof describe>[],
  { directory, name }: { readonly directory: string; readonly name: string },
): void {
  printLine(`Created the files for a secure cluster, and the profile ${name}.

1. Copy the directory of each node to its machine:
${nodes.map((node) => `     ${node.directory} -> ${node.broker}`).join('\n')}
2. Start each node in its directory. All controllers must be running for the first startup.
     sluice start --config server.properties
3. Use the cluster as ${ADMIN}. Other users have no permissions without an ACL.
     sluice profile use ${name}
     sluice doctor
     sluice users create NAME
     sluice acls create --user NAME --produce-to TOPIC --consume-from TOPIC --in-group GROUP

The console is at ${nodes[0]!.console}. The password of ${ADMIN} is in ${join(directory, ADMIN, 'password')}.
Clients and browsers must trust ${join(directory, ADMIN, AUTHORITY.certificate)}.
Keep ${join(directory, 'authority')} secret and off the nodes: its key can issue node certificates.`);
}
