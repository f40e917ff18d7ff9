import { readFileSync } from 'node:fs';
import { transformSync } from 'rolldown/utils';

const folder = new URL('../../../../clustermanager/dashboard/src/', import.meta.url);

/** A module of the dashboard that imports nothing, as the browser gets it. */
export async function dashboardModule<Exports>(name: string): Promise<Exports> {
  const { code, errors } = transformSync(name, readFileSync(new URL(name, folder), 'utf8'));
  if (errors.length > 0) throw errors[0];
  return (await import(`data:text/javascript,${encodeURIComponent(code)}`)) as Exports;
}

/** The style sheet of the dashboard. */
export function dashboardStyles(): string {
  return readFileSync(new URL('style.css', folder), 'utf8');
}
