import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type {
  BrowsedRecord,
  DataInput,
  NewRecord,
  ProducedRecord,
  RecordData,
  SchemaChoice,
  TopicSchemas,
} from '../../../api/api-types.ts';
import { request } from '../../browser/api.ts';
import { commands } from '../../browser/session.ts';
import { Button, Select, TextArea, TextField } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { originsOf } from '../../model/dead-letter-origins.ts';
import { keepLineEnds } from '../../model/record-text.ts';
import { indentedJson } from '../../model/schema-text.ts';
import { buildUrl } from '../../model/url.ts';
import { useTopicSchemas } from '../topics/schemas.tsx';
import { DestinationFields, useDestination } from './destination.tsx';
import { SchemaFields } from './schema-fields.tsx';

/** A key or value being edited. For a new record, an empty key is sent as null. */
interface Draft {
  readonly form: 'text' | 'base64' | 'null' | 'schema';
  readonly text: string;
  /** Only used if `form` is `schema`. */
  readonly schema?: SchemaChoice;
}

interface HeaderDraft extends Draft {
  readonly key: string;
}

function draftOf(data: RecordData | null | undefined): Draft {
  if (data === undefined) return { form: 'text', text: '' };
  if (data === null) return { form: 'null', text: '' };
  return { form: data.kind === 'binary' ? 'base64' : 'text', text: data.text };
}

/**
 * A record is edited as JSON if it can be re-encoded with the same schema: either by subject, or with the console's
 * schema file, which writes no id.
 */
function decodedDraftOf(data: RecordData | null | undefined): Draft {
  if (typeof data?.decoded?.json !== 'string') return draftOf(data);
  const { json, type, id, subject, version, message } = data.decoded;
  const hasSchema = type === 'AVRO' || type === 'PROTOBUF' || type === 'JSON';
  if (!hasSchema || (id !== null && subject === null)) return draftOf(data);
  const schema = { subject: subject ?? undefined, version: version ?? undefined, message: message ?? undefined };
  return { form: 'schema', text: indentedJson(json), schema };
}

function isSameData(a: Draft, b: Draft): boolean {
  return a.form === b.form && (a.form === 'null' || a.text === b.text);
}

/** An unedited key or value is sent as it is stored, because encoding its JSON again can produce different bytes. */
function sentDraftOf(draft: Draft, original: RecordData | null | undefined): Draft {
  if (draft.form !== 'schema') return draft;
  const initial = decodedDraftOf(original);
  const isUnedited = isSameData(draft, initial) && JSON.stringify(draft.schema) === JSON.stringify(initial.schema);
  return isUnedited ? draftOf(original) : draft;
}

function schemaOf({ form, schema = {} }: Draft): SchemaChoice | undefined {
  return form === 'schema' ? schema : undefined;
}

/**
 * Whether the header holds the original record's schema id. A re-encoded key or value carries its id in a prefix
 * instead.
 */
function isOutdated(header: string, key: Draft, value: Draft): boolean {
  return (
    (header === '__key_schema_id' && key.form === 'schema') ||
    (header === '__value_schema_id' && value.form === 'schema')
  );
}

