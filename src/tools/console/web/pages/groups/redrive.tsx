import { Message } from '../../components/messages.tsx';
import { Link, Name } from '../../components/text.tsx';
import { buildUrl } from '../../model/url.ts';

export function RedriveNote({ owner }: { owner: string }) {
  return (
    <Message tone="quiet">
      <p>
        Sluice manages this group. Its offsets track which dead letters of <Name>{owner}</Name> have been redriven.
      </p>
      <p class="quiet">
        It does not need consumers. <Link href={buildUrl(['groups', owner])}>Show that group</Link>
      </p>
    </Message>
  );
}
