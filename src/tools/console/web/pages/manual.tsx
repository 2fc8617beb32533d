/** A page of the manual, which findings and errors link to. */
import { useEffect } from 'preact/hooks';
import type { ManualPage as Source } from '../../api/api-types.ts';
import { anchorOf } from '../../api/manual-pages.ts';
import { location } from '../browser/location.ts';
import { useResource } from '../browser/resource.ts';
import { Loaded } from '../components/messages.tsx';
import { Page } from '../components/page.tsx';
import { Link } from '../components/text.tsx';
import { type Block, blocksOf, spansOf } from '../model/manual.ts';
import { buildUrl, type Query } from '../model/url.ts';

export function ManualPage({ params: { name = '' } }: { params: Query }) {
  const { section } = location.value.query;
  const source = useResource<Source>(buildUrl(['api', 'manual', name]));
  const { markdown = '', path = '' } = source.data ?? {};
  useEffect(() => document.getElementById(`manual-${section}`)?.scrollIntoView(), [markdown, section]);
  const [title, ...blocks] = blocksOf(markdown);
  return (
    <Page title={title?.kind === 'heading' ? title.text : 'Manual'}>
      <Loaded resource={source}>
        {() => (
          <article class="manual">
            {blocks.map((block, index) => (
              <ManualBlock key={index} block={block} path={path} />
            ))}
          </article>
        )}
      </Loaded>
    </Page>
  );
}

function ManualBlock({ block, path }: { block: Block; path: string }) {
  const inline = (markdown: string) =>
    spansOf(markdown, path).map(({ text, href, style: Tag }) =>
      href ? <Link href={href}>{text}</Link> : Tag ? <Tag>{text}</Tag> : text,
    );
  switch (block.kind) {
    case 'heading':
      return <h2 id={`manual-${anchorOf(block.text)}`}>{inline(block.text)}</h2>;
    case 'paragraph':
      return <p>{inline(block.text)}</p>;
    case 'code':
      return <pre class="payload wraps">{block.text}</pre>;
    case 'list': {
      const items = block.items.map((item) => <li>{inline(item)}</li>);
      return block.start === undefined ? <ul>{items}</ul> : <ol start={block.start}>{items}</ol>;
    }
    case 'table':
      return (
        <table>
          {block.rows.map((row, index) => (
            <tr>{row.map((cell) => (index === 0 ? <th>{inline(cell)}</th> : <td>{inline(cell)}</td>))}</tr>
          ))}
        </table>
      );
  }
}
