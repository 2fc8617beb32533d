import { useState } from 'preact/hooks';
import { typedValue } from '../../../../common/base/text/config-value.ts';
import type { ChangeConfigsRequest, ConfigEntry, ConfigResourceType } from '../../api/api-types.ts';
import { allowsChanges, commands } from '../browser/session.ts';
import { Button, Check, Select, TextField } from '../components/controls.tsx';
import { ChangeDialog, Dialog } from '../components/dialog.tsx';
import { Facts } from '../components/page.tsx';
import { Name } from '../components/text.tsx';
import { helpParagraphs } from '../model/config-help.ts';
import { typedMeaning } from '../model/config-meaning.ts';
import { buildUrl } from '../model/url.ts';
import { visibleText } from '../model/visible-text.ts';

interface ConfigDialogProps {
  readonly type: ConfigResourceType;
  /** The name of the topic or group, or the id of the broker. */
  readonly resource: string;
  readonly entry: ConfigEntry;
  readonly onClose: () => void;
}

/** What a config means, where its value comes from, and a field to change it. */
export function ConfigDialog(props: ConfigDialogProps) {
  const { entry, onClose } = props;
  // A config that has no effect can only be removed.
  const isChangeable = !entry.isReadOnly && (entry.withoutEffect === null || entry.source === props.type);
  if (isChangeable && allowsChanges()) return <ConfigForm {...props} />;
  return (
    <Dialog label={entry.name} onClose={onClose}>
      <div class="content">
        <h2>
          <Name>{entry.name}</Name>
        </h2>
        <Explanation entry={entry} />
        {entry.isReadOnly && entry.withoutEffect === null && (
          <p class="quiet">This config is set in the configuration file, and changing it requires a restart.</p>
        )}
        <div class="actions">
          <Button onClick={onClose}>Close</Button>
        </div>
      </div>
    </Dialog>
  );
}

function ConfigForm({ type, resource, entry, onClose }: ConfigDialogProps) {
  const { name, source, synonyms } = entry;
  const [text, setText] = useState(entry.value ?? '');
  const { value } = typedValue(name, text);
  const [isReset, setReset] = useState(false);
  // Brokers accept the balancer's configs only for the whole cluster.
  const isClusterWide = source === 'all brokers' || (name.startsWith('sluice.balancer.') && source !== 'broker');
  const [isForAll, setForAll] = useState(type === 'broker' && isClusterWide);
  const ofAll = synonyms.find((each) => each.source === 'all brokers' && each.name === name);
  const [target, current] = isForAll ? ['', ofAll?.value] : [resource, entry.value ?? ''];
  const change: ChangeConfigsRequest = isReset ? { reset: [name] } : { set: { [name]: value ?? text } };
  const isChanged = isReset || (value !== undefined && value !== current && (text !== '' || entry.value !== null));
  const where = isForAll ? ' for all brokers' : '';
  const onScope = (isChecked: boolean): void => {
    setForAll(isChecked);
    setReset(false);
  };
  return (
    <ChangeDialog
      title={name}
      action="Save"
      command={isChanged ? commands.value.changeConfigs(type, target, change) : undefined}
      change={{ method: 'PATCH', url: buildUrl(['api', 'configs', type, target]), body: change }}
      done={isReset ? `${name} was reset to its default${where}.` : `${name} was updated${where}.`}
      onClose={onClose}
    >
      <Explanation entry={entry} />
      {!isReset && entry.withoutEffect === null && <ValueField entry={entry} value={text} onInput={setText} />}
      {type === 'broker' && <Check label="Apply to all brokers" isChecked={isForAll} onChange={onScope} />}
      {isForAll && (
        <p class="quiet">
          A broker that has its own value keeps it{source === 'broker' && `, as broker ${resource} does`}.
        </p>
      )}
      {(isForAll ? ofAll !== undefined : source === type) && (
        <Check label="Use the default" isChecked={isReset} onChange={setReset} />
      )}
    </ChangeDialog>
  );
}

interface ValueFieldProps {
  readonly entry: ConfigEntry;
  readonly value: string;
  readonly onInput: (value: string) => void;
}

function ValueField({ entry: { name, type, isSensitive }, value, onInput }: ValueFieldProps) {
  if (type === 'boolean') {
    return (
      <Select
        label="Value"
        value={value}
        options={[
          ['true', 'true'],
          ['false', 'false'],
        ]}
        onChange={onInput}
      />
    );
  }
  const typed = typedValue(name, value);
  return (
    <TextField
      label="Value"
      type={isSensitive ? 'password' : 'text'}
      value={value}
      onInput={onInput}
      hint={typedMeaning(name, value)}
      fault={value === '' ? undefined : typed.fault}
      hasFocus
    />
  );
}

/** Shows the config's documentation and its synonyms in order of precedence. */
function Explanation({ entry: { documentation, synonyms, withoutEffect } }: { entry: ConfigEntry }) {
  return (
    <>
      {helpParagraphs(documentation).map((paragraph) => (
        <p key={paragraph}>{visibleText(paragraph)}</p>
      ))}
      {withoutEffect !== null && <p>This config has no effect, because {withoutEffect}.</p>}
      <Facts
        facts={synonyms.map(({ name, value, source }) => [
          source,
          <>
            <Name>{name}</Name> = {value === null ? <span class="quiet">hidden</span> : <Name>{value}</Name>}
          </>,
        ])}
      />
    </>
  );
}
