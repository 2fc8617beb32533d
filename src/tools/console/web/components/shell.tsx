import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import type { Session } from '../../api/api-types.ts';
import { type ApiError, asApiError } from '../browser/api.ts';
import { fullPath } from '../browser/base-path.ts';
import { location } from '../browser/location.ts';
import type { Route } from '../browser/route.ts';
import { logOut } from '../browser/session.ts';
import { theme } from '../browser/theme.ts';
import { Button, Segments } from './controls.tsx';
import { ExportError } from './export-error.tsx';
import { Icon } from './icon.tsx';
import { Message, Notices } from './messages.tsx';
import { SearchDialog } from './search.tsx';
import { firstAddress, Link, Name } from './text.tsx';

interface ShellProps {
  readonly session: Session;
  readonly routes: readonly Route[];
  readonly children: ComponentChildren;
}

/** Whether the key was pressed in a form field. */
function isTyping({ target }: KeyboardEvent): boolean {
  return target instanceof HTMLElement && target.matches('input, textarea, select');
}

/** The application layout: the navigation sidebar and the current page. */
export function Shell({ session, routes, children }: ShellProps) {
  const [isSearching, setSearching] = useState(false);
  const [isMenuOpen, setMenuOpen] = useState(false);
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      const isShortcut =
        (event.key === 'k' && (event.ctrlKey || event.metaKey)) || (event.key === '/' && !isTyping(event));
      if (event.key === 'Escape') setMenuOpen(false);
      if (!isShortcut || document.querySelector('dialog[open]') !== null) return;
      event.preventDefault();
      setSearching(true);
    };
    window.addEventListener('keydown', onKey);
    return () => window.removeEventListener('keydown', onKey);
  }, []);
  useEffect(() => setMenuOpen(false), [location.value]);
  return (
    <div class="shell">
      <a class="skip" href="#main">
        Skip to content
      </a>
      <div class="phone-bar">
        <Button
          kind="plain"
          icon="menu"
          label="Menu"
          isExpanded={isMenuOpen}
          onClick={() => setMenuOpen(!isMenuOpen)}
        />
        <Brand />
        <Button kind="plain" icon="search" label="Search topics and groups" onClick={() => setSearching(true)} />
      </div>
      <div class={`side ${isMenuOpen ? 'is-open' : ''}`}>
        <Brand />
        <button type="button" class="open-search" onClick={() => setSearching(true)}>
          <Icon name="search" />
          <span class="text">Search</span>
          <kbd>/</kbd>
        </button>
        <Navigation session={session} routes={routes} />
        <SidebarFooter session={session} />
      </div>
      {children}
      {isSearching && <SearchDialog onClose={() => setSearching(false)} />}
      <Notices />
      <ExportError />
    </div>
  );
}

function Brand() {
  return (
    <Link class="brand" href="/">
      <img src={fullPath('/assets/icon.svg')} alt="" />
      Sluice
    </Link>
  );
}

function Navigation({ session, routes }: { session: Session; routes: readonly Route[] }) {
  const section = location.value.path[0] ?? '';
  return (
    <nav class="navigation" aria-label="Pages">
      {routes
        .filter(
          ({ navigation, feature }) => navigation !== undefined && (feature === undefined || session.features[feature]),
        )
        .map(({ path, navigation }) => (
          <Link key={path} href={path} isCurrent={path.slice(1) === section}>
            {navigation}
          </Link>
        ))}
    </nav>
  );
}

function LogOut() {
  const [error, setError] = useState<ApiError>();
  return (
    <div>
      <button
        type="button"
        class="text-button"
        onClick={() => void logOut().catch((reason) => setError(asApiError(reason)))}
      >
        Log out
      </button>
      {error !== undefined && (
        <Message tone="bad">
          <p>You are still logged in. {error.message}</p>
        </Message>
      )}
    </div>
  );
}

function SidebarFooter({ session: { user, login, cluster, version, isReadOnly } }: { session: Session }) {
  return (
    <div class="side-end">
      {user !== null && (
        <div>
          Logged in as <Name>{user}</Name>
          {login === 'done' && <LogOut />}
        </div>
      )}
      {isReadOnly && <div>This console is read-only</div>}
      <Name>{firstAddress(cluster.bootstrap)}</Name>
      <Segments
        label="Theme"
        value={theme.value}
        options={[
          ['system', 'System'],
          ['light', 'Light'],
          ['dark', 'Dark'],
        ]}
        onChange={(value) => {
          theme.value = value;
        }}
      />
      <div>Sluice {version}</div>
    </div>
  );
}
