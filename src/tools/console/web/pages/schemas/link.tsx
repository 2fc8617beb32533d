import { Link, Name } from '../../components/text.tsx';
import { buildUrl } from '../../model/url.ts';

/** Without a version, the link leads to the latest one. */
export function SubjectLink({ subject, version }: { subject: string; version?: number | null }) {
  return (
    <Link href={buildUrl(['schemas', subject], { version: version?.toString() })}>
      <Name>{subject}</Name>
      {typeof version === 'number' && `, version ${version}`}
    </Link>
  );
}
