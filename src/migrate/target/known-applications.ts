import type { Client } from '@memdb/client';
import type { ApplicationsReport } from '@memdb/protocol';
import { withRetries } from './attempt.js';

/** The applications that the key may know of: all of them, or its own. */
export async function knownApplications(client: Client): Promise<Pick<ApplicationsReport, 'all' | 'usedBytes'>> {
  const { applications, ownApplication } = await withRetries(() => client.admin.status());
  return ((applications ?? ownApplication) as ApplicationsReport | undefined) ?? { all: [], usedBytes: {} };
}
