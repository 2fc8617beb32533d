/** Finds the settings of a listener, a client or the ZooKeeper connection in a JAAS file, as Kafka's JaasContext does. */
import { SluiceError } from '../../common/base/errors.ts';
import { type JaasEntry, parseJaasSections } from '../../common/security/sasl/jaas.ts';
import { OAUTHBEARER } from '../../common/security/sasl/oauthbearer.ts';
import type { JaasFile } from './jaas-file.ts';

const PACKAGE = 'org.apache.kafka.common.security';
const PLAIN_MODULE = `${PACKAGE}.plain.PlainLoginModule`;
const SCRAM_MODULE = `${PACKAGE}.scram.ScramLoginModule`;
const OAUTH_MODULE = `${PACKAGE}.oauthbearer.OAuthBearerLoginModule`;

/**
 * The entry for a mechanism in the first of the sections that exists. Undefined if there is none. Throws SluiceError
 * INVALID_CONFIG or CONFIG_UNREADABLE.
 */
export function entryInFile(file: JaasFile, sections: readonly string[], mechanism: string): JaasEntry | undefined {
  const entries = firstSection(file, sections);
  const module = mechanism === OAUTHBEARER ? OAUTH_MODULE : mechanism === 'PLAIN' ? PLAIN_MODULE : SCRAM_MODULE;
  const own = entries.filter((entry) => entry.module === module);
  if (mechanism === OAUTHBEARER) return own[0];
  // Java merges the credentials of all modules into one list, and uses the first ones regardless of the mechanism.
  const login = entries.find(
    (entry) => [PLAIN_MODULE, SCRAM_MODULE].includes(entry.module) && entry.options.has('username'),
  );
  if (own.length === 0 && login === undefined) return undefined;
  const credentials = [...(login?.options ?? [])].filter(([name]) => name === 'username' || name === 'password');
  return { module, options: new Map([...own.toReversed().flatMap(({ options }) => [...options]), ...credentials]) };
}

/** The user of the section `Client`, for SASL with ZooKeeper. Undefined without that section. Throws like `entryInFile`. */
export function zooKeeperCredentials(
  file: JaasFile,
): { readonly username: string; readonly password: string } | undefined {
  const { systemProperties } = file;
  if ((systemProperties.get('zookeeper.sasl.client') ?? 'true').toLowerCase() !== 'true') return undefined;
  const section = systemProperties.get('zookeeper.sasl.clientconfig') ?? 'Client';
  const [entry] = firstSection(file, [section]);
  if (entry === undefined) return undefined;
  const [username, password] = [entry.options.get('username'), entry.options.get('password')];
  if (username !== undefined && password !== undefined) return { username, password };
  throw new SluiceError('INVALID_CONFIG', `${file.path}: section ${section} has no username and password`, {
    remedy:
      'Sluice does not support Kerberos. Use DigestLoginModule, or add -Dzookeeper.sasl.client=false to KAFKA_OPTS.',
  });
}

function firstSection(file: JaasFile, names: readonly string[]): JaasEntry[] {
  const sections = parseJaasSections(file.text());
  if (typeof sections === 'string') {
    throw new SluiceError('INVALID_CONFIG', `${file.path}: ${sections}`, { remedy: 'Correct this JAAS file.' });
  }
  const name = names.find((each) => (sections.get(each)?.length ?? 0) > 0);
  if (name === undefined) return [];
  return sections.get(name)!.map(({ module, options }) => ({
    module,
    options: new Map([...options].map(([key, value]) => [key, expanded(value, `${name}, ${key}`, file)])),
  }));
}

/** Java replaces `${name}` with a system property, and fails if there is none. `${{...}}` stays. */
function expanded(value: string, where: string, { path, systemProperties }: JaasFile): string {
  return value.replace(/\$\{\{.*?(?:\}\}|$)|\$\{([^}]*)\}/gs, (all, name: string | undefined) => {
    const found = name === undefined ? all : name === '/' ? '/' : systemProperties.get(name);
    if (found !== undefined) return found;
    throw new SluiceError(
      'INVALID_CONFIG',
      `${path}: section ${where}: has a \${...} that KAFKA_OPTS does not define`,
      {
        remedy:
          'Add -Dname=value to KAFKA_OPTS, or write the value itself. Config providers do not apply to JAAS files.',
      },
    );
  });
}
