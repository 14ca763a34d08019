/** For `check-config --connect`: whether the names in the settings of jobs exist in the cloud. */

import { type CheckContext, type Connection, runCheck } from '../../../core/connections/check.ts';
import { type Mismatch, type Reference, readMismatches } from '../fleet/unmatched-settings.ts';

/** One line for each mismatch. Call it only if the cloud has passed its own checks. */
export async function checkReferences(
  { clients }: CheckContext,
  job: string,
  references: readonly Reference[],
): Promise<Connection[]> {
  if (references.length === 0) return [];
  let mismatches: Mismatch[] = [];
  const target = {
    name: `settings of ${job}`,
    address: '`auth_url` in clouds.yaml (OS_AUTH_URL)',
    fix: 'Check that the user may read projects and hypervisors.',
  };
  const lookup = await runCheck(target, async () => {
    mismatches = await readMismatches(clients.cloud, references);
    return '';
  });
  if (lookup.result !== 'ok') return [lookup];
  return mismatches.map(({ reference: { kind, setting }, isIgnored, text }) => {
    const line = { name: `${kind}s of ${job}`, detail: text };
    if (!isIgnored) return { ...line, result: 'ok' };
    const otherwise = kind === 'aggregate' ? ', or add a hypervisor to that aggregate' : '';
    return { ...line, result: 'failed', fix: `Correct \`jobs.${job}.${setting}\`${otherwise}.` };
  });
}
