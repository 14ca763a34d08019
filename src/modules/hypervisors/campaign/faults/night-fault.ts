/** A fault that has ended the work of a night and may pass, and the words in which operators hear of it. */
import { formatCount, formatList } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../../core/reports/operator-mail.ts';
import { joinSentences, reportText } from '../../../../core/reports/text.ts';
import type { StoredResult } from '../../harm/cloud-health/stored-results.ts';
import { describeSilences } from '../../harm/crashed-machines/describe-silences.ts';
import { incidentHeadline, incidentItem } from '../../harm/incidents/describe-incident.ts';
import {
  asIfLasting,
  type HostFailure,
  type Incident,
  isAway,
  lacksOnlyServices,
} from '../../harm/incidents/incidents.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { CHECKS_FAILED } from '../../names/reason.ts';
import { describeNightMoves } from '../reports/night-news.ts';
import { type NightSummary, nameNotRebooted, nightHeadline } from '../reports/night-summary.ts';

export type NightFault = {
  readonly noticedAt: EpochMs;
  /** The campaign waits for the end of the fault until then. */
  readonly until: EpochMs;
  /** The hypervisors whose runs have failed, and which the daemon will look at again. */
  readonly failed: readonly {
    readonly name: string;
    readonly why: string;
    readonly hasServersOff: boolean;
  }[];
  /** The hypervisors that do not answer, or did not when the night was planned. */
  readonly silent: readonly string[];
  /** Of the hypervisors that were asked, those that report to Nova, and so are back from any reboot. */
  readonly upInNova?: readonly string[] | undefined;
  /** The machines whose silence the harm watch has found. It tells operators itself. */
  readonly watched: readonly string[];
  /** Set if missing signs of life have stopped the work: the breakers that they still keep open. Operators have been told. */
  readonly signStops?: readonly string[] | undefined;
  readonly isCloudAway: boolean;
  readonly isUnhealthy: boolean;
  /** The results of the health check when the wait began. */
  readonly health: readonly StoredResult[];
  /** Operators must hear of it now, because servers are off, or because a host is silent and no other alarm covers that. */
  readonly isUrgent: boolean;
  /** The runs of the hypervisors have sent that alarm. */
  readonly isReported?: true | undefined;
};

const NAMES_SHOWN = 5;

/** It cannot be known whether somebody has helped, as by replacing an expired credential. */
export function describePassedFault({
  failed,
  silent,
  watched,
  signStops,
  isCloudAway,
  isUnhealthy,
}: NightFault): string {
  const hosts = [...new Set([...silent, ...watched, ...(isCloudAway ? [] : failed.map(({ name }) => name))])];
  const causes = [
    ...(isCloudAway ? ['requests to OpenStack failed'] : []),
    ...(hosts.length > 0
      ? [`${hosts.length > 3 ? formatCount(hosts.length, 'machine') : formatList(hosts)} did not answer`]
      : []),
    ...(signStops ? ['signs of life were missing'] : []),
    ...(isUnhealthy && !isCloudAway ? ['a health check failed'] : []),
  ];
  const cause = causes.length === 0 ? 'something did not answer' : formatList(causes);
  return `The work was interrupted, because ${cause}. That is over.`;
}

/** `incidents` are those of its failed hypervisors. Nobody has to act yet, because the daemon looks again by itself. */
export function faultMail(site: MailSite, fault: NightFault, incidents: readonly Incident[]): Mail {
  const { failed, silent, upInNova = [], until } = fault;
  const others = silent.filter((name) => !failed.some((failure) => failure.name === name));
  const isOneCause = others.length === 0 && incidents.length === 1;
  const allFailures = (fits: (failure: HostFailure) => boolean): boolean =>
    isOneCause &&
    incidents[0]!.troubles.every((trouble) => trouble.kind === 'failed' && fits(trouble.failure));
  const hasOnlyLackedSsh = (failure: HostFailure) => isAway(failure) && upInNova.includes(failure.name);
  const isExcused = (failure: HostFailure) =>
    failure.record.unanswered?.at(-1)?.wasSiteAway || hasOnlyLackedSsh(failure);
  const hasFailedChecks = allFailures(
    (failure) => failure.record.reason?.code === CHECKS_FAILED && !isExcused(failure),
  );
  const subject = hasFailedChecks ? incidentHeadline(incidents[0]!) : summarizeOutage(fault);
  const items = [
    ...(hasFailedChecks ? incidents.map(asIfLasting) : incidents).map(incidentItem),
    ...(others.length === 0 ? [] : [{ text: `There is no answer from ${formatList(others, 10)}.` }]),
  ];
  const advice = joinSentences([
    hasFailedChecks && allFailures(isAway) ? 'The boot may only be slow.' : '',
    hasFailedChecks && allFailures(lacksOnlyServices) ? 'The service may only be slow to start.' : '',
    hasFailedChecks ? '' : 'Check the management network.',
    reportText`If everything answers by ${{ at: until }}, the night goes on by itself. Nightshift will write again either way.`,
  ]);
  return operatorMail(site, subject, {
    headline: `${subject}. The campaign is waiting.`,
    sections: [
      { key: 'attention', state: NEEDS_ATTENTION, items },
      { key: 'next', text: advice },
    ],
  });
}

function summarizeOutage(fault: NightFault): string {
  return fault.silent.length > 0
    ? describeSilences(fault.silent.map((name) => ({ name })))
    : `The work on ${nameHypervisors(listAffected(fault))} was interrupted`;
}

export function endOfFaultMail(site: MailSite, fault: NightFault): Mail {
  const names = listAffected(fault);
  const state = `${names.length === 1 ? 'is' : 'are'} ${fault.failed.length === names.length ? 'back in service' : 'answering again'}`;
  const headline = `${formatList(names, NAMES_SHOWN)} ${state}, so there is nothing to do. The night goes on.`;
  return operatorMail(site, `${nameHypervisors(names)} ${state}`, { headline, sections: [] });
}

/** Takes the place of the night's report, if the rest of the night could not be planned. */
export function firstPartMail(site: MailSite, night: NightSummary, why: string): Mail {
  const { rebooted, notRebooted, moves } = night;
  const subject = 'A fault has cut the night short';
  const failure = `${asSentence(why)} The next scheduled campaign plans afresh.`;
  const others = notRebooted.map((group) => ({
    subject: formatList(group.names, NAMES_SHOWN),
    text: `${nameNotRebooted(group)}. ${asSentence(group.why)}`,
  }));
  const mail = operatorMail(site, subject, {
    headline: `A fault interrupted the night, and the rest of it could not be planned. ${nightHeadline(night)}`,
    sections: [
      { key: 'migrations', text: describeNightMoves(moves) },
      { key: 'attention', state: NEEDS_ATTENTION, items: [{ text: failure }] },
      { key: 'rebooted', title: 'Rebooted', text: formatList(rebooted, 20) },
      { key: 'others', title: 'Not rebooted', items: others },
    ],
  });
  return { ...mail, reportsFailure: true };
}

function nameHypervisors(names: readonly string[]): string {
  return names.length > NAMES_SHOWN ? formatCount(names.length, 'hypervisor') : formatList(names);
}

function listAffected({ failed, silent }: NightFault): string[] {
  return [...new Set([...failed.map(({ name }) => name), ...silent])];
}
