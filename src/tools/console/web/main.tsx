import '@preact/signals';
import { render } from 'preact';
import { location, setPages } from './browser/location.ts';
import { preload } from './browser/resource.ts';
import { loadSession, session, sessionError } from './browser/session.ts';
import { Empty, ErrorMessage, Loading } from './components/messages.tsx';
import { Page } from './components/page.tsx';
import { Shell } from './components/shell.tsx';
import { Link } from './components/text.tsx';
import { VisibilityProvider } from './components/visibility.tsx';
import { matchPath } from './model/url.ts';
import { LoginPage } from './pages/login.tsx';
import { routes } from './routes.tsx';

function Console() {
  if (session.value === undefined) {
    const error = sessionError.value;
    return (
      <div class="login">
        {error === undefined ? <Loading /> : <ErrorMessage error={error} onRetry={() => void loadSession()} />}
      </div>
    );
  }
  if (session.value.login === 'required') return <LoginPage session={session.value} />;
  // The key discards one user's dialogs and records when another tab logs in as someone else.
  return (
    <VisibilityProvider key={session.value.user}>
      <Shell session={session.value} routes={routes}>
        <CurrentPage />
      </Shell>
    </VisibilityProvider>
  );
}

function CurrentPage() {
  const { path } = location.value;
  for (const { path: pattern, page: PageOfRoute } of routes) {
    const params = matchPath(pattern, path);
    // The key resets the state of the page when the URL names another topic, group, broker or transaction.
    if (params !== undefined) return <PageOfRoute key={path.slice(0, 2).join('/')} params={params} />;
  }
  return (
    <Page title="Page not found">
      <Empty title="This URL does not match a console page">
        <Link href="/">Go to the overview</Link>
      </Empty>
    </Page>
  );
}

void loadSession();
const firstList = routes.find(({ path }) => matchPath(path, location.value.path) !== undefined)?.list;
if (firstList !== undefined) preload(firstList);
setPages(routes.map(({ path }) => path));
render(<Console />, document.getElementById('console')!);
