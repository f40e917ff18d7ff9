import { render } from 'preact';
import { useCallback, useState } from 'preact/hooks';
import { type Login as LoginAnswer, storedLogin, storeLogin } from './api.js';
import { Dashboard } from './components/dashboard.js';
import { Login } from './components/login.js';
import { IsViewer } from './role.js';
import { useTheme } from './theme.js';
import '@fontsource-variable/inter/wght.css';
import 'uplot/dist/uPlot.min.css';
import './style.css';
import './application/application.css';

/** The whole page: the login, or the dashboard. */
function App() {
  const [theme, toggleTheme] = useTheme();
  const [login, setLogin] = useState(storedLogin());
  const change = useCallback((next: LoginAnswer | undefined): void => {
    storeLogin(next);
    setLogin(next);
  }, []);
  // Memoized, since the dashboard reconnects its live feed whenever this function changes.
  const logOut = useCallback(() => change(undefined), [change]);
  if (login === undefined) return <Login onLogin={change} />;
  return (
    <IsViewer.Provider value={login.role === 'viewer'}>
      <Dashboard theme={theme} onTheme={toggleTheme} onLogout={logOut} />
    </IsViewer.Provider>
  );
}

const root = document.getElementById('app');
if (root !== null) render(<App />, root);
