/**
 * Reports which EDPM nodes need a reboot, using the same probe as for hypervisors. A node that does not respond is
 * reported as unknown.
 */

import { formatCount } from '../../common/format.ts';
import type { CommandResult } from '../../core/hosts/host.ts';
import { type ReportItem, type StructuredReport } from '../../core/reports/report.ts';
import { createSheet } from '../../core/reports/sheet.ts';
import { parseNextKernel } from '../hypervisors/machine/next-boot/next-kernel.ts';
import { parseBoot } from '../hypervisors/machine/probes/host-boot.ts';
import { describeUnexpectedOutput, signsOfNext } from '../hypervisors/machine/probes/reboot-need.ts';
import { parseSigns } from '../hypervisors/machine/probes/reboot-signs.ts';

export type RebootAnswer = { readonly need: 'yes' | 'no' | 'unknown'; readonly why: string };

export type NodeReboot = RebootAnswer & {
  readonly node: string;
  readonly nodeSet: string;
  readonly isHypervisor: boolean;
};

const REBOOT_HYPERVISORS: ReportItem = {
  code: 'hypervisors',
  text: '',
  actions: [
    {
      label: 'To drain and reboot the hypervisors that need it, run',
      command: 'nightshift run reboot-hypervisors',
      path: '/jobs/reboot-hypervisors',
    },
  ],
};
const REBOOT_OTHERS: ReportItem = {
  code: 'other-nodes',
  text: 'Reboot the other nodes with the job roll-services. To reboot one of them by hand, deploy the service reboot-os with `ansibleLimit: NODE` and `edpm_reboot_strategy: force`.',
};

/**
 * Parses the output of `needProbe`. This job reboots nothing, so it skips the kernel comparison if that needs root
 * access. It does require `needs-restarting`, which is the only way to detect updated packages on these nodes.
 */
export function parseRebootNeed(answer: CommandResult): RebootAnswer {
  const boot = parseBoot(answer);
  if (boot === undefined) return { need: 'unknown', why: describeUnexpectedOutput(answer) };
  const { signs, whyIncomplete, hasAskedDnf } = parseSigns(answer.stdout);
  const evidence = [...signsOfNext(boot.running, parseNextKernel(answer)), ...signs];
  if (evidence.length > 0) return { need: 'yes', why: evidence.map(({ why }) => why).join('; ') };
  if (whyIncomplete !== undefined) return { need: 'unknown', why: whyIncomplete };
  return hasAskedDnf
    ? { need: 'no', why: '' }
    : { need: 'unknown', why: 'needs-restarting is not installed' };
}

/** A report that lists every node that needs a reboot or could not be checked. */
export function describeReboots(nodes: readonly NodeReboot[]): StructuredReport {
  const due = nodes.filter(({ need }) => need === 'yes');
  const unknown = nodes.filter(({ need }) => need === 'unknown');
  const listed = [...due, ...unknown];
  const checked = nodes.length - unknown.length;
  const sentences = [];
  if (checked > 0 || nodes.length === 0)
    sentences.push(
      `Nightshift checked ${formatCount(checked, 'node')}, and ${due.length || 'none'} ${due.length > 1 ? 'need' : 'needs'} a reboot.`,
    );
  if (unknown.length > 0)
    sentences.push(`${formatCount(unknown.length, 'node')} could not be checked for a pending reboot.`);
  const items = [
    ...(listed.some(({ isHypervisor }) => isHypervisor) ? [REBOOT_HYPERVISORS] : []),
    ...(due.some(({ isHypervisor }) => !isHypervisor) ? [REBOOT_OTHERS] : []),
  ];
  const sheet = createSheet(
    {
      node: 'node',
      nodeSet: 'node set',
      hypervisor: 'hypervisor',
      needsReboot: 'needs reboot',
      reason: 'reason',
    },
    listed.map((row) => [row.node, row.nodeSet, row.isHypervisor ? 'yes' : 'no', row.need, row.why]),
  );
  return {
    headline: sentences.join(' '),
    sheet: listed.length > 0 ? sheet : undefined,
    sections: [{ key: 'reboots', items }],
  };
}
