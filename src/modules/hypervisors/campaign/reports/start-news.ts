/** What a dry run and the morning mail say about the starts of servers on updated hypervisors. */

import type { Armed } from '../../../../common/dry-run.ts';
import { formatList } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { describeUntriedStarts, type UntriedStarts } from '../../names/untried-starts.ts';
import type { SiteRules } from '../../options/site-rules.ts';
import { startsTestServers } from '../../reboot/boot-checks/test-servers.ts';
import { isDue, type MailHistory } from './standing-facts.ts';

const NAMES_SHOWN = 3;
const UNTRIED = 'starts are untried';

export type StartNews = {
  /** The latest reason, if a hypervisor that is still watched has one. */
  readonly untried?: UntriedStarts | undefined;
  /** The servers whose owners have started them on an updated hypervisor, and that are in ERROR since. */
  readonly failed: readonly { readonly id: string; readonly name: string; readonly hypervisor: string }[];
};

interface StartRemarks {
  readonly items: readonly ReportItem[];
  /** Whether they alone are worth a mail. */
  readonly isNews: boolean;
  readonly standing: readonly string[];
  readonly told: readonly string[];
}

/** Untried starts are mailed once a week at most, whatever their reason. A failed start is mailed once. */
export function listStartRemarks(news: StartNews | undefined, history: MailHistory): StartRemarks {
  const { untried, failed = [] } = news ?? {};
  const factOf = ({ id }: { readonly id: string }): string => `failed start of ${id}`;
  const fresh = failed.filter((server) => history.mailed[factOf(server)] === undefined);
  const names = fresh.map(({ name, hypervisor }) => `${name} on ${hypervisor}`);
  const starts = fresh.length === 1 ? "An owner's start" : "Owners' starts";
  const ofOwners = `${starts} ended in ERROR after an update: ${formatList(names, NAMES_SHOWN)}. That stops nothing, because a server can be broken by itself.`;
  const isUntriedDue = untried !== undefined && isDue([UNTRIED], history);
  return {
    items: [
      ...(isUntriedDue ? [{ text: asSentence(describeUntriedStarts(untried)) }] : []),
      ...(fresh.length > 0 ? [{ text: ofOwners }] : []),
    ],
    isNews: fresh.length > 0,
    standing: failed.map(factOf),
    told: [...(isUntriedDue ? [UNTRIED] : []), ...fresh.map(factOf)],
  };
}

export function testServerSections(
  { canary, rings }: Pick<SiteRules, 'canary' | 'rings'>,
  armed: Armed,
): ReportSection[] {
  if (!startsTestServers(canary, armed) || (!canary && (rings[0] ?? 'all') === 'all')) return [];
  const who = canary ? 'Each rebooted hypervisor' : 'The first hypervisors with an update';
  const text = `${who} would start a test server in Nightshift's own project (option canary).`;
  return [{ key: 'test-server', text }];
}
