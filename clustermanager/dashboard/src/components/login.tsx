import { useState } from 'preact/hooks';
import { call, type Login as LoginAnswer, messageOf } from '../api.js';
import { Logo } from './logo.js';
import { Problem } from './problem.js';

/** Asks for a key of role admin or viewer. */
export function Login({ onLogin }: { readonly onLogin: (login: LoginAnswer) => void }) {
  const [adminKey, setAdminKey] = useState('');
  const [problem, setProblem] = useState('');
  const [isBusy, setIsBusy] = useState(false);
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
        <label for="admin-key">Admin key</label>
        <input
          id="admin-key"
          type="password"
          autocomplete="current-password"
          required
          value={adminKey}
          onInput={(event) => setAdminKey(event.currentTarget.value)}
          aria-describedby="login-hint"
        />
        <p class="hint" id="login-hint">
          <code>ID:SECRET</code> of a key of role admin or viewer; <code>npm start</code> prints the admin key.
        </p>
        <Problem text={problem} />
        <button type="submit" class="primary" disabled={isBusy}>
          Log in
        </button>
      </form>
    </main>
  );
}
