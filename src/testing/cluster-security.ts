/** What the options `users` and `tls` mean for the brokers of a test cluster, and for its clients. */

import { join } from 'node:path';
import type { Acl } from '../client/admin/acls.ts';
import type { Admin } from '../client/public/admin/admin.ts';
import { SluiceError } from '../common/base/errors.ts';
import { isLoopback } from '../common/base/ip-address.ts';
import { systemRandom } from '../common/base/random.ts';
import { newUuid } from '../common/base/uuid.ts';
import {
  type CertificatePair,
  createAuthority,
  createCertificate,
} from '../common/security/tls/certificate-authority.ts';
import { unsyncedDisk } from '../server/system/files/unsynced-disk.ts';
import type { CommonOptions } from './cluster-options.ts';

/** The user that the brokers and the cluster's own methods authenticate as. */
export const OWN_USER = 'sluice-test-cluster';

/** How each kind of client connects to a cluster. */
export interface ClientSettings {
  /** For `new Client()`. */
  readonly sluice: {
    brokers: string;
    /** `false` if the cluster has users but no TLS, and its `host` is not a loopback address. */
    tls?: { ca: string } | false;
    sasl?: { mechanism: 'PLAIN'; username: string; password: string };
  };
  /** Options for KafkaJS's `new Kafka()`. */
  readonly kafkajs: {
    brokers: string[];
    retry: { initialRetryTime: number; maxRetryTime: number; retries: number };
    ssl?: { ca: string[] };
    sasl?: { mechanism: 'plain'; username: string; password: string };
  };
  /** For librdkafka, kcat and Confluent's clients. */
  readonly librdkafka: Record<string, string>;
  /** Properties for the Java client and Kafka's command-line tools. */
  readonly java: Record<string, string>;
}

type Properties = Record<string, string>;

const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule';
const SCRAM_MECHANISMS = ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const;
/** Names are part of a JAAS entry and of the list `super.users`. */
const USER_NAME = /^[A-Za-z0-9_][A-Za-z0-9_.-]*$/;
/** With its defaults, KafkaJS tries a dead broker for ten seconds, and a dead coordinator several times as long. */
const KAFKAJS_RETRY = { initialRetryTime: 20, maxRetryTime: 200, retries: 10 };
const DAY_MS = 86_400_000;
const [VALID_FROM_MS, VALID_UNTIL_MS] = [Date.UTC(2000, 0), Date.UTC(2049, 0) - DAY_MS];

export class ClusterSecurity {
  /** The security protocol of the client listener. */
  readonly protocol: 'PLAINTEXT' | 'SSL' | 'SASL_PLAINTEXT' | 'SASL_SSL';
  /** The security protocol of the inter-node listeners, which are on loopback. */
  readonly nodeProtocol: 'PLAINTEXT' | 'SASL_PLAINTEXT';
  readonly #users: CommonOptions['users'];
  readonly #isLocal: boolean;
  readonly #passwords = new Map([[OWN_USER, newUuid(systemRandom)]]);
  readonly #tls: { readonly authority: string; readonly path: string; readonly broker: CertificatePair } | undefined;

