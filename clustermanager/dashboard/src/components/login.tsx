import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { call, type Login as LoginAnswer, messageOf } from '../api.js';
import { Logo } from './logo.js';
import { Problem } from './problem.js';

interface LoginProps {
  readonly onLogin: (login: LoginAnswer) => void;
  /** Says how the last session has ended. */
  readonly children: ComponentChildren;
}

/** Asks for a key of role admin or viewer, or for the secret of an application. */
export function Login({ onLogin, children }: LoginProps) {
  const [adminKey, setAdminKey] = useState('');
  const [problem, setProblem] = useState('');
  const [isBusy, setIsBusy] = useState(false);
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => field.current?.focus(), []);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    setIsBusy(true);
    try {
      onLogin(await call<LoginAnswer>('POST', '/login', { adminKey }));
    } catch (error) {
      setProblem(messageOf(error));
      setIsBusy(false);
    }
  };
  return (
    <main class="login">
      <form class="card login-card" onSubmit={submit}>
        <div class="brand">
          <Logo />
          <span>MemDB</span>
        </div>
        <h1>Log in</h1>
        {children}
        <label for="admin-key">Admin key, or your application's URL</label>
        <input
          ref={field}
          id="admin-key"
          type="password"
          autocomplete="current-password"
          required
          value={adminKey}
          onInput={(event) => setAdminKey(event.currentTarget.value)}
          aria-describedby="login-hint"
        />
        <p class="hint" id="login-hint">
          An application's <code>memdb://</code> URL or secret opens that application alone. An admin or viewer key
          opens the cluster; <code>npm start</code> prints the admin key.
        </p>
        <Problem text={problem} />
        <button type="submit" class="primary" disabled={isBusy}>
          Log in
        </button>
      </form>
    </main>
  );
}
