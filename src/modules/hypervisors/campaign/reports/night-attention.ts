/** What operators have to act on after a night, apart from obstacles and deadlines: its failures and its harm. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import {
  type ReportItem,
  type ReportSection,
  withoutEmptySections,
} from '../../../../core/reports/report.ts';
import { failingDrainsSections } from '../../drain/failed-migrations/decision-mails.ts';
import { crashSection, nameOutcome } from '../../harm/crashed-machines/describe-crashes.ts';
import { describeSilences, silenceSection } from '../../harm/crashed-machines/describe-silences.ts';
import { describeStoppingHarm, volumeSection } from '../../harm/describe-harm.ts';
import { countLosses, lossSection } from '../../harm/lost-servers/describe-losses.ts';
import { suspectSection } from '../../harm/signs/describe-signs.ts';
import { Verdict } from '../../names/verdict.ts';
import { namesInItem } from '../../outlook/fleet/obstructed.ts';
import type { InterruptedServer } from '../../tables/watched-servers.ts';
import { namesWithVerdict } from '../campaign-progress.ts';
import type { CampaignResult } from '../campaign-result.ts';
import { withGroupedEntries } from './group-entries.ts';
import { listTroubled } from './incident-news.ts';
import type { MorningFacts } from './morning-facts.ts';
import { lostArgumentItems } from './night-report.ts';
import { campaignSection, failureItem } from './report-sections.ts';

/** One message in several lengths, the longest first. A subject takes the first that fits. */
export type Wordings = readonly [string, ...string[]];

/** An incident tells all about its hosts, so the run's own findings are added only for other hosts. */
export function troubleSections(night: CampaignResult, facts: MorningFacts): ReportSection[] {
  const { outcomes, servers, openBreaker } = night;
  const { incidents, undecided = [] } = facts;
  const troubled = listTroubled(incidents);
  const explained = [...(incidents?.explained ?? []), ...(incidents?.claimed.flatMap(namesInItem) ?? [])];
  const failures = outcomes
    .filter(({ name, verdict }) => verdict === Verdict.failed && !explained.includes(name))
    .map(failureItem);
  const { summary: grouped = [] } = withGroupedEntries({ key: 'failures', items: failures });
  const isUntold = (host: string): boolean => !troubled.includes(host);
  const harm = [
    crashSection(servers?.crashes?.filter(({ name }) => isUntold(name)) ?? []),
    silenceSection(servers?.silences?.filter(({ name }) => isUntold(name)) ?? []),
    lossSection(servers?.lost.filter(({ hypervisor }) => isUntold(hypervisor)) ?? []),
    suspectSection(servers?.suspects?.filter(({ hypervisor }) => isUntold(hypervisor)) ?? []),
    volumeSection(servers?.stillAttached ?? []),
  ];
  return withoutEmptySections([
    campaignSection('attention', [
      ...(incidents?.items ?? []),
      ...grouped,
      ...(incidents === undefined && openBreaker !== undefined ? [{ text: asSentence(openBreaker) }] : []),
      ...(night.isUnhealthy ? [{ text: asSentence(night.stopped ?? 'a health check failed') }] : []),
      ...lostArgumentItems(outcomes),
      ...leftOffItems(facts.fleet?.leftOff ?? []),
    ]),
    ...harm.map(withGroupedEntries),
    ...failingDrainsSections(outcomes.filter(({ name }) => undecided.includes(name))),
  ]);
}

function leftOffItems(leftOff: readonly InterruptedServer[]): ReportItem[] {
  return Array.from(
    Map.groupBy(leftOff, ({ hypervisor }) => hypervisor),
    ([hypervisor, servers]) => {
      const ids = servers.map(({ id }) => id);
      const names = formatList(
        servers.map(({ name }) => name),
        20,
      );
      const [is, them] = servers.length === 1 ? ['is', 'it'] : ['are', 'them'];
      return {
        code: 'servers-left-off',
        facts: { servers: ids },
        text: `Somebody has rebooted ${hypervisor}, and ${names} ${is} still off.`,
        actions: [{ label: `To start ${them}, run`, command: `openstack server start ${ids.join(' ')}` }],
      };
    },
  );
}

/** The gravest thing that has gone wrong in this night. Undefined if nothing has. */
export function nameTrouble(
  { outcomes, servers, isUnhealthy, isCloudAway }: CampaignResult,
  { undecided = [] }: MorningFacts,
): Wordings | undefined {
  const { crashes = [], lost = [], silences = [], suspects = [], stillAttached = [] } = servers ?? {};
  const failed = namesWithVerdict(outcomes, Verdict.failed);
  const lackingArguments = lostArgumentItems(outcomes).flatMap(namesInItem);
  if (crashes.length > 0)
    return sayOf([...new Set(crashes.map(({ name }) => name))], [nameOutcome(crashes)], 'machine');
  if (lost.length > 0) return [countLosses(lost)];
  if (failed.length > 0) return sayOf(failed, ['failed']);
  if (silences.length > 0) return [describeSilences(silences)];
  if (suspects.length > 0) return [`${formatCount(suspects.length, 'server')} lost signs of life`];
  if (isUnhealthy) return [isCloudAway ? 'OpenStack did not answer' : 'a health check failed'];
  if (undecided.length > 0) return sayOf(undecided, ['cannot be drained'], 'host');
  if (lackingArguments.length > 0) return ['kernel arguments were lost'];
  return stillAttached.length > 0 ? ['a volume was not detached'] : undefined;
}

/** `hv1 and hv2 failed`, or else `2 hypervisors failed`. */
export function sayOf(
  names: readonly string[],
  [singular, plural = singular]: readonly [string, string?],
  noun = 'hypervisor',
): Wordings {
  const verb = names.length === 1 ? singular : plural;
  const counted = `${formatCount(names.length, noun)} ${verb}`;
  return names.length > 3 ? [counted] : [`${formatList(names)} ${verb}`, counted];
}

export function hasFailure({ servers, outcomes }: CampaignResult): boolean {
  return (
    describeStoppingHarm(servers) !== undefined || outcomes.some(({ verdict }) => verdict === Verdict.failed)
  );
}