  /** Writes the CA certificate to `directory`. Throws INVALID_OPTION. */
  constructor({ users, tls = false, host = 'localhost' }: CommonOptions, directory: () => string) {
    for (const [name, user] of Object.entries(users ?? {})) {
      const password = typeof user === 'string' ? user : user.password;
      if (!USER_NAME.test(name) || name === OWN_USER || password === '') {
        throw new SluiceError('INVALID_OPTION', `users[${JSON.stringify(name)}] is not a valid user`, {
          remedy: 'Use a name made of letters, digits, dots, dashes and underscores, and a non-empty password.',
        });
      }
      this.#passwords.set(name, password);
    }
    this.#users = users;
    this.#isLocal = isLoopback(host);
    this.nodeProtocol = users === undefined ? 'PLAINTEXT' : 'SASL_PLAINTEXT';
    this.protocol = !tls ? this.nodeProtocol : users === undefined ? 'SSL' : 'SASL_SSL';
    if (!tls) return;
    // Tests move the time in both directions.
    const validity = { fromMs: VALID_FROM_MS, untilMs: VALID_UNTIL_MS };
    const authority = createAuthority({ name: 'Sluice test cluster', validity }, systemRandom);
    const hosts = [...new Set([host, 'localhost', '127.0.0.1', '::1'])];
    const broker = createCertificate({ name: 'broker', hosts, validity }, authority, systemRandom);
    this.#tls = { authority: authority.certificate, path: join(directory(), 'ca.pem'), broker };
    unsyncedDisk.replaceFile(this.#tls.path, Buffer.from(authority.certificate));
  }

  /** Options of every node. */
  nodeConfig(): Properties {
    const config: Properties = {};
    if (this.#tls !== undefined) {
      config['ssl.keystore.type'] = 'PEM';
      config['ssl.keystore.key'] = this.#tls.broker.key;
      config['ssl.keystore.certificate.chain'] = this.#tls.broker.certificate;
      config['ssl.truststore.type'] = 'PEM';
      config['ssl.truststore.certificates'] = this.#tls.authority;
    }
    if (this.#users === undefined) return config;
    const unlimited = Object.entries(this.#users).flatMap(([name, user]) => (typeof user === 'string' ? [name] : []));
    const accepted = [...this.#passwords].map(([name, password]) => [`user_${name}`, password] as const);
    return {
      ...config,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': [OWN_USER, ...unlimited].map((name) => `User:${name}`).join(';'),
      'sasl.enabled.mechanisms': ['PLAIN', ...SCRAM_MECHANISMS].join(','),
      'sasl.mechanism.inter.broker.protocol': 'PLAIN',
      'sasl.mechanism.controller.protocol': 'PLAIN',
      'sasl.jaas.config': jaasEntry([...Object.entries(this.#login(OWN_USER)!), ...accepted]),
    };
  }

  /** Creates the users' ACLs and SCRAM credentials. */
  async createUsers(admin: Admin): Promise<void> {
    const users = Object.entries(this.#users ?? {});
    const acls = users.flatMap(([name, user]) =>
      (typeof user === 'string' ? [] : user.acls).map((acl): Acl => {
        return { patternType: 'literal', permission: 'allow', host: '*', ...acl, principal: `User:${name}` };
      }),
    );
    // A request may change each user only once.
    const credentials = SCRAM_MECHANISMS.map((mechanism) =>
      users.map(([name]) => ({ name, mechanism, password: this.#passwords.get(name)! })),
    );
    const outcomes = await Promise.all([
      acls.length === 0 ? [] : admin.createAcls(acls),
      ...credentials.map((list) => (list.length === 0 ? [] : admin.createUsers(list))),
    ]);
    for (const outcome of outcomes.flat()) if (!outcome.ok) throw outcome.error;
  }

  /** Default: the first user. Throws INVALID_ARGUMENT. */
  clientSettings(addresses: readonly string[], user = Object.keys(this.#users ?? {})[0]): ClientSettings {
    const login = this.#login(user);
    const tls = this.#tls;
    const common = { 'bootstrap.servers': addresses.join(','), 'security.protocol': this.protocol };
    return {
      sluice: {
        brokers: addresses.join(','),
        ...(tls ? { tls: { ca: tls.authority } } : login && !this.#isLocal && { tls: false }),
        ...(login && { sasl: { mechanism: 'PLAIN', ...login } }),
      },
      kafkajs: {
        brokers: [...addresses],
        retry: { ...KAFKAJS_RETRY },
        ...(tls && { ssl: { ca: [tls.authority] } }),
        ...(login && { sasl: { mechanism: 'plain', ...login } }),
      },
      librdkafka: {
        ...common,
        ...(tls && { 'ssl.ca.location': tls.path }),
        ...(login && { 'sasl.mechanism': 'PLAIN', 'sasl.username': login.username, 'sasl.password': login.password }),
      },
      java: {
        ...common,
        ...(tls && { 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': tls.path }),
        ...(login && { 'sasl.mechanism': 'PLAIN', 'sasl.jaas.config': jaasEntry(Object.entries(login)) }),
      },
    };
  }

  #login(username: string | undefined): { readonly username: string; readonly password: string } | undefined {
    if (username === undefined || (username === OWN_USER && this.#users === undefined)) return undefined;
    const password = this.#passwords.get(username);
    if (password !== undefined) return { username, password };
    const names = Object.keys(this.#users ?? {});
    throw new SluiceError('INVALID_ARGUMENT', `the cluster has no user ${JSON.stringify(username)}`, {
      remedy: names.length === 0 ? 'Start the cluster with the users option.' : `Use one of ${names.join(', ')}.`,
    });
  }
}

function jaasEntry(options: readonly (readonly [string, string])[]): string {
  const quoted = (value: string): string => `"${value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`;
  return `${PLAIN_MODULE} required ${options.map(([name, value]) => `${name}=${quoted(value)}`).join(' ')};`;
}
