import { useState } from 'preact/hooks';
import { parseBytes } from '../../../../../common/base/text/parse-units.ts';
import type { Quota, QuotaEntity } from '../../../api/api-types.ts';
import { commands } from '../../browser/session.ts';
import { Select, TextField } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { type DeleteProps, EditableList, type FormProps } from '../../components/editable-list.tsx';
import { type Column, fieldColumn } from '../../components/table.tsx';
import { DEFAULT, entityText, IP_QUOTA, QUOTAS, quotaValueText } from '../../model/quota-fields.ts';
import { visibleText } from '../../model/visible-text.ts';

const COLUMNS: readonly Column<Quota>[] = [
  fieldColumn('quota', 'Quota', { wraps: true }, ({ quota }) => <span title={quota}>{QUOTAS[quota] ?? quota}</span>),
  fieldColumn('value', 'Limit', { width: '6rem', isNumber: true }, quotaValueText),
];

export function QuotasPage() {
  return (
    <EditableList<Quota>
      title="Quotas"
      feature="quotas"
      noun="quota"
      purpose="A quota limits how much of a broker a user, a client id or an IP address can use."
      first={{ title: 'For', text: entityText }}
      others={COLUMNS}
      rowKey={({ quota, user, clientId, ip }) => JSON.stringify([quota, user, clientId, ip])}
      form={QuotaForm}
      deletion={DeleteQuota}
    />
  );
}

type Subject = 'user' | 'clientId' | 'both' | 'ip';

/** The form's input. An empty name selects the default entity. */
interface Draft {
  readonly subject: Subject;
  readonly user: string;
  readonly clientId: string;
  readonly ip: string;
}

const NEW: Draft = { subject: 'user', user: '', clientId: '', ip: '' };

function entityOf({ subject, user, clientId, ip }: Draft): QuotaEntity {
  return {
    user: subject === 'user' || subject === 'both' ? user.trim() || DEFAULT : null,
    clientId: subject === 'clientId' || subject === 'both' ? clientId || DEFAULT : null,
    ip: subject === 'ip' ? ip || DEFAULT : null,
  };
}

/** ACLs name a principal, but a quota for `User:ann` would not apply to ann. */
function nameFault(draft: Draft): string | undefined {
  return entityOf(draft).user?.startsWith('User:') ? 'Enter the name without "User:".' : undefined;
}

/** The entity identifies a quota, so only the limit of an existing quota can be edited. */
function QuotaForm({ row, onClose }: FormProps<Quota>) {
  const [draft, setDraft] = useState(NEW);
  const [name, setName] = useState(row?.quota ?? 'producer_byte_rate');
  const [text, setText] = useState(row === undefined ? '' : String(row.value));
  const isBytes = name.endsWith('_byte_rate');
  const value = isBytes ? (parseBytes(text) ?? Number(text)) : Number(text);
  const quota: Quota = { ...(row ?? entityOf(draft)), quota: name, value };
  const change = (next: Draft): void => {
    setDraft(next);
    if (next.subject === 'ip') setName(IP_QUOTA);
    else if (name === IP_QUOTA) setName('producer_byte_rate');
  };
  return (
    <ChangeDialog
      title={row === undefined ? 'Create quota' : `Change the quota for ${entityText(row)}`}
      action={row === undefined ? 'Create quota' : 'Save'}
      command={value > 0 && nameFault(draft) === undefined ? commands.value.setQuota(quota) : undefined}
      change={{ method: 'POST', url: '/api/quotas', body: quota }}
      hasOwnTable
      done={`The limit for ${entityText(quota)} is ${quotaValueText(quota)}.`}
      onClose={onClose}
    >
      {row === undefined && (
        <>
          <SubjectFields draft={draft} onChange={change} />
          <Select
            label="Quota"
            value={name}
            options={Object.entries(QUOTAS).filter(([each]) => (each === IP_QUOTA) === (draft.subject === 'ip'))}
            onChange={setName}
          />
        </>
      )}
      <TextField
        label={row === undefined ? 'Limit' : (QUOTAS[name] ?? visibleText(name))}
        placeholder={isBytes ? 'e.g. 10MiB' : undefined}
        value={text}
        onInput={setText}
        hint={value > 0 ? `${quotaValueText(quota)} on each broker` : undefined}
        fault={
          text === '' || value > 0 ? undefined : `Enter a number above 0${isBytes ? ', or a size such as 10MiB' : ''}.`
        }
        isRequired
        hasFocus={row !== undefined}
      />
    </ChangeDialog>
  );
}

function SubjectFields({ draft, onChange }: { draft: Draft; onChange: (draft: Draft) => void }) {
  const { subject } = draft;
  const field = (part: 'user' | 'clientId' | 'ip', label: string) => (
    <TextField
      label={label}
      value={draft[part]}
      onInput={(text) => onChange({ ...draft, [part]: text })}
      fault={part === 'user' ? nameFault(draft) : undefined}
      placeholder="Leave empty for the default quota"
    />
  );
  return (
    <>
      <Select
        label="For"
        value={subject}
        options={[
          ['user', 'A user'],
          ['clientId', 'A client id'],
          ['both', 'A user with a client id'],
          ['ip', 'An IP address'],
        ]}
        onChange={(next) => onChange({ ...draft, subject: next })}
      />
      {(subject === 'user' || subject === 'both') && field('user', 'User')}
      {(subject === 'clientId' || subject === 'both') && field('clientId', 'Client id')}
      {subject === 'ip' && field('ip', 'IP address')}
    </>
  );
}

function DeleteQuota({ row, onClose }: DeleteProps<Quota>) {
  const { value: _, ...body } = row;
  return (
    <ChangeDialog
      title={`Delete the quota for ${entityText(row)}`}
      action="Delete quota"
      command={commands.value.removeQuota(body)}
      isDangerous
      change={{ method: 'DELETE', url: '/api/quotas', body }}
      hasOwnTable
      done={`Deleted the quota for ${entityText(row)}.`}
      onClose={onClose}
    >
      <p>
        {QUOTAS[row.quota] ?? visibleText(row.quota)}: {quotaValueText(row)}
      </p>
    </ChangeDialog>
  );
}
