/** The items under "Needs attention" for machines that have crashed after their reboot, or do not answer. */

import { toIso } from '../../../../common/time/instant.ts';
import type { OperatorNeed } from '../../../../core/console/needs.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import { joinSentences } from '../../../../core/reports/text.ts';
import { describeCrash } from '../../harm/crashed-machines/describe-crashes.ts';
import { describeSilences, silenceItem } from '../../harm/crashed-machines/describe-silences.ts';
import { ROLL_SERVICES_JOB } from '../../names/jobs.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';

export function crashNeeds({ crashes, observed }: FleetView): OperatorNeed[] {
  return crashes.map((crash) => {
    const { name, kernel, isDown } = crash;
    const at = toIso(crash.at);
    const nextStep = isDown
      ? 'It is still down. Repair it and power it on.'
      : 'It is running again. Look for the cause in its logs.';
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
      ...sourceAndForm(name, observed),
    };
  });
}

export function silenceNeeds({ silences, observed }: FleetView): OperatorNeed[] {
  return silences.map((silence) => {
    const { name, at } = silence;
    const item = silenceItem(silence);
    const lines = [item.text, 'Check its network and its console. If it is down, repair it and power it on.'];
    const command = `nightshift claim ${name} --until 7d --reason 'no answer'`;
    return {
      tone: 'failed',
      headline: describeSilences([silence]),
      lines,
      otherwise: `Nightshift will keep asking ${name}.`,
      since: toIso(at),
      command,
      item: {
        ...item,
        text: joinSentences(lines),
        actions: [{ label: 'To say that you are looking after it', command }],
      },
      ...sourceAndForm(name, observed),
    };
  });
}

function sourceAndForm(
  name: string,
  observed: FleetView['observed'],
): Pick<OperatorNeed, 'source' | 'forms'> {
  return {
    source: observed.has(name)
      ? [name, pathTo('hypervisors', name)]
      : [ROLL_SERVICES_JOB, pathTo('jobs', ROLL_SERVICES_JOB)],
    forms: [{ form: 'claim', label: 'Claim', subject: { hypervisor: name } }],
  };
}
