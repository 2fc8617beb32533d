/** The form for creating a user with permissions, or for changing an existing user's password and permissions. */
import { useRef, useState } from 'preact/hooks';
import {
  hasPermissions,
  NO_PERMISSIONS,
  PERMISSION_NAMES,
  permissionsBeyond,
  permissionsOfAcls,
  type UserPermission,
  type UserPermissions,
} from '../../../../../common/security/user-permissions.ts';
import type { Acl, ChangePermissionsRequest, SaveUserRequest, TopicSummary, User } from '../../../api/api-types.ts';
import { type Change, rejectIfOutdated, sendChange, usePlan, withFields } from '../../browser/plan.ts';
import { useResource } from '../../browser/resource.ts';
import { commands } from '../../browser/session.ts';
import { Button, Select, TextField } from '../../components/controls.tsx';
import { ChangeDialog, CopyBox, Dialog } from '../../components/dialog.tsx';
import type { FormProps } from '../../components/editable-list.tsx';
import { hasFeature } from '../../components/feature.tsx';
import { ErrorMessage, Loading } from '../../components/messages.tsx';
import { PlanView } from '../../components/plan.tsx';
import { Name } from '../../components/text.tsx';
import { useSeesAll } from '../../components/visibility.tsx';
import { ruleText } from '../../model/acl-fields.ts';
import { plural } from '../../model/format.ts';
import { ALL_USERS, fieldFault, namesIn } from '../../model/permission-fields.ts';
import { useQueueNames } from './queue-names.ts';

const MECHANISMS = ['SCRAM-SHA-256', 'SCRAM-SHA-512'];
const RANDOM_PASSWORD_BYTES = 16;
const MAX_SHOWN_ACLS = 5;
const MAX_SUGGESTIONS = 50;

export function UserForm({ row, onClose }: FormProps<User>) {
  return row === undefined ? <CreateUser onClose={onClose} /> : <ChangeUser user={row} onClose={onClose} />;
}

function CreateUser({ onClose }: { onClose: () => void }) {
  const [typedName, setName] = useState('');
  const name = typedName.trim();
  const [mechanism, setMechanism] = useState(MECHANISMS[0]!);
  const [password, setPassword] = useState('');
  const [randomPassword] = useState(newPassword);
  const [isClosed, setClosed] = useState(false);
  // If the user was created but its ACLs were not, a retry only writes the ACLs.
  const created = useRef<SaveUserRequest | undefined>(undefined);
  const users = useResource<User[]>('/api/users').data;
  const form = usePermissionsForm(name);
  if (isClosed) return <PasswordDialog user={created.current!} onClose={onClose} />;
  const isTaken = created.current === undefined && users?.some((user) => user.name === name) === true;
  const create = async (confirmed: Change): Promise<void> => {
    const body = { name, mechanism, password: password || randomPassword, isNew: true };
    if (created.current === undefined) await sendChange(withFields(confirmed, body));
    created.current ??= body;
    await form.save();
  };
  const login =
    password === '' ? commands.value.createUser({ name, mechanism }) : commands.value.saveUser({ name, mechanism });
  const steps = created.current === undefined ? [login, ...form.commands] : form.commands;
  return (
    <ChangeDialog
      title="Create user"
      action={created.current === undefined ? 'Create user' : 'Save permissions'}
      isWide
      command={name === '' || isTaken || !form.isValid ? undefined : steps.join(' && ')}
      change={
        created.current === undefined ? withFields(passwordChange(name, mechanism), { isNew: true }) : form.change
      }
      hasOwnTable
      onApply={create}
      done={`Created user ${name}.`}
      onClose={() => (created.current?.password === randomPassword ? setClosed(true) : onClose())}
    >
      {created.current === undefined ? (
        <div class="form-row user-fields">
          <TextField
            label="Name"
            value={typedName}
            onInput={setName}
            fault={isTaken ? 'This user already exists. Open it in the list to edit it.' : undefined}
            isRequired
            hasFocus
          />
          <TextField
            label="Password"
            type="password"
            value={password}
            onInput={setPassword}
            autocomplete="new-password"
            placeholder="Generated if empty"
          />
          <Select
            label="Mechanism"
            value={mechanism}
            options={MECHANISMS.map((each) => [each, each] as const)}
            onChange={setMechanism}
          />
        </div>
      ) : (
        <p>
          User <Name>{name}</Name> was created, but does not have these permissions yet.
        </p>
      )}
      <PermissionFields form={form} />
    </ChangeDialog>
  );
}

