/** The table of the faults that the test of a job can give the simulated cloud. */
import { FAILURES, type FaultyOperation } from '../../../src/simulation/cloud/failures.ts';

const AFFECTED: Readonly<Record<FaultyOperation, string>> = {
  migration: 'A live migration',
  arrival: 'A live migration',
  connection: 'A live migration',
  guest: 'A migrated guest',
  abort: 'The abort of a migration',
  reboot: 'A host that is rebooted',
  cordon: 'A host that is disabled',
};

export function faultsReference(): string[] {
  const rows = Object.entries(FAILURES).map(
    ([name, { on, means }]) =>
      `| \`${name}\` | ${AFFECTED[on]} | ${means.charAt(0).toUpperCase()}${means.slice(1)}. |`,
  );
  return [['| Fault | What it affects | What happens |', '|---|---|---|', ...rows].join('\n')];
}
