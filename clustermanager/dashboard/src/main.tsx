import { render } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type Login as LoginAnswer, SESSION_ENDED, storedLogin, storeLogin } from './api.js';
import { dismissAll } from './attempts.js';
import { ApplicationDashboard } from './components/application-dashboard.js';
import { Dashboard } from './components/dashboard.js';
import { Login } from './components/login.js';
import { Logout } from './components/logout.js';
import { Outcomes } from './components/outcome.js';
import { keepFocus } from './keep-focus.js';
import { Session } from './role.js';
import { useTheme } from './theme.js';
import '@fontsource-variable/inter/wght.css';
import 'uplot/dist/uPlot.min.css';
import './style.css';
import './application/application.css';
import './session.css';

/** The whole page: the login, or the dashboard. */
function App() {
  const [theme, toggleTheme] = useTheme();
  const [login, setLogin] = useState(storedLogin());
  // How the last session has ended: by a logout with this token, or by itself.
  const [ending, setEnding] = useState<{ readonly token: string } | 'refused'>();
  const change = (next: LoginAnswer | undefined, how?: typeof ending): void => {
    storeLogin(next);
    dismissAll();
    setLogin(next);
    setEnding(how);
  };
  useEffect(() => {
    const onEnded = (): void => change(undefined, 'refused');
    addEventListener(SESSION_ENDED, onEnded);
    return () => removeEventListener(SESSION_ENDED, onEnded);
  }, []);
  if (login === undefined) {
    return (
      <Login onLogin={change}>
        {ending === 'refused' ? (
          <p role="status">Your session has ended.</p>
        ) : (
          ending && <Logout token={ending.token} />
        )}
      </Login>
    );
  }
  const props = { theme, onTheme: toggleTheme, onLogout: () => change(undefined, login) };
  return (
    <Session.Provider value={login}>
      {login.application === undefined ? (
        <Dashboard {...props} />
      ) : (
        <ApplicationDashboard {...props} name={login.application} />
      )}
      <Outcomes />
    </Session.Provider>
  );
}

keepFocus();
const root = document.getElementById('app');
if (root !== null) render(<App />, root);
