/** Users, ACLs and quotas. */

import { isDeepStrictEqual } from 'node:util';
import { type Acl as ClientAcl, createAcls } from '../../../../client/admin/acls.ts';
import { allOrThrow } from '../../../../client/admin/outcome.ts';
import type { QuotaEntity as ClientEntity } from '../../../../client/admin/quotas.ts';
import { fields, flag, listOf, must, oneOf, text } from '../../../../client/base/arguments.ts';
import { recoverWith } from '../../../../common/base/errors.ts';
import { PatternType, Permission, ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { SCRAM_MECHANISMS } from '../../../../common/security/sasl/scram-keys.ts';
import {
  aclsOfPermissions,
  nameProblem,
  type UserPermission,
  type UserPermissions,
} from '../../../../common/security/user-permissions.ts';
import { invalidRequest, RequestError } from '../../../../server/http/request-error.ts';
import { checkedBody } from '../../../../server/http/validation.ts';
import { readAuthorizerOptions } from '../../../inspect/cluster/authorizer-options.ts';
import { type AclChange, planAclChange } from '../../../inspect/plans/acls.ts';
import type { Plan } from '../../../inspect/plans/plan.ts';
import { planQuotaRemoval, planQuotas } from '../../../inspect/plans/quotas.ts';
import { validated } from '../../../inspect/plans/rejections.ts';
import { denialProblem } from '../../../inspect/plans/unmatched-acls.ts';
import { planPassword, planUserDeletion, type UserDeletionPlan } from '../../../inspect/plans/users.ts';
import { DEFAULT_ENTITY, readQuotas } from '../../../inspect/views/quotas.ts';
import type { Acl, ChangePermissionsRequest, CreateAclRequest, Done, Quota, QuotaEntity, User } from '../api-types.ts';
import { READS_CONFIGS } from '../missing-permission.ts';
import type { ApiRequest, Route } from '../route.ts';

export const securityRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/users', handle: listUsers },
  {
    method: 'POST',
    path: '/api/users',
    plan: planOfUser,
    handle: saveUser,
  },
  { method: 'DELETE', path: '/api/users', plan: planDeletion, handle: deleteUser },
  {
    method: 'POST',
    path: '/api/users/rights',
    plan: ({ cluster, body }) => planAclChange(cluster, permissionsIn(body)),
    handle: (request) => changeAcls(request, permissionsIn(request.body)),
  },
  { method: 'GET', path: '/api/acls', handle: listAcls },
  {
    method: 'POST',
    path: '/api/acls',
    plan: ({ cluster, body }) => planAclChange(cluster, newAclIn(body)),
    handle: (request) => changeAcls(request, newAclIn(request.body)),
  },
  {
    method: 'DELETE',
    path: '/api/acls',
    plan: ({ cluster, body }) => planAclChange(cluster, { deleted: [aclIn(body)] }),
    handle: deleteAcl,
  },
  { method: 'GET', path: '/api/quotas', needs: READS_CONFIGS, handle: listQuotas },
  {
    method: 'POST',
    path: '/api/quotas',
    plan: async ({ admin, body }) => {
      const [entity, set] = [entityIn(body), quotaIn(body)];
      const validate = () => admin.alterQuotas([{ entity, set }], { validateOnly: true }).then(allOrThrow);
      return validated(await planQuotas(admin, entity, set), validate);
    },
    handle: setQuota,
  },
  {
    method: 'DELETE',
    path: '/api/quotas',
    plan: ({ admin, body }) => planQuotaRemoval(admin, entityIn(body), [quotaNameIn(body)]),
    handle: removeQuota,
  },
];

async function listUsers({ admin, cluster }: ApiRequest): Promise<User[]> {
  const users = await admin.listUsers();
  const options = await readAuthorizerOptions(cluster).catch(recoverWith(undefined));
  return users.map((user) => ({ ...user, isSuperUser: options?.superUsers.has(`User:${user.name}`) ?? null }));
}

type Credential = { readonly name: string; readonly mechanism?: (typeof SCRAM_MECHANISMS)[number] };

const FILLED = must('a non-empty string', (value) => typeof value === 'string' && value !== '');

function credentialIn(body: unknown): Required<Credential> {
  const { name, mechanism } = checkedBody<Credential>(
    body,
    { name: FILLED },
    { mechanism: oneOf(...SCRAM_MECHANISMS) },
  );
  return { name, mechanism: mechanism ?? 'SCRAM-SHA-256' };
}

async function saveUser(request: ApiRequest): Promise<Done> {
  const { password } = checkedBody<{ readonly password: string }>(request.body, { password: FILLED }, {});
  if (isNewWildcard(request.body)) throw invalidRequest(WILDCARD_USER, 'Choose another name.');
  const taken = await takenName(request);
  if (taken !== undefined) {
    const remedy = 'Choose another name, or open the user in the list to change it.';
    throw new RequestError(409, 'USER_EXISTS', `The user ${taken} already exists.`, remedy);
  }
  allOrThrow(await request.admin.createUsers([{ ...credentialIn(request.body), password }]));
  return {};
}

async function planOfUser(request: ApiRequest): Promise<Plan> {
  const plan = await planPassword(request.cluster, credentialIn(request.body));
  if (isNewWildcard(request.body)) return { ...plan, refusal: WILDCARD_USER };
  const taken = plan.refusal === undefined ? await takenName(request) : undefined;
  return taken === undefined ? plan : { ...plan, refusal: `the user ${taken} already exists` };
}

const WILDCARD_USER = 'the ACLs of the user * would apply to all users';

