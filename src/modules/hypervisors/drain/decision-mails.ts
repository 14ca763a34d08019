/** The mail that asks operators to decide about a hypervisor whose drains keep failing. */
import { pathTo, withQuery } from '../../../core/console/parts/links.ts';
import type { Mail } from '../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../core/reports/operator-mail.ts';
import type { ReportItem } from '../../../core/reports/report.ts';
import { toSentences } from '../../../core/reports/text.ts';
import { MOST_DRAINS } from './failed-departures.ts';

interface BlockedHypervisor {
  readonly hypervisor: string;
  /** How the latest drain ended. */
  readonly why: string;
  readonly asksOwners: boolean;
}

/** The cause is not one particular server. */
export function failingDrainsMail(site: MailSite, { hypervisor, why, asksOwners }: BlockedHypervisor): Mail {
  const ask = asksOwners ? ', or for its owner to agree to a restart' : '';
  const otherwise = `If you do nothing, campaigns may disable ${hypervisor} and wait for the server to be deleted${ask}. You will not get this mail again until it has been rebooted.`;
  return operatorMail(site, `${hypervisor} is blocked and needs your decision`, {
    headline: `${hypervisor} still needs a reboot, but ${MOST_DRAINS} attempts to drain it have failed.`,
    sections: [
      { key: 'summary', text: 'Campaigns have stopped trying, to avoid moving more servers unnecessarily.' },
      { key: 'decide', title: 'Choose one of these', state: 'needs you', items: choicesFor(hypervisor) },
      { key: 'cause', title: 'Why the last attempt failed', text: toSentences(why) },
      { key: 'otherwise', text: otherwise },
    ],
  });
}

export function choicesFor(hypervisor: string): ReportItem[] {
  const fix = [
    'If Nova found no valid host, the log of nova-scheduler names the filter that removed the last one.',
    'Make room on a hypervisor that can take the server.',
    'If the free room is in an aggregate or a cell that the server cannot use, set the option isolatedAggregates or cellPrefixes.',
    `Then cancel the run that is waiting for ${hypervisor}, if there is one.`,
  ];
  const retry = `nightshift run reboot-hypervisor --option hypervisor=${hypervisor} --go`;
  const claim = {
    label: 'Claim it',
    command: `nightshift claim ${hypervisor} --until 30d --reason '…'`,
    path: withQuery('/do/claim', { hypervisor }),
  };
  return [
    {
      subject: 'Fix the cause',
      text: fix.join(' '),
      actions: [{ label: 'Try again', command: retry, path: pathTo('hypervisors', hypervisor) }],
    },
    {
      subject: 'Clear the way',
      text: 'Shut the server down or migrate it yourself. The next campaign then drains the hypervisor.',
    },
    { subject: 'Leave it out', text: 'Campaigns skip a hypervisor that you have claimed.', actions: [claim] },
  ];
}
