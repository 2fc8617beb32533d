import { useState } from 'preact/hooks';
import type { ChangeSubjectRequest, SchemaVersion, SubjectDetails } from '../../../api/api-types.ts';
import { request } from '../../browser/api.ts';
import { navigate } from '../../browser/location.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { Button, Menu, Select } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { buildUrl } from '../../model/url.ts';
import { RegisterDialog } from './register.tsx';

type Action = 'register' | 'compatibility' | 'mode' | 'delete version' | 'delete subject';

/** `version` is the one that the page shows. */
export function SubjectActions({ subject, version }: { subject: SubjectDetails; version: number }) {
  const [action, setAction] = useState<Action>();
  const shown = useResource<SchemaVersion>(
    buildUrl(['api', 'subjects', subject.name, 'versions', String(version)]),
    Infinity,
  );
  if (!allowsChanges()) return null;
  const dialog = { subject, onClose: () => setAction(undefined) };
  return (
    <>
      <Button kind="primary" isDisabled={!shown.data && !shown.error} onClick={() => setAction('register')}>
        New version
      </Button>
      <Menu
        label="Other actions"
        items={[
          { label: 'Change compatibility', onClick: () => setAction('compatibility') },
          { label: 'Change mode', onClick: () => setAction('mode') },
          { label: `Delete version ${version}`, isDangerous: true, onClick: () => setAction('delete version') },
          { label: 'Delete subject', isDangerous: true, onClick: () => setAction('delete subject') },
        ]}
      />
      {action === 'register' && <RegisterDialog subject={subject.name} base={shown.data} onClose={dialog.onClose} />}
      {(action === 'compatibility' || action === 'mode') && <SettingDialog {...dialog} setting={action} />}
      {action === 'delete version' && <DeleteDialog {...dialog} version={version} />}
      {action === 'delete subject' && <DeleteDialog {...dialog} />}
    </>
  );
}

interface DialogProps {
  readonly subject: SubjectDetails;
  readonly onClose: () => void;
}

const INHERITED = 'The default of the registry applies.';
const MEANINGS: Readonly<Record<keyof ChangeSubjectRequest, Readonly<Record<string, string>>>> = {
  compatibility: {
    DEFAULT: INHERITED,
    BACKWARD: 'A new version must read the records of the latest one. Upgrade consumers first.',
    BACKWARD_TRANSITIVE: 'A new version must read the records of all earlier ones.',
    FORWARD: 'The latest version must read the records of a new one. Upgrade producers first.',
    FORWARD_TRANSITIVE: 'All earlier versions must read the records of a new one.',
    FULL: 'A new version and the latest one must read the records of each other.',
    FULL_TRANSITIVE: 'A new version and all earlier ones must read the records of each other.',
    NONE: 'Every valid schema is accepted.',
  },
  mode: {
    DEFAULT: INHERITED,
    READWRITE: 'Versions can be registered and deleted.',
    READONLY: 'The subject cannot change.',
    IMPORT: 'Versions are registered with given ids, and without a check of compatibility.',
  },
};

function SettingDialog({ subject, setting, onClose }: DialogProps & { setting: keyof ChangeSubjectRequest }) {
  const current = subject[setting];
  const [value, setValue] = useState(current === null || current.isInherited ? 'DEFAULT' : current.value);
  return (
    <ChangeDialog
      title={`Change the ${setting} of ${subject.name}`}
      action="Change"
      command={commands.value.changeSubject(subject.name, setting, value)}
      onApply={() =>
        request(buildUrl(['api', 'subjects', subject.name]), { method: 'PATCH', body: { [setting]: value } })
      }
      done={`The ${setting} is changed.`}
      onClose={onClose}
    >
      <Select
        label={setting === 'mode' ? 'Mode' : 'Compatibility'}
        value={value}
        options={Object.keys(MEANINGS[setting]).map((each) => [each, each === 'DEFAULT' ? 'Default' : each] as const)}
        hint={MEANINGS[setting][value]}
        onChange={setValue}
      />
    </ChangeDialog>
  );
}

/** The first deletion is soft, and the second one permanent. */
function DeleteDialog({ subject, version, onClose }: DialogProps & { version?: number }) {
  const { name, versions, deletedVersions } = subject;
  // A refresh must not turn the deletion that the user has read about into a permanent one.
  const [permanent] = useState(version === undefined ? versions.length === 0 : deletedVersions.includes(version));
  const what = version === undefined ? name : `version ${version} of ${name}`;
  const remove = async (): Promise<void> => {
    const path = ['api', 'subjects', name, ...(version === undefined ? [] : ['versions', String(version)])];
    await request(buildUrl(path), { method: 'DELETE', body: { permanent } });
    const isLast = permanent && versions.length + deletedVersions.length === 1;
    navigate(version === undefined || isLast ? '/schemas' : buildUrl(['schemas', name, 'versions']));
  };
  return (
    <ChangeDialog
      title={`Delete ${what}${permanent ? ' permanently' : ''}`}
      action={permanent ? 'Delete permanently' : 'Delete'}
      isDangerous
      typedName={permanent ? name : undefined}
      command={commands.value.deleteSchema(name, version, { permanent })}
      onApply={remove}
      done={`Deleted ${what}.`}
      onClose={onClose}
    >
      <p>
        {permanent
          ? 'Records that were written with a deleted schema can no longer be decoded, unless another subject has it too.'
          : 'Existing records can still be decoded. A second deletion is permanent.'}
      </p>
    </ChangeDialog>
  );
}
