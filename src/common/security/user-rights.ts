/**
 * What programs usually may do, and the ACLs for that. The command line and the pages of the console share this file, so it has no
 * imports.
 */

/** The operation that each right allows, by resource type. */
export const RIGHTS = {
  produceTo: { topic: 'write' },
  consumeFrom: { topic: 'read' },
  inGroup: { group: 'read' },
  // The share group of a queue has the name of its topic.
  workOn: { topic: 'read', group: 'read' },
} as const;

export type Right = keyof typeof RIGHTS;
export const RIGHT_NAMES = Object.keys(RIGHTS) as readonly Right[];

/** The names that each right is for. `*` stands for all, and `orders.*` for all that begin with `orders.`. */
export type Rights = Readonly<Record<Right, readonly string[]>>;

export const NO_RIGHTS: Rights = { produceTo: [], consumeFrom: [], inGroup: [], workOn: [] };

interface AnyAcl {
  readonly principal: string;
  readonly permission: string;
  readonly operation: string;
  readonly resourceType: string;
  readonly patternType: string;
  readonly resourceName: string;
  readonly host: string;
}

export interface RightAcl extends AnyAcl {
  readonly permission: 'allow';
  readonly operation: 'read' | 'write';
  readonly resourceType: 'topic' | 'group';
  readonly patternType: 'literal' | 'prefixed';
}

/** Each ACL appears once, also if two rights need it. */
export function aclsOfRights(principal: string, rights: Partial<Rights>): RightAcl[] {
  const acls = RIGHT_NAMES.flatMap((right) =>
    (rights[right] ?? []).flatMap((name) => {
      const isPrefix = name.length > 1 && name.endsWith('*');
      return Object.entries(RIGHTS[right]).map(
        ([type, operation]): RightAcl => ({
          principal,
          permission: 'allow',
          operation,
          resourceType: type as RightAcl['resourceType'],
          patternType: isPrefix ? 'prefixed' : 'literal',
          resourceName: isPrefix ? name.slice(0, -1) : name,
          host: '*',
        }),
      );
    }),
  );
  return [...new Map(acls.map((acl) => [keyOf(acl), acl])).values()];
}

/** Reads the ACLs of one principal. `others` are those that no right describes, such as a denial or one for a host. */
export function rightsOfAcls<Acl extends AnyAcl>(acls: readonly Acl[]): { rights: Rights; others: Acl[] } {
  const namesOf = (right: Right): string[] =>
    acls
      .filter((acl) => isPartOf(right, acl))
      .map(nameOf)
      .sort();
  const [topics, groups] = [namesOf('consumeFrom'), namesOf('inGroup')];
  const groupSet = new Set(groups);
  const pairs = new Set(topics.filter((name) => name !== '*' && groupSet.has(name)));
  // A consumer whose group has the name of one of its topics has the same ACLs as a worker. Its other topics need that group.
  const queues = pairs.size === groups.length && pairs.size < topics.length ? new Set<string>() : pairs;
  return {
    rights: {
      produceTo: namesOf('produceTo'),
      consumeFrom: topics.filter((name) => !queues.has(name)),
      inGroup: groups.filter((name) => !queues.has(name)),
      workOn: [...queues],
    },
    others: acls.filter((acl) => !RIGHT_NAMES.some((right) => isPartOf(right, acl))),
  };
}

/** The rights whose ACLs `rights` has and `other` lacks. */
export function rightsBeyond(rights: Rights, other: Rights): Rights {
  const known = new Set(aclsOfRights('', other).map(keyOf));
  const missing = (some: Partial<Rights>) => aclsOfRights('', some).filter((acl) => !known.has(keyOf(acl)));
  const beyond: Record<Right, string[]> = { produceTo: [], consumeFrom: [], inGroup: [], workOn: [] };
  for (const right of RIGHT_NAMES) {
    for (const name of rights[right]) {
      const acls = missing({ [right]: [name] });
      // Half of `workOn` is another right.
      const smallest = RIGHT_NAMES.find((each) => acls.every((acl) => isPartOf(each, acl))) ?? right;
      if (acls.length > 0) beyond[smallest].push(name);
    }
  }
  return beyond;
}

export function hasRights(rights: Partial<Rights>): boolean {
  return RIGHT_NAMES.some((right) => (rights[right] ?? []).length > 0);
}

/** Why a right cannot be for this name; undefined if it can. */
export function nameProblem(right: Right, name: string): string | undefined {
  if (name === '') return 'a name cannot be empty';
  if (name.slice(0, -1).includes('*')) return 'only the last character can be *';
  if (!('topic' in RIGHTS[right]) || /^[\w.-]*\*?$/.test(name)) return undefined;
  return 'topics and queues have only letters, digits, dots, dashes and underscores';
}

function isPartOf(right: Right, acl: AnyAcl): boolean {
  const name = nameOf(acl);
  // A list with commas could not show such a name.
  if (nameProblem(right, name) !== undefined || name.includes(',') || name !== name.trim()) return false;
  return aclsOfRights(acl.principal, { [right]: [name] }).some((each) => keyOf(each) === keyOf(acl));
}

function nameOf({ patternType, resourceName }: AnyAcl): string {
  return patternType === 'prefixed' ? `${resourceName}*` : resourceName;
}

function keyOf({ permission, operation, resourceType, patternType, resourceName, host }: AnyAcl): string {
  return JSON.stringify([permission, operation, resourceType, patternType, resourceName, host]);
}