function ChangeUser({ user: { name, mechanism }, onClose }: { user: User; onClose: () => void }) {
  const [password, setPassword] = useState('');
  const form = usePermissionsForm(name);
  const steps = password === '' ? form.commands : [...form.commands, commands.value.saveUser({ name, mechanism })];
  // Change the password last, because changing one's own password ends the session.
  const save = async (confirmed: Change): Promise<void> => {
    await rejectIfOutdated(confirmed);
    await form.save();
    if (password !== '') await sendChange(withFields(confirmed, { password }));
  };
  return (
    <ChangeDialog
      title={`User ${name}`}
      action="Save"
      isWide
      command={steps.length === 0 || !form.isValid ? undefined : steps.join(' && ')}
      change={password === '' ? form.change : passwordChange(name, mechanism)}
      hasOwnTable
      onApply={save}
      done={password === '' ? `Permissions for ${name} were updated.` : `User ${name} has a new password.`}
      onClose={onClose}
    >
      <PermissionFields form={form} />
      <TextField
        label="New password"
        type="password"
        value={password}
        onInput={setPassword}
        autocomplete="new-password"
        placeholder="Unchanged"
      />
      {password !== '' && form.isValid && form.commands.length > 0 && <PermissionsPlan change={form.change} />}
    </ChangeDialog>
  );
}

/** The plan does not need the password, so it is not sent while the user is typing. */
function passwordChange(name: string, mechanism: string): Change {
  return { method: 'POST', url: '/api/users', body: { name, mechanism } };
}

/** Previews the permission changes in a dialog whose main plan is the password change. */
function PermissionsPlan({ change }: { change: Change }) {
  return <PlanView {...usePlan(change)} hasOwnTable />;
}

function newPassword(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(RANDOM_PASSWORD_BYTES));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

function PasswordDialog({ user, onClose }: { user: SaveUserRequest; onClose: () => void }) {
  return (
    <Dialog label="Copy the password" onClose={onClose}>
      <div class="content">
        <h2>Copy the password</h2>
        <p>
          Applications authenticate as <Name>{user.name}</Name> with {user.mechanism}. The cluster cannot show the
          password again.
        </p>
        <CopyBox label="Password" text={user.password} />
        <div class="actions">
          <Button kind="primary" onClick={onClose}>
            Done
          </Button>
        </div>
      </div>
    </Dialog>
  );
}

/** Saves only the difference from the ACLs that the user started editing, so that concurrent changes are not undone. */
function usePermissionsForm(name: string) {
  const { data, error } = useResource<Acl[]>(hasFeature('acls') ? '/api/acls' : undefined);
  const [edits, setEdits] = useState<Partial<Record<UserPermission, string>>>({});
  const queueNames = useQueueNames();
  const [acls, queues] = [useRef(data), useRef(queueNames)];
  if (acls.current === undefined || Object.keys(edits).length === 0)
    [acls.current, queues.current] = [data, queueNames];
  // Even a new user can have ACLs, left over from a deleted user with the same name.
  const { permissions: before, others } = permissionsOfAcls(
    acls.current?.filter((acl) => acl.principal === `User:${name}`) ?? [],
    queues.current,
  );
  const textOf = (permission: UserPermission): string =>
    edits[permission] ?? (permission === 'inGroup' && suggestsGroup() ? name : before[permission].join(', '));
  const suggestsGroup = (): boolean =>
    before.consumeFrom.length + before.inGroup.length === 0 &&
    namesIn(textOf('consumeFrom')).length > 0 &&
    !/[,*]/.test(name);
  const after: Record<UserPermission, readonly string[]> = { ...NO_PERMISSIONS };
  for (const permission of PERMISSION_NAMES) after[permission] = namesIn(textOf(permission));
  const body: ChangePermissionsRequest = {
    name,
    grant: permissionsBeyond(after, before),
    revoke: permissionsBeyond(before, after),
  };
  const change: Change = { method: 'POST', url: '/api/users/rights', body };
  return {
    change,
    isLoaded: acls.current !== undefined,
    error,
    others,
    shared: acls.current?.filter(({ principal }) => principal === ALL_USERS) ?? [],
    permissions: after as UserPermissions,
    textOf,
    edit: (permission: UserPermission, text: string) => setEdits({ ...edits, [permission]: text }),
    isValid: PERMISSION_NAMES.every((permission) => fieldFault(permission, textOf(permission)) === undefined),
    commands: commands.value.changePermissions(body),
    save: async (): Promise<void> => {
      if (hasPermissions(body.grant) || hasPermissions(body.revoke)) await sendChange(change);
    },
  };
}