function isNewUser(body: unknown): boolean {
  return checkedBody<{ readonly isNew?: boolean }>(body, {}, { isNew: flag }).isNew === true;
}

function isNewWildcard(body: unknown): boolean {
  return isNewUser(body) && credentialIn(body).name === '*';
}

/** The name of the user, if the request is for a new user and the name is in use. */
async function takenName({ admin, body }: ApiRequest): Promise<string | undefined> {
  const { name } = credentialIn(body);
  return isNewUser(body) && (await admin.listUsers()).some((user) => user.name === name) ? name : undefined;
}

const namesFor = (permission: UserPermission) =>
  listOf(must('a name, which can end with *', (name) => typeof name === 'string' && !nameProblem(permission, name)));

const PERMISSION_LISTS = fields<UserPermissions>(
  {
    produceTo: namesFor('produceTo'),
    consumeFrom: namesFor('consumeFrom'),
    inGroup: namesFor('inGroup'),
    workOn: namesFor('workOn'),
  },
  {},
);

function permissionsIn(body: unknown): AclChange {
  const checks = { name: FILLED, grant: PERMISSION_LISTS, revoke: PERMISSION_LISTS };
  const { name, grant, revoke } = checkedBody<ChangePermissionsRequest>(body, checks, {});
  if (name === '*') throw invalidRequest(WILDCARD_USER);
  return { created: aclsOfPermissions(`User:${name}`, grant), deleted: aclsOfPermissions(`User:${name}`, revoke) };
}

/**
 * Creates before deleting, so that an application is never denied while its literal ACL is replaced by a prefixed one.
 */
async function changeAcls({ admin, cluster }: ApiRequest, { created = [], deleted = [] }: AclChange): Promise<Done> {
  if (created.length > 0) allOrThrow(await createAcls(cluster, created));
  if (deleted.length > 0) allOrThrow(await admin.deleteAcls(deleted));
  return {};
}

function planDeletion({ cluster, body }: ApiRequest): Promise<UserDeletionPlan> {
  const { name, mechanism } = credentialIn(body);
  return planUserDeletion(cluster, name, [mechanism], { deleteAcls: deletesAcls(body) });
}

function deletesAcls(body: unknown): boolean {
  return checkedBody<{ readonly deleteAcls?: boolean }>(body, {}, { deleteAcls: flag }).deleteAcls === true;
}

async function deleteUser(request: ApiRequest): Promise<Done> {
  const deleted = deletesAcls(request.body) ? (await planDeletion(request)).acls : [];
  allOrThrow(await request.admin.deleteUsers([credentialIn(request.body)]));
  return changeAcls(request, { deleted });
}

async function listAcls({ admin }: ApiRequest): Promise<Acl[]> {
  return (await admin.describeAcls()).map(({ principal, permission, operation, ...resource }) => {
    return { principal, permission, operation, ...resource };
  });
}

const ACL = {
  principal: must(
    'a string with a type, as in User:alice',
    (value) => typeof value === 'string' && /^[A-Za-z]+:./.test(value),
  ),
  permission: oneOf(...Object.keys(Permission)),
  operation: oneOf(...Object.keys(Operation)),
  resourceType: oneOf(...Object.keys(ResourceType)),
  patternType: oneOf(...Object.keys(PatternType)),
  resourceName: text,
  host: text,
};

function aclIn(body: unknown): ClientAcl {
  return checkedBody<ClientAcl>(body, ACL, {});
}

function newAclIn(body: unknown): AclChange {
  const acl = aclIn(body);
  const problem = denialProblem(acl);
  if (problem !== undefined) throw new RequestError(400, 'INVALID_ARGUMENT', problem);
  const { replaces } = body as CreateAclRequest;
  const old = replaces === undefined ? [] : [aclIn(replaces)];
  return { created: [acl], deleted: old.filter((each) => !isDeepStrictEqual(each, acl)) };
}

async function deleteAcl({ admin, body }: ApiRequest): Promise<Done> {
  const deleted = allOrThrow(await admin.deleteAcls([aclIn(body)])).flatMap((each) => each.deleted);
  if (deleted.length === 0)
    throw new RequestError(404, 'RESOURCE_NOT_FOUND', 'There is no such ACL. It may already have been deleted.');
  return {};
}

function listQuotas({ admin }: ApiRequest): Promise<Quota[]> {
  return readQuotas(admin);
}

function entityIn(body: unknown): ClientEntity {
  const names = checkedBody<Partial<QuotaEntity>>(body, {}, { user: text, clientId: text, ip: text });
  const parts = Object.entries(names).map(([part, name]) => [part, name === DEFAULT_ENTITY ? null : name] as const);
  if (parts.length === 0) throw invalidRequest('user, clientId or ip is required');
  return Object.fromEntries(parts);
}

function quotaIn(body: unknown): Record<string, number> {
  const checks = { quota: text, value: must('a number above 0', (value) => typeof value === 'number' && value > 0) };
  const { quota, value } = checkedBody<Pick<Quota, 'quota' | 'value'>>(body, checks, {});
  return { [quota]: value };
}

async function setQuota({ admin, body }: ApiRequest): Promise<Done> {
  allOrThrow(await admin.alterQuotas([{ set: quotaIn(body), entity: entityIn(body) }]));
  return {};
}

function quotaNameIn(body: unknown): string {
  return checkedBody<Pick<Quota, 'quota'>>(body, { quota: text }, {}).quota;
}

async function removeQuota({ admin, body }: ApiRequest): Promise<Done> {
  allOrThrow(await admin.alterQuotas([{ remove: [quotaNameIn(body)], entity: entityIn(body) }]));
  return {};
}
