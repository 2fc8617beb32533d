/** Argument validation for the mirror methods. */
import { SCRAM_MECHANISMS } from '../../../common/security/sasl/scram-keys.ts';
import type {
  MirrorChange,
  MirrorLogin,
  MirrorPromotionOptions,
  MirrorSwitchOptions,
  MirrorVerifyOptions,
  NewMirror,
} from '../../admin/mirror-types.ts';
import type { CallSettings } from '../../admin/with-controller.ts';
import {
  abortSignal,
  type Check,
  fields,
  flag,
  mapOf,
  must,
  oneOf,
  text,
  wholeNumber,
  wrapping,
} from '../../base/arguments.ts';
import { names, settings } from './admin-arguments.ts';

type Sasl = NonNullable<MirrorLogin['sasl']>;

const region = must(
  'a region such as eu-west-1',
  (value) => typeof value === 'string' && /^[a-z0-9-]{1,40}$/.test(value),
);
const mechanism = oneOf('PLAIN', ...SCRAM_MECHANISMS, 'OAUTHBEARER', 'AWS_MSK_IAM');
const withPassword = fields<Extract<Sasl, { username: string }>>({ mechanism, username: text, password: text }, {});
const withEndpoint = fields<Extract<Sasl, { mechanism: 'OAUTHBEARER' }>>(
  { mechanism, tokenEndpoint: text, clientId: text, clientSecret: text },
  { scope: text, extensions: mapOf(text) },
);
const withIam = fields<Extract<Sasl, { mechanism: 'AWS_MSK_IAM' }>>(
  { mechanism, region },
  { accessKeyId: text, secretAccessKey: text, sessionToken: text },
);
const sasl: Check = (value, name) => {
  const chosen = (value as Sasl).mechanism;
  return (chosen === 'OAUTHBEARER' ? withEndpoint : chosen === 'AWS_MSK_IAM' ? withIam : withPassword)(value, name);
};
const login = fields<MirrorLogin>(
  {},
  {
    tls: fields<NonNullable<MirrorLogin['tls']>>(
      {},
      { ca: text, cert: text, key: text, passphrase: text, checksHostName: flag },
    ),
    sasl,
    registry: fields<NonNullable<MirrorLogin['registry']>>({ url: text }, { username: text, password: text }),
  },
);

/** Invalid values are never shown, because any of them could be a misplaced secret. */
export const mirrorLogin: Check = wrapping(login, (value, name) => {
  const fault = login(value, name);
  return fault !== undefined && /^(string|number)$/.test(typeof fault.value) ? { ...fault, value: '(hidden)' } : fault;
});

const changeable = { login: mirrorLogin, exclude: names, maxBytesPerSecond: wholeNumber(1) };
export const newMirror = fields<NewMirror>(
  { name: text, from: text },
  {
    ...changeable,
    topics: names,
    groups: names,
    acls: flag,
    schemas: flag,
    configs: mapOf(text),
    replicationFactor: wholeNumber(1),
    reverse: flag,
    replaceSchemas: flag,
  },
);
export const mirrorChange = fields<MirrorChange>(
  {},
  { ...changeable, from: text, addTopics: names, addGroups: names, setConfigs: mapOf(text), resetConfigs: names },
);
export const verifySettings = settings<MirrorVerifyOptions & CallSettings>({
  signal: abortSignal,
  topics: names,
  full: flag,
});
const cutover = { signal: abortSignal, topics: names, dryRun: flag, timeoutMs: wholeNumber(1) };
export const cutoverSettings = settings<MirrorSwitchOptions & CallSettings>(cutover);
export const promotionSettings = settings<MirrorPromotionOptions & CallSettings>({ ...cutover, migratedGroups: names });
