import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';

const folder = new URL('../../../../clustermanager/dashboard/src/', import.meta.url);

/** A module of the dashboard with all that it imports, as the browser gets it. */
export async function dashboardModule<Exports>(name: string): Promise<Exports> {
  const { output } = await build({ input: fileURLToPath(new URL(name, folder)), write: false });
  return (await import(`data:text/javascript,${encodeURIComponent(output[0].code)}`)) as Exports;
}

/** The style sheet of the dashboard. */
export function dashboardStyles(): string {
  return readFileSync(new URL('style.css', folder), 'utf8');
}
