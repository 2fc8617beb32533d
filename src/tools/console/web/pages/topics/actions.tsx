import { useState } from 'preact/hooks';
import type { TopicDetails } from '../../../api/api-types.ts';
import { navigate } from '../../browser/location.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { Button, Menu, TextField } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { plural } from '../../model/format.ts';
import { buildUrl } from '../../model/url.ts';
import { ExportDialog } from '../records/export.tsx';
import { ImportDialog } from '../records/import.tsx';
import { SendDialog } from '../records/send.tsx';

type Action = 'send' | 'import' | 'export' | 'partitions' | 'empty' | 'delete';

const ONLY_COMPACTED = 'The topic is compacted, and its cleanup.policy does not include delete.';

interface ActionProps {
  readonly topic: TopicDetails;
  readonly onClose: () => void;
}

export function TopicActions({ topic }: { topic: TopicDetails }) {
  const [action, setAction] = useState<Action>();
  const onClose = (): void => setAction(undefined);
  // Brokers reject DeleteRecords for compact-only topics.
  const whyDisabled = topic.retention?.compacts && !topic.retention.deletes ? ONLY_COMPACTED : undefined;
  if (!allowsChanges()) {
    return (
      <>
        <Button onClick={() => setAction('export')}>Export records</Button>
        {action === 'export' && <ExportDialog topic={topic.name} onClose={onClose} />}
      </>
    );
  }
  return (
    <>
      <Button kind="primary" onClick={() => setAction('send')}>
        Send record
      </Button>
      <Menu
        label="Other actions"
        items={[
          { label: 'Import records', onClick: () => setAction('import') },
          { label: 'Export records', onClick: () => setAction('export') },
          { label: 'Add partitions', onClick: () => setAction('partitions') },
          { label: 'Delete all records', isDangerous: true, whyDisabled, onClick: () => setAction('empty') },
          { label: 'Delete topic', isDangerous: true, onClick: () => setAction('delete') },
        ]}
      />
      {action === 'send' && <SendDialog topic={topic.name} partitions={topic.partitions} onClose={onClose} />}
      {action === 'import' && <ImportDialog topic={topic.name} onClose={onClose} />}
      {action === 'export' && <ExportDialog topic={topic.name} onClose={onClose} />}
      {action === 'partitions' && <AddPartitionsDialog topic={topic} onClose={onClose} />}
      {action === 'empty' && <EmptyDialog topic={topic} onClose={onClose} />}
      {action === 'delete' && <DeleteDialog topic={topic} onClose={onClose} />}
    </>
  );
}

function AddPartitionsDialog({ topic: { name, partitions }, onClose }: ActionProps) {
  const [text, setText] = useState(String(partitions + 1));
  const count = Number(text);
  const isHigher = Number.isInteger(count) && count > partitions;
  return (
    <ChangeDialog
      title={`Add partitions to ${name}`}
      action="Add partitions"
      command={isHigher ? commands.value.addPartitions(name, { count }) : undefined}
      change={{ method: 'POST', url: buildUrl(['api', 'topics', name, 'partitions']), body: { count } }}
      done={`Topic ${name} now has ${plural(count, 'partition')}.`}
      onClose={onClose}
    >
      <TextField
        label="Partitions"
        type="number"
        min={partitions + 1}
        value={text}
        onInput={setText}
        fault={isHigher ? undefined : `Enter a number higher than ${partitions}.`}
        hasFocus
      />
    </ChangeDialog>
  );
}

function EmptyDialog({ topic, onClose }: ActionProps) {
  const { name } = topic;
  return (
    <ChangeDialog
      title={`Delete all records of ${name}`}
      action="Delete records"
      command={commands.value.emptyTopic(name)}
      isDangerous
      typedName={name}
      change={{ method: 'POST', url: buildUrl(['api', 'topics', name, 'empty']) }}
      done={`Deleted the previewed records of ${name}.`}
      onClose={onClose}
    />
  );
}

function DeleteDialog({ topic, onClose }: ActionProps) {
  const { name } = topic;
  return (
    <ChangeDialog
      title={`Delete topic ${name}`}
      action="Delete topic"
      command={commands.value.deleteTopic(name)}
      isDangerous
      typedName={name}
      change={{ method: 'DELETE', url: buildUrl(['api', 'topics', name]) }}
      onApplied={() => navigate('/topics')}
      done={`Deleted topic ${name}.`}
      onClose={onClose}
    />
  );
}
