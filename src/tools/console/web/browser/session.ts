import { computed, effect, signal } from '@preact/signals';
import type { LoginRequest, OidcLoginResponse, Session } from '../../api/api-types.ts';
import { EquivalentCommands } from '../../api/equivalent-commands.ts';
import { type ApiError, asApiError, loginsNeeded, request, requestAs } from './api.ts';
import { currentPath } from './base-path.ts';
import { notify } from './notices.ts';
import { forgetResources } from './resource.ts';

/** The current user and the cluster's features. Undefined until the server has responded. */
export const session = signal<Session | undefined>(undefined);
export const sessionError = signal<ApiError | undefined>(undefined);
/** Whether this tab has shown a user since it was loaded. */
export let hasLoggedIn = false;

function setSession(next: Session): void {
  const previous = session.peek();
  if (previous !== undefined && previous.user !== next.user) forgetResources();
  hasLoggedIn ||= next.user !== null;
  requestAs(next.user);
  session.value = next;
}

export async function loadSession(): Promise<void> {
  try {
    const next = await request<Session>('/api/session');
    const shown = session.peek()?.user;
    if (typeof shown === 'string' && next.user !== null && next.user !== shown)
      notify(`Another tab has logged in as ${next.user}.`);
    setSession(next);
    sessionError.value = undefined;
  } catch (error) {
    sessionError.value = asApiError(error);
  }
}

// Reload the session whenever a request is rejected as unauthenticated, for example after the session expires.
effect(() => {
  if (loginsNeeded.value > 0) void loadSession();
});

/** Rejects with ApiError. */
export async function logIn(body: LoginRequest): Promise<void> {
  setSession(await request<Session>('/api/session', { method: 'POST', body }));
}

/** Redirects to the identity provider, which later returns to the current view. Rejects with ApiError. */
export async function logInWithProvider(): Promise<void> {
  const body = { view: `${currentPath()}${window.location.search}` };
  window.location.assign((await request<OidcLoginResponse>('/api/session/oidc', { method: 'POST', body })).url);
}

export async function logOut(): Promise<void> {
  const next = await request<Session>('/api/session', { method: 'DELETE', body: {} });
  setSession(next);
  if (next.logoutUrl !== undefined) window.location.assign(next.logoutUrl);
}

/** Pages hide their editing controls if the console is read-only. */
export function allowsChanges(): boolean {
  return session.value?.isReadOnly === false;
}

/** Builds the commands that pages show before a change. */
export const commands = computed(() => {
  const { cluster, registry } = session.value ?? {};
  return new EquivalentCommands(cluster ?? { id: null, bootstrap: '', isSecured: true }, registry);
});
