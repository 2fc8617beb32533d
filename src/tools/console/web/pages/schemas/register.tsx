import { useState } from 'preact/hooks';
import type { NewSchema, RegisteredVersion, SchemaCheck, SchemaReference, SchemaType } from '../../../api/api-types.ts';
import { ApiError, asApiError, request } from '../../browser/api.ts';
import { navigate } from '../../browser/location.ts';
import { commands } from '../../browser/session.ts';
import { Button, Segments, TextArea, TextField } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { ErrorMessage, Message } from '../../components/messages.tsx';
import { Toolbar } from '../../components/page.tsx';
import { readableSchema, typeName } from '../../model/schema-text.ts';
import { buildUrl } from '../../model/url.ts';
import { visibleText } from '../../model/visible-text.ts';

const TYPES: readonly SchemaType[] = ['AVRO', 'PROTOBUF', 'JSON'];

interface RegisterDialogProps {
  /** If omitted, the user enters the subject. */
  readonly subject?: string;
  /** The version to start from. */
  readonly base?: NewSchema;
  readonly onClose: () => void;
}

export function RegisterDialog({ subject: given, base, onClose }: RegisterDialogProps) {
  const [typedSubject, setSubject] = useState('');
  const subject = given ?? typedSubject.trim();
  const [type, setType] = useState(base?.type ?? 'AVRO');
  const [schema, setSchema] = useState(() => (base === undefined ? '' : readableSchema(base)));
  const [references, setReferences] = useState(base?.references ?? []);
  const [checked, setChecked] = useState<{ readonly draft: string; readonly result: SchemaCheck | ApiError }>();
  const body: NewSchema = { type, schema, references };
  // A check result is only shown until the form changes.
  const draft = JSON.stringify([subject, body]);
  const isComplete = subject !== '' && schema.trim() !== '';
  const post = <T,>(route: string) =>
    request<T>(buildUrl(['api', 'subjects', subject, route]), { method: 'POST', body });
  const check = async () => setChecked({ draft, result: await post<SchemaCheck>('check').catch(asApiError) });
  const register = async (): Promise<RegisteredVersion> => {
    setChecked(undefined);
    const registered = await post<RegisteredVersion>('versions');
    navigate(buildUrl(['schemas', subject], { version: String(registered.version) }));
    return registered;
  };
  return (
    <ChangeDialog
      title={given === undefined ? 'Register a schema' : `New version of ${given}`}
      action="Register"
      isWide
      command={isComplete ? commands.value.registerSchema(subject, body) : undefined}
      change={{ method: 'POST', url: buildUrl(['api', 'subjects', subject, 'versions']), body }}
      hasOwnTable
      onApply={register}
      done={({ version, id, isUnchanged, warnings }) => {
        const outcome = isUnchanged ? 'Nothing was changed: the schema is already' : 'Registered as';
        return [`${outcome} version ${version}, with id ${id}.`, ...warningLines(warnings)].join(' ');
      }}
      onClose={onClose}
    >
      {given === undefined && (
        <TextField
          label="Subject"
          hint="Serializers use TOPIC-value and TOPIC-key."
          value={typedSubject}
          onInput={setSubject}
          isRequired
          hasFocus
        />
      )}
      <Segments label="Format" value={type} options={TYPES.map((each) => [each, typeName(each)])} onChange={setType} />
      <TextArea label="Schema" rows={12} value={schema} onInput={setSchema} />
      <ReferenceFields references={references} onChange={setReferences} />
      <Toolbar>
        <Button onClick={() => setReferences([...references, { name: '', subject: '', version: 1 }])}>
          Add reference
        </Button>
        <Button isDisabled={!isComplete} onClick={() => void check()}>
          Check compatibility
        </Button>
      </Toolbar>
      {checked?.draft === draft && <CheckResult result={checked.result} />}
    </ChangeDialog>
  );
}

function CheckResult({ result }: { result: SchemaCheck | ApiError }) {
  if (result instanceof ApiError) return <ErrorMessage error={result} />;
  return (
    <Message tone={result.isCompatible ? 'good' : 'bad'}>
      <p>{result.isCompatible ? 'The schema is compatible.' : 'The registry would reject this schema.'}</p>
      {[...result.reasons, ...warningLines(result.warnings)].map((reason) => (
        <p key={reason}>{visibleText(reason)}</p>
      ))}
    </Message>
  );
}

function warningLines(warnings: readonly string[] = []): string[] {
  return warnings.map((each) => `Warning: ${visibleText(each)}`);
}

interface ReferenceFieldsProps {
  readonly references: readonly SchemaReference[];
  readonly onChange: (references: readonly SchemaReference[]) => void;
}

function ReferenceFields({ references, onChange }: ReferenceFieldsProps) {
  if (references.length === 0) return null;
  return (
    <div class="headers">
      {references.map((reference, index) => {
        const change = (fields: Partial<SchemaReference>) =>
          onChange(references.with(index, { ...reference, ...fields }));
        return (
          <div key={index} class="form-row">
            <TextField label="Type or import" value={reference.name} onInput={(name) => change({ name })} isRequired />
            <TextField
              label="In subject"
              value={reference.subject}
              onInput={(subject) => change({ subject })}
              isRequired
            />
            <TextField
              label="Version"
              type="number"
              min={1}
              value={reference.version === 0 ? '' : String(reference.version)}
              onInput={(version) => change({ version: Number(version) })}
              isRequired
            />
            <Button
              kind="plain"
              icon="close"
              label="Remove the reference"
              onClick={() => onChange(references.toSpliced(index, 1))}
            />
          </div>
        );
      })}
    </div>
  );
}
