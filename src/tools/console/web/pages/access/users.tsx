import { useState } from 'preact/hooks';
import type { SaveUserRequest, User } from '../../../api/api-types.ts';
import { request } from '../../browser/api.ts';
import { commands } from '../../browser/session.ts';
import { Select, TextField } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { type DeleteProps, EditableList, type FormProps } from '../../components/editable-list.tsx';
import { type Column, fieldColumn, numberColumn } from '../../components/table.tsx';
import { formatCount } from '../../model/format.ts';

const MECHANISMS = ['SCRAM-SHA-256', 'SCRAM-SHA-512'];

const COLUMNS: readonly Column<User>[] = [
  fieldColumn('mechanism', 'Mechanism', { width: '9.5rem' }, ({ mechanism }) => mechanism),
  numberColumn('iterations', 'Iterations', { width: '8rem', from: 'tablet' }, formatCount),
];

export function UsersPage() {
  return (
    <EditableList<User>
      title="Users"
      feature="users"
      noun="user"
      purpose="Programs log in with the name and password of a user, if the brokers have a listener with SASL."
      first={{ title: 'User', text: ({ name }) => name }}
      others={COLUMNS}
      rowKey={({ name, mechanism }) => `${mechanism} ${name}`}
      form={UserForm}
      deletion={DeleteUser}
    />
  );
}

/** Creates a user, or changes the password of one. */
function UserForm({ row, onClose }: FormProps<User>) {
  const [name, setName] = useState(row?.name ?? '');
  const [mechanism, setMechanism] = useState(row?.mechanism ?? MECHANISMS[0]!);
  const [password, setPassword] = useState('');
  const body: SaveUserRequest = { name, mechanism, password };
  return (
    <ChangeDialog
      title={row === undefined ? 'Create user' : `Change the password of ${name}`}
      action={row === undefined ? 'Create user' : 'Change password'}
      command={name === '' || password === '' ? undefined : commands.value.saveUser({ name, mechanism })}
      onApply={() => request('/api/users', { method: 'POST', body })}
      done={row === undefined ? `User ${name} is created.` : `The password of ${name} is changed.`}
      onClose={onClose}
    >
      {row === undefined && (
        <>
          <TextField label="Name" value={name} onInput={setName} isRequired hasFocus />
          <Select
            label="Mechanism"
            value={mechanism}
            options={MECHANISMS.map((each) => [each, each] as const)}
            onChange={setMechanism}
          />
        </>
      )}
      <TextField
        label="Password"
        type="password"
        value={password}
        onInput={setPassword}
        autocomplete="new-password"
        hint="The command reads the password from its standard input."
        isRequired
        hasFocus={row !== undefined}
      />
    </ChangeDialog>
  );
}

function DeleteUser({ row: { name, mechanism }, onClose }: DeleteProps<User>) {
  return (
    <ChangeDialog
      title={`Delete user ${name}`}
      action="Delete user"
      command={commands.value.deleteUser({ name, mechanism })}
      isDangerous
      onApply={() => request('/api/users', { method: 'DELETE', body: { name, mechanism } })}
      done={`User ${name} is deleted.`}
      onClose={onClose}
    >
      <p>Programs cannot log in with this name and {mechanism} any more. The ACLs of the user stay.</p>
    </ChangeDialog>
  );
}
