import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { AclAuthorizer } from '../acl-authorizer.ts';
import { matchesHost } from '../acl-hosts.ts';
import { PatternType, Permission, ResourceType } from '../acl-types.ts';
import { Operation } from '../operations.ts';
import { userPrincipal } from '../principal.ts';
import { QuotaLimits } from '../quotas/quota-limits.ts';
import { der, objectId, sequence } from './der.ts';
import { certificateSubject } from './distinguished-name.ts';
import { spellingsOf, unsignedCertificate } from './earlier-names.ts';
import { parseMappingRules } from './principal-mapping.ts';

const NAME = '1.2.840.113549.1.9.1=#16086240782e74657374,CN=bob';
const EARLIER = 'emailAddress=b@x.test,CN=bob';

test('the principal name that earlier releases derived from a certificate is accepted as an alias', async () => {
  const id = fc.constantFrom(
    '2.5.4.3',
    '2.5.4.5',
    '2.5.4.9',
    '2.5.4.11',
    '2.5.4.12',
    '1.2.840.113549.1.9.1',
    '1.2.3.4',
  );
  const text = fc.string({ unit: fc.constantFrom(...'aZ ,=+#;"\\\n\0ä'), minLength: 1, maxLength: 5 });
  const attribute = fc.tuple(id, text).map(([type, value]) => sequence(objectId(type), der(0x0c, Buffer.from(value))));
  const part = fc.array(attribute, { minLength: 1, maxLength: 2 }).map((all) => der(0x31, ...all));
  const check = (parts: Buffer[]): void => {
    const certificate = unsignedCertificate(Buffer.concat(parts));
    const earlier = new X509Certificate(certificate).subject.split('\n').reverse().join(',');
    assert.ok(spellingsOf(certificateSubject(certificate)).includes(earlier), earlier);
  };
  await fc.assert(fc.property(fc.array(part, { minLength: 1, maxLength: 3 }), check), { seed: 1, numRuns: 200 });
});

test('an alias never matches a different certificate subject', () => {
  for (const name of ['2.5.4.3=#0c0561646d696e', 'CN=#1c0400000061', 'CN=\\admin', 'CN=#00', 'CN=a+', 'a=#']) {
    assert.deepEqual(spellingsOf(name), [name]);
  }
});

test('ACLs, super users and quotas match both the current and the earlier principal name', () => {
  const requester = { principal: userPrincipal(NAME), host: '::1' };
  const acl = (principal: string, host: string, permissionType: number) => ({
    id: '',
    resourceType: ResourceType.topic,
    resourceName: 'a',
    patternType: PatternType.literal,
    principal,
    host,
    operation: Operation.read,
    permissionType,
  });
  const allows = (acls: ReturnType<typeof acl>[], ...superUsers: string[]): boolean =>
    new AclAuthorizer(acls, { superUsers: new Set(superUsers), allowsWithoutAcl: false }).decide(
      requester,
      Operation.read,
      ResourceType.topic,
      'a',
    ).isAllowed;
  for (const name of [NAME, EARLIER]) {
    for (const host of ['::1', '0:0:0:0:0:0:0:1']) {
      assert.equal(allows([acl(`User:${name}`, host, Permission.allow)]), true);
      assert.equal(allows([acl('User:*', '*', Permission.allow), acl(`User:${name}`, host, Permission.deny)]), false);
    }
    assert.equal(allows([], `User:${name}`), true);
    const quota = { entity: [{ entityType: 'user', entityName: name }], key: 'rate', value: 5 };
    assert.equal(new QuotaLimits([quota], 'rate').find({ user: NAME, clientId: '' })?.perSecond, 5);
  }
  assert.equal(
    allows([acl('User:CN=bob', '*', Permission.allow), acl(`User:${NAME}`, '::2', Permission.allow)]),
    false,
  );
});

test('hosts are compared as addresses', () => {
  assert.ok(matchesHost('10.0.0.1', '::ffff:10.0.0.1') && matchesHost('::ffff:10.0.0.0/104', '10.0.0.1'));
  assert.ok(matchesHost('fe80:0:0:0:0:0:0:1%2', 'fe80::1%eth0') && !matchesHost('fe80::1%eth1', 'fe80::1%eth0'));
  assert.ok(!matchesHost('::/0', '10.0.0.1') && !matchesHost('0.0.0.0/0', '::1') && !matchesHost('::/0', 'itself'));
});

test('a mapping rule that cannot be translated exactly from Java is rejected with the reason', () => {
  for (const pattern of ['(?x)a', '(?iu)a', '\\bCN', '(a*)*', '(?:(a)|b)+', '(a)?\\1', '\\p{InGreek}']) {
    assert.match(String(parseMappingRules(`RULE:${pattern}/x/`)), /^the pattern of RULE:.* is not supported$/);
  }
});
