/** `sluice acls create` and `sluice acls delete` */

import { type Acl, createAcls as storeAcls } from '../../../../client/admin/acls.ts';
import { allOrThrow } from '../../../../client/admin/outcome.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { intendedPrefix } from '../../../../common/security/acl-names.ts';
import {
  aclsOfPermissions,
  hasPermissions,
  nameProblem,
  PERMISSION_NAMES,
  type UserPermissions,
} from '../../../../common/security/user-permissions.ts';
import { planAclChange } from '../../../inspect/plans/acls.ts';
import { denialProblem } from '../../../inspect/plans/unmatched-acls.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { invalidArgument } from '../../input/arguments.ts';
import { printMessage } from '../../output/output.ts';
import { printAcls } from './list.ts';
import { operationOf, principalOf, type ResourceOptions, requiredResource, resourceOf } from './resources.ts';

interface ChangeAclsOptions extends ResourceOptions, UserPermissions, SafetyOptions {
  readonly operation: readonly string[];
  readonly prefixed: boolean;
  readonly deny: boolean;
  readonly host: string;
}

export async function createAcls(options: ChangeAclsOptions): Promise<void> {
  const acls = aclsOf(options);
  checkDenial(acls[0]!);
  await using cluster = await openCluster(options, 'sluice-acls');
  const isApproved = await approve(options, () => planAclChange(cluster, { created: acls }), 'never', 'warn');
  const prefix = intendedPrefix(acls[0]!);
  if (prefix !== undefined) printMessage(`try: --topic ${prefix} --prefixed`);
  if (!isApproved) return;
  allOrThrow(await storeAcls(cluster, acls));
  printAcls(acls, options.json);
}

function checkDenial(acl: Acl): void {
  const problem = denialProblem(acl);
  if (problem === undefined) return;
  const prefix = intendedPrefix(acl);
  const advice = prefix === undefined ? {} : { remedy: `--topic ${prefix} --prefixed` };
  throw new SluiceError('INVALID_ARGUMENT', `no ACL was created. ${problem}`, advice);
}

export async function deleteAcls(options: ChangeAclsOptions): Promise<void> {
  const acls = aclsOf(options);
  await using cluster = await openCluster(options, 'sluice-acls');
  const admin = new Admin(cluster);
  const makePlan = async () => {
    const found = (await Promise.all(acls.map((acl) => admin.describeAcls(acl)))).flat();
    if (found.length === 0) throw noSuchAcl();
    return planAclChange(cluster, { deleted: found });
  };
  if (!(await approve(options, makePlan, 'terminal', 'warn'))) return;
  const outcomes = allOrThrow(await admin.deleteAcls(acls));
  const deleted = outcomes.flatMap((each) => each.deleted);
  if (deleted.length === 0) throw noSuchAcl();
  printAcls(deleted, options.json);
}

function noSuchAcl(): SluiceError {
  return new SluiceError('RESOURCE_NOT_FOUND', 'there is no such ACL', {
    remedy: 'Run sluice acls list to see the existing ACLs.',
  });
}

function aclsOf(options: ChangeAclsOptions): Acl[] {
  if (hasPermissions(options)) return aclsOfPermissionOptions(options);
  if (options.operation.length === 0) {
    throw new SluiceError(
      'INVALID_ARGUMENT',
      'specify --operation, or --produce-to, --consume-from, --in-group or --work-on',
    );
  }
  return options.operation.map((operation) => ({
    ...requiredResource(options),
    patternType: options.prefixed ? 'prefixed' : 'literal',
    principal: principalOf(options),
    host: options.host,
    operation: operationOf(operation),
    permission: options.deny ? 'deny' : 'allow',
  }));
}

function aclsOfPermissionOptions(options: ChangeAclsOptions): Acl[] {
  if (options.operation.length > 0 || options.prefixed || options.deny || resourceOf(options) !== undefined) {
    throw new SluiceError(
      'INVALID_ARGUMENT',
      '--produce-to, --consume-from, --in-group and --work-on cannot be combined with another resource, --operation, --prefixed or --deny',
      {
        remedy:
          "Specify a group with --in-group, and a prefix as in 'orders.*'. Create other ACLs with a separate command.",
      },
    );
  }
  for (const permission of PERMISSION_NAMES) {
    const flag = `--${permission.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`)}`;
    for (const name of options[permission]) {
      const problem = nameProblem(permission, name);
      if (problem !== undefined) throw invalidArgument(flag, name, problem);
    }
  }
  return aclsOfPermissions(principalOf(options), options).map((acl) => ({ ...acl, host: options.host }));
}
