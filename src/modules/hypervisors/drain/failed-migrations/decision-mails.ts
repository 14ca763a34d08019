/** Asks operators to decide about hypervisors whose drains keep failing, in the night's report or in a mail of its own. */
import { pathTo, withQuery } from '../../../../core/console/parts/links.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../../core/reports/operator-mail.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { toSentences } from '../../../../core/reports/text.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';

interface FailingDrains {
  readonly name: string;
  /** How the latest drain ended. */
  readonly why: string;
}

const CHOICES: readonly ReportItem[] = [
  {
    subject: 'Fix the cause',
    text: [
      'If Nova found no valid host, the log of nova-scheduler names the filter that removed the last one.',
      'Make room on a hypervisor that can take the server.',
      'If the free room is in an aggregate or a cell that the server cannot use, set the option isolatedAggregates or cellPrefixes.',
      'Campaigns try the server again each night.',
    ].join(' '),
  },
  {
    subject: 'Clear the way',
    text: 'Shut the server down or migrate it yourself. The next campaign then drains the hypervisor.',
  },
  { subject: 'Leave it out', text: 'Campaigns skip a hypervisor that you have claimed.' },
];

/** Builds the mail for a run that no campaign has started, when the cause is not one particular server. */
export function failingDrainsMail(
  site: MailSite,
  failing: FailingDrains,
  { asksOwners }: { readonly asksOwners: boolean },
): Mail {
  const { name } = failing;
  const ask = asksOwners ? ', or for its owner to agree to a restart' : '';
  const otherwise = `If you do nothing, campaigns may disable ${name} and wait for the server to be deleted${ask}. You will not get this mail again until it has been rebooted.`;
  return operatorMail(site, `${name} is blocked and needs your decision`, {
    headline: `${name} still needs a reboot, but its drain has failed on more than one night.`,
    sections: [...failingDrainsSections([failing]), { key: 'otherwise', text: otherwise }],
  });
}

export function failingDrainsSections(hypervisors: readonly FailingDrains[]): ReportSection[] {
  if (hypervisors.length === 0) return [];
  return [
    {
      key: 'decide',
      title: 'Drains that keep failing',
      state: NEEDS_ATTENTION,
      items: hypervisors.map(failingItem),
    },
    { key: 'choices', title: 'Choose one of these', state: NEEDS_ATTENTION, items: CHOICES },
  ];
}

function failingItem({ name, why }: FailingDrains): ReportItem {
  return {
    subject: name,
    path: pathTo('hypervisors', name),
    text: toSentences(why),
    actions: [
      {
        label: 'Claim it',
        command: `nightshift claim ${name} --until 30d --reason '…'`,
        path: withQuery('/do/claim', { hypervisor: name }),
      },
    ],
  };
}
