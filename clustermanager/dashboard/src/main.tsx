import { render } from 'preact';
import { useState } from 'preact/hooks';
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
  const change = (next: string | undefined): void => {
    storeToken(next);
    setToken(next);
  };
  if (token === undefined) return <Login onToken={change} />;
  return <Dashboard theme={theme} onTheme={toggleTheme} onLogout={() => change(undefined)} />;
}

const root = document.getElementById('app');
if (root !== null) render(<App />, root);
