import { useState } from 'preact/hooks';
import type { TopicSummary } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { Button, TextField } from '../../components/controls.tsx';
import { Dialog } from '../../components/dialog.tsx';
import { useSeesAll } from '../../components/visibility.tsx';
import { matchesFilter } from '../../model/rows.ts';

const MAX_SUGGESTIONS = 50;

interface ChooseTopicDialogProps {
  readonly title: string;
  readonly onChoose: (topic: string) => void;
  readonly onClose: () => void;
}

/** Asks which topic to change, on pages that are not about one topic. */
export function ChooseTopicDialog({ title, onChoose, onClose }: ChooseTopicDialogProps) {
  const topics = useResource<TopicSummary[]>('/api/topics', Number.POSITIVE_INFINITY).data;
  const [name, setName] = useState('');
  const names = topics?.map((topic) => topic.name) ?? [];
  const matching = names.filter((each) => matchesFilter(each, name.trim()));
  const isUnknown = topics !== undefined && matching.length === 0;
  const unknownText = useSeesAll('topics') ? 'No topic has this name.' : 'No topic that you can see has this name.';
  return (
    <Dialog label={title} onClose={onClose}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          onChoose(name);
        }}
      >
        <h2>{title}</h2>
        <TextField
          label="Topic"
          value={name}
          onInput={setName}
          options={matching.slice(0, MAX_SUGGESTIONS)}
          fault={isUnknown ? unknownText : undefined}
          isRequired
          hasFocus
        />
        <div class="actions">
          <Button onClick={onClose}>Cancel</Button>
          <Button type="submit" kind="primary" isDisabled={!names.includes(name)}>
            Continue
          </Button>
        </div>
      </form>
    </Dialog>
  );
}