function inputOf({ form, text }: Draft): DataInput {
  if (form === 'null') return null;
  return form === 'base64' ? { base64: text.trim() } : text;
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

export function SendDialog({ record, onClose, ...current }: SendDialogProps) {
  const [topic, setTopic] = useState(current.topic);
  const destination = useDestination(topic, current);
  const { partitions = 0 } = destination;
  const [chosenPartition, setPartition] = useState<string>();
  const [key, setKey] = useState(() => decodedDraftOf(record?.key));
  const [value, setValue] = useState(() => decodedDraftOf(record?.value));
  const [headers, setHeaders] = useState<readonly HeaderDraft[]>(() =>
    (record?.headers ?? []).map((header) => ({ key: header.key, ...draftOf(header.value) })),
  );
  // Keep the original partition, because the original producer may have used a different partitioner.
  const hasSameKey = record !== undefined && isSameData(key, decodedDraftOf(record.key));
  const origin = topic === current.topic ? record : record && originsOf(record).find((each) => each.topic === topic);
  const kept =
    hasSameKey && origin?.partition !== undefined && origin.partition < partitions ? origin.partition : undefined;
  const partition = chosenPartition ?? String(kept ?? '');
  const [sentKey, sentValue] = [sentDraftOf(key, record?.key), sentDraftOf(value, record?.value)];
  // The current topic's schemas decoded the record, and the destination's schemas encode what the user edits.
  const decoding = useSchemaSource(current.topic);
  const encoding = useSchemaSource(partitions > 0 ? topic : current.topic);
  const hasKey = record !== undefined || key.text !== '';
  const draft: NewRecord = {
    partition: partition === '' ? undefined : Number(partition),
    // An empty field means a null key, because users rarely want a zero-length key.
    key: hasKey ? inputOf(sentKey) : null,
    value: inputOf(sentValue),
    keySchema: hasKey ? schemaOf(sentKey) : undefined,
    valueSchema: schemaOf(sentValue),
    headers: headers
      .filter((header) => !isOutdated(header.key, sentKey, sentValue))
      .map((header) => ({ key: header.key, value: inputOf(header) })),
  };
  const isValid = partitions > 0 && [key, value, ...headers].every((each) => faultOf(each) === undefined);
  return (
    <ChangeDialog
      title={record === undefined ? `Send a record to ${topic}` : `Send record ${record.offset} again`}
      action="Send"
      isWide
      command={isValid ? commands.value.sendRecords(topic, [draft], encoding.schemas) : undefined}
      change="only adds"
      onApply={() =>
        request<ProducedRecord[]>(buildUrl(['api', 'topics', topic, 'records']), {
          method: 'POST',
          body: { records: [draft] },
        })
      }
      done={([sent]) =>
        `Sent the record to partition ${sent?.partition} ${topic === current.topic ? '' : `of ${topic} `}at offset ${sent?.offset}.`
      }
      onClose={onClose}
    >
      {record !== undefined && (
        <DestinationFields
          record={record}
          destination={destination}
          onChange={(chosen) => {
            setTopic(chosen);
            setPartition(undefined);
          }}
        />
      )}
      <DataFields
        {...(sentKey === key ? encoding : decoding)}
        part="key"
        isNew={record === undefined}
        rows={1}
        draft={key}
        onChange={setKey}
        hint={hasKey ? undefined : 'Optional'}
      />
      <DataFields
        {...(sentValue === value ? encoding : decoding)}
        part="value"
        isNew={record === undefined}
        rows={8}
        draft={value}
        onChange={setValue}
        hint={jsonHint(value)}
      />
      <HeaderFields headers={headers} onChange={setHeaders} />
      <Select
        label="Partition"
        value={partition}
        hint={
          kept !== undefined
            ? `The original is in partition ${kept}. Ordering is only guaranteed within a partition.`
            : undefined
        }
        options={[
          ['', 'Chosen by the key'],
          ...Array.from({ length: partitions }, (_, index) => [String(index), String(index)] as const),
        ]}
        onChange={setPartition}
      />
    </ChangeDialog>
  );
}

function useSchemaSource(topic: string): Pick<DataFieldsProps, 'topic' | 'schemas'> {
  return { topic, schemas: useTopicSchemas(topic).data };
}

interface DataFieldsProps {
  readonly topic: string;
  readonly part: 'key' | 'value';
  readonly schemas: TopicSchemas | undefined;
  readonly isNew: boolean;
  readonly rows: number;
  readonly draft: Draft;
  readonly hint?: string;
  readonly onChange: (draft: Draft) => void;
}

function DataFields({ topic, part, schemas, isNew, rows, draft, hint, onChange }: DataFieldsProps) {
  const isNull = draft.form === 'null';
  const file = schemas?.[part].file ?? null;
  const usual = { subject: file === null ? schemas?.[part].subjects[0]?.name : undefined };
  const hasSchema = file !== null || usual.subject !== undefined;
  useLayoutEffect(() => {
    if (isNew && hasSchema && draft.form === 'text' && draft.text === '')
      onChange({ form: 'schema', text: '', schema: usual });
  }, [hasSchema]);
  const lastExample = useRef('');
  const takeExample = (text: string): void => {
    // Never overwrite text that the user has entered.
    if (draft.text === '' || draft.text === lastExample.current) onChange({ ...draft, text });
    lastExample.current = text;
  };
  const offersSchema = schemas?.hasRegistry || file !== null || draft.form === 'schema';
  return (
    <>
      <div class="data-fields">
        <TextArea
          label={part === 'key' ? 'Key' : 'Value'}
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
            ...(offersSchema ? [['schema', 'Schema'] as const] : []),
          ]}
          onChange={(form) => onChange({ schema: usual, ...draft, form })}
        />
      </div>
      {draft.form === 'schema' && (
        <SchemaFields
          topic={topic}
          part={part}
          choice={draft.schema ?? {}}
          file={file}
          onChange={(schema) => onChange({ ...draft, schema })}
          onExample={takeExample}
        />
      )}
    </>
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
