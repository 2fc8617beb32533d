import { useState } from 'preact/hooks';
import type { Session } from '../../api/api-types.ts';
import { fullPath } from '../browser/base-path.ts';
import { hasLoggedIn, logIn, logInWithProvider } from '../browser/session.ts';
import { useSubmit } from '../browser/submit.ts';
import { Button, Select, TextField } from '../components/controls.tsx';
import { ErrorMessage, Message } from '../components/messages.tsx';
import { firstAddress, Name } from '../components/text.tsx';

const AUTOMATIC = '';

const ENDINGS: Readonly<Record<NonNullable<Session['ended']>, string>> = {
  idle: 'Your session ended after an hour of inactivity.',
  age: 'Your session ended 12 hours after you logged in.',
  credentials: 'Your session ended, because the cluster no longer accepts your credentials.',
  unknown: 'Your session has ended. The console may have restarted, or had too many sessions.',
};

/** Users log in with their Kafka credentials or through an identity provider, and then land on the view in the URL. */
export function LoginPage({ session }: { session: Session }) {
  const reason = session.ended === undefined ? hasLoggedIn && 'You have logged out.' : ENDINGS[session.ended];
  return (
    <main class="login">
      <div class="brand">
        <img src={fullPath('/assets/icon.svg')} alt="" />
        <h1>Sluice</h1>
      </div>
      {reason && <Message tone="quiet">{reason}</Message>}
      <p class="quiet">
        Log in to the cluster at <Name>{firstAddress(session.cluster.bootstrap)}</Name> as a Kafka user. That user's
        ACLs determine what you can see and change.
      </p>
      {session.hasOidc && <ProviderForm />}
      {session.mechanisms.length > 0 && (window.isSecureContext ? <PasswordForm session={session} /> : <NeedsHttps />)}
    </main>
  );
}

/** The server would reject the password, but only after it has crossed the network. */
function NeedsHttps() {
  return (
    <Message tone="bad">
      The console accepts passwords only over HTTPS or on localhost. Set <code>sluice.http.ssl.keystore.location</code>,
      or use an HTTPS proxy or an SSH tunnel.
    </Message>
  );
}

function ProviderForm() {
  const { error, onSubmit } = useSubmit(logInWithProvider);
  return (
    <form onSubmit={onSubmit}>
      {error !== undefined && <ErrorMessage error={error} />}
      <Button type="submit" kind="primary">
        Log in with single sign-on
      </Button>
    </form>
  );
}

function PasswordForm({ session }: { session: Session }) {
  const [user, setUser] = useState('');
  const [password, setPassword] = useState('');
  const [mechanism, setMechanism] = useState(AUTOMATIC);
  const { error, isBusy, onSubmit } = useSubmit(() =>
    logIn({ user, password, mechanism: mechanism === AUTOMATIC ? undefined : mechanism }),
  );
  return (
    <form onSubmit={onSubmit}>
      <TextField label="User" value={user} onInput={setUser} autocomplete="username" isRequired hasFocus />
      <TextField
        label="Password"
        type="password"
        value={password}
        onInput={setPassword}
        autocomplete="current-password"
        isRequired
      />
      {session.mechanisms.length > 1 && (
        <Select
          label="Mechanism"
          value={mechanism}
          options={[[AUTOMATIC, 'Automatic'], ...session.mechanisms.map((name) => [name, name] as const)]}
          onChange={setMechanism}
        />
      )}
      {error !== undefined && <ErrorMessage error={error} />}
      <Button type="submit" kind={session.hasOidc ? 'normal' : 'primary'} isDisabled={isBusy}>
        Log in
      </Button>
    </form>
  );
}
