import { useMemo, useState } from 'preact/hooks';
import { permissionsOfAcls } from '../../../../../common/security/user-permissions.ts';
import type { Acl, User } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { commands } from '../../browser/session.ts';
import { Check } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { type DeleteProps, EditableList } from '../../components/editable-list.tsx';
import { hasFeature } from '../../components/feature.tsx';
import { type Column, fieldColumn, numberColumn } from '../../components/table.tsx';
import { Name } from '../../components/text.tsx';
import { formatCount, plural } from '../../model/format.ts';
import { ALL_USERS, permissionLines } from '../../model/permission-fields.ts';
import { useQueueNames } from './queue-names.ts';
import { UserForm } from './user-form.tsx';

const COLUMNS: readonly Column<User>[] = [
  fieldColumn('mechanism', 'Mechanism', { width: '9.5rem', from: 'tablet' }, ({ mechanism }) => mechanism),
  numberColumn('iterations', 'Iterations', { width: '8rem', from: 'desktop' }, formatCount),
];

function permissionsColumn(acls: readonly Acl[], queueNames: readonly string[]): Column<User> {
  const byPrincipal = new Map<string, Acl[]>();
  for (const acl of acls) {
    if (!byPrincipal.has(acl.principal)) byPrincipal.set(acl.principal, []);
    byPrincipal.get(acl.principal)!.push(acl);
  }
  const linesOf = (principal: string): string[] => {
    const { permissions, others } = permissionsOfAcls(byPrincipal.get(principal) ?? [], queueNames);
    return permissionLines(permissions, others.length);
  };
  const shared = linesOf(ALL_USERS).map((line) => `${line} (through ${ALL_USERS})`);
  const render = ({ name, isSuperUser }: User) => {
    if (isSuperUser) return 'everything, as a super user';
    const lines = [...linesOf(`User:${name}`), ...shared];
    if (lines.length === 0)
      return <span class="quiet">no ACLs{isSuperUser === null && ', but may be a super user'}</span>;
    return lines.map((line) => (
      <div key={line}>
        <Name>{line}</Name>
      </div>
    ));
  };
  return { id: 'rights', title: 'Permissions', wraps: true, render };
}

export function UsersPage() {
  const acls = useResource<Acl[]>(hasFeature('acls') ? '/api/acls' : undefined).data;
  const queueNames = useQueueNames();
  const columns = useMemo(
    () => (acls === undefined ? COLUMNS : [permissionsColumn(acls, queueNames), ...COLUMNS]),
    [acls, queueNames],
  );
  return (
    <EditableList<User>
      title="Users"
      feature="users"
      noun="user"
      purpose="Applications authenticate with a username and password on SASL listeners."
      first={{ title: 'User', text: ({ name }) => name }}
      others={columns}
      rowKey={({ name, mechanism }) => `${mechanism} ${name}`}
      countKey={({ name }) => name}
      form={UserForm}
      deletion={DeleteUser}
    />
  );
}

function DeleteUser({ row: { name, mechanism }, onClose }: DeleteProps<User>) {
  const users = useResource<User[]>('/api/users').data;
  const acls = useResource<Acl[]>(hasFeature('acls') ? '/api/acls' : undefined).data;
  const [isChecked, setChecked] = useState(false);
  const isLast = users?.every((user) => user.name !== name || user.mechanism === mechanism) ?? false;
  const leftover =
    (isLast && name !== '*' && acls?.filter(({ principal }) => principal === `User:${name}`).length) || 0;
  const body = { name, mechanism, deleteAcls: isChecked && leftover > 0 };
  const what = isLast ? `user ${name}` : `the ${mechanism} credential of ${name}`;
  return (
    <ChangeDialog
      title={`Delete ${what}`}
      action={isLast ? 'Delete user' : 'Delete credential'}
      command={commands.value.deleteUser(body)}
      isDangerous
      change={{ method: 'DELETE', url: '/api/users', body }}
      hasOwnTable
      done={`Deleted ${what}${body.deleteAcls ? ` and ${plural(leftover, 'ACL')}` : ''}.`}
      onClose={onClose}
    >
      {leftover > 0 && (
        <Check
          label={`Also delete the user's ${plural(leftover, 'ACL')}`}
          isChecked={isChecked}
          onChange={setChecked}
        />
      )}
    </ChangeDialog>
  );
}
