import { useState } from 'preact/hooks';
import type { BrowsedRecord, DataInput, NewRecord, ProducedRecord, RecordData } from '../../../api/api-types.ts';
import { request } from '../../browser/api.ts';
import { commands } from '../../browser/session.ts';
import { Button, Select, TextArea, TextField } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { keepLineEnds } from '../../model/record-text.ts';
import { buildUrl } from '../../model/url.ts';

/** A key or value while it is being edited. The keys of new records are null if they have no text. */
interface Draft {
  readonly form: 'text' | 'base64' | 'null';
  readonly text: string;
}

interface HeaderDraft extends Draft {
  readonly key: string;
}

function draftOf(data: RecordData | null | undefined): Draft {
  if (data === undefined) return { form: 'text', text: '' };
  if (data === null) return { form: 'null', text: '' };
  return { form: data.kind === 'binary' ? 'base64' : 'text', text: data.text };
}

function inputOf({ form, text }: Draft): DataInput {
  if (form === 'null') return null;
  return form === 'text' ? text : { base64: text.trim() };
}

function faultOf({ form, text }: Draft): string | undefined {
  if (form !== 'base64') return undefined;
  try {
    atob(text);
    return undefined;
  } catch {
    return 'This is not base64.';
  }
}

/** Text that looks like JSON is probably meant to be JSON. */
function jsonHint({ form, text }: Draft): string | undefined {
  if (form !== 'text' || !/^\s*[[{]/.test(text)) return undefined;
  try {
    JSON.parse(text);
    return 'Valid JSON';
  } catch (error) {
    return `Not valid JSON: ${(error as Error).message}`;
  }
}

interface SendDialogProps {
  readonly topic: string;
  readonly partitions: number;
  /** A record to edit and send again. */
  readonly record?: BrowsedRecord;
  readonly onClose: () => void;
}

export function SendDialog({ topic, partitions, record, onClose }: SendDialogProps) {
  const [partition, setPartition] = useState('');
  const [key, setKey] = useState(() => draftOf(record?.key));
  const [value, setValue] = useState(() => draftOf(record?.value));
  const [headers, setHeaders] = useState<readonly HeaderDraft[]>(() =>
    (record?.headers ?? []).map((header) => ({ key: header.key, ...draftOf(header.value) })),
  );
  const draft: NewRecord = {
    partition: partition === '' ? undefined : Number(partition),
    // An empty field means a null key, because users rarely want a zero-length key.
    key: record === undefined && key.text === '' ? null : inputOf(key),
    value: inputOf(value),
    headers: headers.map((header) => ({ key: header.key, value: inputOf(header) })),
  };
  const isValid = [key, value, ...headers].every((each) => faultOf(each) === undefined);
  return (
    <ChangeDialog
      title={record === undefined ? `Send a record to ${topic}` : `Send record ${record.offset} again`}
      action="Send"
      isWide
      command={isValid ? commands.value.sendRecords(topic, [draft]) : undefined}
      onApply={() =>
        request<ProducedRecord[]>(buildUrl(['api', 'topics', topic, 'records']), {
          method: 'POST',
          body: { records: [draft] },
        })
      }
      done={([sent]) => `The record has offset ${sent?.offset} in partition ${sent?.partition}.`}
      onClose={onClose}
    >
      <DataFields
        label="Key"
        rows={1}
        draft={key}
        onChange={setKey}
        hint={record === undefined && key.text === '' ? 'Optional' : undefined}
      />
      <DataFields label="Value" rows={8} draft={value} onChange={setValue} hint={jsonHint(value)} />
      <HeaderFields headers={headers} onChange={setHeaders} />
      <Select
        label="Partition"
        value={partition}
        options={[
          ['', 'Chosen by the key'],
          ...Array.from({ length: partitions }, (_, index) => [String(index), String(index)] as const),
        ]}
        onChange={setPartition}
      />
    </ChangeDialog>
  );
}

interface DataFieldsProps {
  readonly label: string;
  readonly rows: number;
  readonly draft: Draft;
  readonly hint?: string;
  readonly onChange: (draft: Draft) => void;
}

function DataFields({ label, rows, draft, hint, onChange }: DataFieldsProps) {
  const isNull = draft.form === 'null';
  return (
    <div class="data-fields">
      <TextArea
        label={label}
        rows={rows}
        value={isNull ? '' : draft.text}
        placeholder={isNull ? 'null' : undefined}
        isDisabled={isNull}
        hint={hint}
        fault={faultOf(draft)}
        onInput={(text) => onChange({ ...draft, text: keepLineEnds(draft.text, text) })}
      />
      <Select
        label="Form"
        value={draft.form}
        options={[
          ['text', 'Text'],
          ['base64', 'Base64'],
          ['null', 'Null'],
        ]}
        onChange={(form) => onChange({ ...draft, form })}
      />
    </div>
  );
}

interface HeaderFieldsProps {
  readonly headers: readonly HeaderDraft[];
  readonly onChange: (headers: readonly HeaderDraft[]) => void;
}

function HeaderFields({ headers, onChange }: HeaderFieldsProps) {
  const change = (index: number, header: HeaderDraft): void => onChange(headers.with(index, header));
  return (
    <div class="headers">
      {headers.map((header, index) => (
        <div key={index} class="form-row">
          <TextField label="Header" value={header.key} onInput={(key) => change(index, { ...header, key })} />
          <TextField
            label={header.form === 'base64' ? 'Value as base64' : 'Value'}
            value={header.text}
            fault={faultOf(header)}
            placeholder={header.form === 'null' ? 'Null' : undefined}
            onInput={(text) => change(index, { ...header, text, form: header.form === 'null' ? 'text' : header.form })}
          />
          <Button
            kind="plain"
            icon="close"
            label="Remove the header"
            onClick={() => onChange(headers.filter((_, other) => other !== index))}
          />
        </div>
      ))}
      <Button onClick={() => onChange([...headers, { key: '', form: 'text', text: '' }])}>Add header</Button>
    </div>
  );
}