function PermissionFields({ form }: { form: ReturnType<typeof usePermissionsForm> }) {
  const topics = useResource<TopicSummary[]>('/api/topics', Number.POSITIVE_INFINITY).data;
  const missingText = useSeesAll('topics') ? 'Does not exist yet' : 'Does not exist yet, or is hidden from you';
  if (!hasFeature('acls')) return <p class="quiet">This cluster has no ACLs, so all users have full access.</p>;
  if (!form.isLoaded)
    return form.error === undefined ? <Loading>Permissions</Loading> : <ErrorMessage error={form.error} />;
  const known = topics?.filter(({ isInternal }) => !isInternal).map(({ name }) => name);
  const field = (permission: UserPermission, label: string, placeholder: string) => {
    const text = form.textOf(permission);
    const names = permission === 'inGroup' ? undefined : known;
    const missing =
      names && form.permissions[permission].filter((name) => !name.endsWith('*') && !names.includes(name));
    return (
      <TextField
        label={label}
        value={text}
        onInput={(next) => form.edit(permission, next)}
        placeholder={placeholder}
        options={names && suggestions(text, names)}
        fault={fieldFault(permission, text)}
        hint={missing?.length ? `${missingText}: ${missing.join(', ')}` : undefined}
      />
    );
  };
  return (
    <>
      <div class="user-rights">
        {field('consumeFrom', 'May consume from', 'Topics')}
        {field('inGroup', 'In the groups', 'Consumer groups')}
        {field('produceTo', 'May produce to', 'Topics, or queues to add jobs to')}
        {field('workOn', 'May work on', 'Queues')}
      </div>
      <p class="quiet small">
        Separate names with commas. orders.* matches names that start with "orders.", and * matches all names.
      </p>
      {form.others.length > 0 && <OtherAcls title="Other ACLs (unchanged)" acls={form.others} />}
      {form.shared.length > 0 && <OtherAcls title={`ACLs of all users (${ALL_USERS})`} acls={form.shared} />}
    </>
  );
}

/** Completes the name after the last comma. */
function suggestions(text: string, names: readonly string[]): string[] {
  const last = text.slice(text.lastIndexOf(',') + 1).trimStart();
  const start = text.slice(0, text.length - last.length);
  const matching = names.filter((name) => name !== last && name.startsWith(last));
  return matching.slice(0, MAX_SUGGESTIONS).map((name) => start + name);
}

function OtherAcls({ title, acls }: { title: string; acls: readonly Acl[] }) {
  const more = acls.length - MAX_SHOWN_ACLS;
  return (
    <div class="other-acls">
      <h3>{title}</h3>
      <ul>
        {acls.slice(0, MAX_SHOWN_ACLS).map((acl) => {
          const text = `${acl.permission === 'allow' ? 'Allowed' : 'Denied'}: ${ruleText(acl)}`;
          return (
            <li key={JSON.stringify(acl)}>
              <Name>{acl.host === '*' ? text : `${text}, from ${acl.host}`}</Name>
            </li>
          );
        })}
        {more > 0 && <li class="quiet">{plural(more, 'more ACL')} on the ACLs page</li>}
      </ul>
    </div>
  );
}
