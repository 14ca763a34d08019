/**
 * Whether unattended-upgrades removes old kernels. apt protects only two, so once the successor of the running kernel is
 * installed, the one to go back to is unneeded.
 */

import { parseLines } from '../../machine/probes/host-boot.ts';

/** Each of these makes it remove such a kernel. The defaults are those of unattended-upgrades 2.9. */
const REMOVALS = [
  { key: 'kernels', setting: 'Unattended-Upgrade::Remove-Unused-Kernel-Packages', byDefault: true },
  { key: 'newly_unused', setting: 'Unattended-Upgrade::Remove-New-Unused-Dependencies', byDefault: true },
  { key: 'unused', setting: 'Unattended-Upgrade::Remove-Unused-Dependencies', byDefault: false },
] as const;

/** Needs no root, and changes nothing. */
export const UNATTENDED_UPGRADES_PROBE = [
  'sh',
  '-c',
  `if command -v unattended-upgrade >/dev/null 2>&1; then
  echo "timer=$(systemctl is-enabled apt-daily-upgrade.timer 2>/dev/null)"
  apt-config shell periodic APT::Periodic::Enable interval APT::Periodic::Unattended-Upgrade ${REMOVALS.map(({ key, setting }) => `${key} ${setting}/b`).join(' ')}
fi`,
] as const;

/** The settings that an operator has to turn off. Empty if the program does not run by itself. */
export function listKernelRemovals(stdout: string): string[] {
  const fields = parseLines(stdout.replaceAll("'", ''));
  const isScheduled = fields.get('periodic') !== '0' && (fields.get('interval') ?? '0') !== '0';
  if (!isScheduled || /^(?:disabled|masked)/.test(fields.get('timer') ?? '')) return [];
  return REMOVALS.flatMap(({ key, setting, byDefault }) =>
    (fields.get(key) ?? String(byDefault)) === 'true' ? setting : [],
  );
}
