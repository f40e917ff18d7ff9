import { render } from 'preact';
import { useCallback, useState } from 'preact/hooks';
import { storedToken, storeToken } from './api.js';
import { Dashboard } from './components/dashboard.js';
import { Login } from './components/login.js';
import { useTheme } from './theme.js';
import '@fontsource-variable/inter/wght.css';
import 'uplot/dist/uPlot.min.css';
import './style.css';

/** The whole page: the login, or the dashboard. */
function App() {
  const [theme, toggleTheme] = useTheme();
  const [token, setToken] = useState(storedToken());
  const change = useCallback((next: string | undefined): void => {
    storeToken(next);
    setToken(next);
  }, []);
  // Memoized, since the dashboard reconnects its live feed whenever this function changes.
  const logOut = useCallback(() => change(undefined), [change]);
  if (token === undefined) return <Login onToken={change} />;
  return <Dashboard theme={theme} onTheme={toggleTheme} onLogout={logOut} />;
}

const root = document.getElementById('app');
if (root !== null) render(<App />, root);
