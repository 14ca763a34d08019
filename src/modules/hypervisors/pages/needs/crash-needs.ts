/** The items under "Needs attention" for machines that have crashed after their reboot. */

import { toIso } from '../../../../common/time/instant.ts';
import type { OperatorNeed } from '../../../../core/console/needs.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import { joinSentences } from '../../../../core/reports/text.ts';
import { describeCrash } from '../../harm/crashed-machines/describe-crashes.ts';
import { ROLL_SERVICES_JOB } from '../../names/jobs.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';

export function crashNeeds({ crashes, observed }: FleetView): OperatorNeed[] {
  return crashes.map((crash) => {
    const { name, kernel, isDown } = crash;
    const at = toIso(crash.at);
    const nextStep = isDown
      ? 'It is still down. Repair it and power it on.'
      : 'It is running again. Look for the cause in its logs.';
    const isHypervisor = observed.has(name);
    const lines = [describeCrash(crash), nextStep];
    const command = `nightshift claim ${name} --until 7d --reason crashed`;
    return {
      tone: isDown ? 'failed' : 'needs',
      headline: `${name} has crashed`,
      lines,
      otherwise: isDown ? `${name} will stay down.` : `${name} may crash again.`,
      since: at,
      command,
      item: {
        code: 'machine-crashed',
        subject: name,
        facts: { machine: name, kernel, at },
        text: joinSentences(lines),
        actions: [{ label: 'To say that you are looking after it', command }],
      },
      source: isHypervisor
        ? [name, pathTo('hypervisors', name)]
        : [ROLL_SERVICES_JOB, pathTo('jobs', ROLL_SERVICES_JOB)],
      forms: [{ form: 'claim', label: 'Claim', subject: { hypervisor: name } }],
    };
  });
}
