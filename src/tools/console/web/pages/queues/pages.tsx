import { location, setQuery } from '../../browser/location.ts';
import { Button } from '../../components/controls.tsx';
import { Toolbar } from '../../components/page.tsx';

/** Moves through a list with the URL's `cursor`. `next` is undefined on the last page. */
export function Pages({ next }: { next: string | undefined }) {
  const { cursor } = location.value.query;
  if (!cursor && next === undefined) return null;
  return (
    <Toolbar>
      {cursor && <Button onClick={() => setQuery({ cursor: undefined })}>First page</Button>}
      {next !== undefined && <Button onClick={() => setQuery({ cursor: next })}>Next page</Button>}
    </Toolbar>
  );
}
