import { useState } from 'preact/hooks';
import type { GroupDetails } from '../../../api/api-types.ts';
import { request } from '../../browser/api.ts';
import { navigate } from '../../browser/location.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { Message } from '../../components/messages.tsx';
import { plural } from '../../model/format.ts';
import { buildUrl } from '../../model/url.ts';
import { RedriveWarning } from './redrive.tsx';
import { ResetDialog } from './reset.tsx';

export function GroupActions({ group }: { group: GroupDetails }) {
  const [action, setAction] = useState<'reset' | 'delete'>();
  const onClose = (): void => setAction(undefined);
  if (!allowsChanges()) return null;
  return (
    <>
      {group.topics.length > 0 && <Button onClick={() => setAction('reset')}>Reset offsets</Button>}
      <Button kind="danger" onClick={() => setAction('delete')}>
        Delete group
      </Button>
      {action === 'reset' && <ResetDialog group={group} onClose={onClose} />}
      {action === 'delete' && <DeleteDialog group={group} onClose={onClose} />}
    </>
  );
}

function DeleteDialog({ group, onClose }: { group: GroupDetails; onClose: () => void }) {
  const { id, members, redriveOf } = group;
  const remove = async (): Promise<void> => {
    await request(buildUrl(['api', 'groups', id]), { method: 'DELETE', body: {} });
    navigate('/groups');
  };
  return (
    <ChangeDialog
      title={`Delete group ${id}`}
      action="Delete group"
      command={commands.value.deleteGroup(id)}
      isDangerous
      typedName={id}
      onApply={remove}
      done={`Group ${id} is deleted.`}
      onClose={onClose}
    >
      <RedriveWarning group={group} />
      {redriveOf === undefined && (
        <p>
          This deletes the committed offsets. New consumers of the group start where their configuration
          (auto.offset.reset) says.
        </p>
      )}
      {(members ?? 0) > 0 && (
        <Message tone="warning">
          <p>The group has {plural(members!, 'member')}. Stop its consumers first.</p>
        </Message>
      )}
    </ChangeDialog>
  );
}
