/** What needs an operator after a run of `patch-compliance`, the most pressing first, and what makes each of these new. */
import { formatCount } from '../../../common/format.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { ReportItem, ReportSection } from '../../../core/reports/report.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { isUrgent } from '../findings/finding-history.ts';
import type { PastDeadline } from '../notices/notice-types.ts';
import {
  decisionItems,
  endingItems,
  feedBreakerItems,
  hypervisorItems,
  shortfallItems,
  shortSection,
  unexaminedItems,
  unprovenItems,
  unreachedItems,
  warningItems,
} from './attention-sections.ts';
import type { ComplianceDay } from './compliance-day.ts';
import { describeShortfall } from './describe-shortfall.ts';
import { listOverdue, overdueSection } from './overdue-section.ts';

interface Need {
  /** A key that the last mail did not have causes a mail. A need without keys waits for the weekly one. */
  readonly keys: readonly string[];
  /** `until solved`: it causes the weekly mail. `as a note`: that mail repeats it. `once`: it waits for the next mail, and is not repeated. */
  readonly lasts: 'until solved' | 'as a note' | 'once';
  /** Describes the part whose keys `only` accepts, or all of it. */
  readonly describe: (only: ((key: string) => boolean) | undefined, hasNews: boolean) => Description;
}

interface Description {
  /** Short enough for a subject. */
  readonly clause: string;
  readonly advice: string;
  readonly section: ReportSection;
}

interface ItemNeed extends Pick<Need, 'lasts'>, Pick<Description, 'advice'> {
  readonly key: string;
  readonly title: string;
  readonly items: readonly ReportItem[];
  /** `count` is the number of items, or of the servers in them. */
  readonly clause: (count: number) => string;
  /** Default: one key for all items, because servers come and go every day. */
  readonly keysOf?: (item: ReportItem) => readonly string[];
}

const NEW_REPLY_MS = 4 * DAY_MS;
/** A host that could be any of more servers than this is usually a short-lived one, and leaves the report by itself. */
const FEW_CANDIDATES = 3;
const SHORT_NAME = /^\w[\w.+-]{0,15}$/;

export function listNeeds(day: ComplianceDay): Need[] {
  const [first, later] = [stoppedWork(day), otherNeeds(day)].map((needs) =>
    needs.filter(({ items }) => items.length > 0).map(toNeed),
  );
  return [...first!, ...overdueNeeds(day), ...later!];
}

function stoppedWork(day: ComplianceDay): ItemNeed[] {
  const { shortfall, owners } = day.notices;
  const stopped = owners.find((decision) => 'hold' in decision && decision.hold === 'broken');
  const lasts = 'until solved';
  return [
    {
      key: 'doubted',
      title: 'No findings are being closed',
      lasts,
      items: feedBreakerItems(day),
      clause: () => 'the latest scan is not trusted',
      advice: 'Check the feed. No findings are closed until then.',
    },
    {
      key: 'broken',
      title: 'No notices are being sent',
      lasts,
      items: stopped ? [{ text: asSentence(stopped.why) }] : [],
      clause: () => 'patch notices are stopped',
      advice: 'Check why they have bounced.',
    },
    {
      key: 'limit',
      title: 'Owners who will be notified too late',
      lasts,
      items: shortfallItems(day),
      keysOf: () => [`${shortfall?.limit}`],
      clause: () => describeShortfall(shortfall!).clause,
      advice: 'Raise the daily limit.',
    },
    // A new reply that needs a decision has a mail of its own.
    {
      key: 'decide',
      title: 'Decide',
      lasts,
      items: decisionItems(day, day.round.now.getTime() - NEW_REPLY_MS),
      keysOf: () => [],
      clause: counted('reply is', 'replies are', 'waiting for your decision'),
      advice: 'Accept or decline each request.',
    },
  ];
}

function otherNeeds(day: ComplianceDay): ItemNeed[] {
  const items = [...unprovenItems(day), ...unexaminedItems(day), ...unreachedItems(day)];
  const coded = (...codes: readonly string[]) => items.filter(({ code = '' }) => codes.includes(code));
  const { stranded = [], replaced = [] } = Object.groupBy(coded('bounced'), ({ facts }) =>
    facts?.isReplaced ? 'replaced' : 'stranded',
  );
  const bySubject = ({ subject = '' }: ReportItem) => [subject];
  const lasts = 'until solved';
  return [
    {
      key: 'hypervisors',
      title: 'Hypervisors with findings',
      lasts,
      items: hypervisorItems(day),
      keysOf: ({ subject = '' }) => day.onHypervisors?.[subject]?.map(({ id }) => id) ?? [],
      clause: counted('hypervisor has', 'hypervisors have', 'findings'),
      advice: 'Check that their updates are planned.',
    },
    {
      key: 'needs-scan',
      title: 'Waiting for a scan',
      lasts,
      items: coded('needs-scan'),
      clause: counted('server needs', 'servers need', 'a new scan'),
      advice: 'Nothing is escalated without it.',
    },
    {
      key: 'bounced',
      title: 'Not reached',
      lasts,
      items: stranded,
      keysOf: bySubject,
      clause: counted('owner', 'owners', 'cannot be reached'),
      advice: 'Find a working address.',
    },
    {
      key: 'no-owner',
      title: 'Without an owner',
      lasts,
      items: coded('no-owner'),
      keysOf: ({ facts }) => [JSON.stringify(facts)],
      clause: counted('server has', 'servers have', 'findings, but no owner'),
      advice: 'Set an owner.',
    },
    {
      key: 'ambiguous',
      title: 'Ambiguous hosts',
      lasts,
      items: coded('ambiguous'),
      keysOf: ({ subject = '', facts }) => (Number(facts?.candidates) <= FEW_CANDIDATES ? [subject] : []),
      clause: counted('host', 'hosts', 'in the feed cannot be identified'),
      advice: 'Say which server is meant.',
    },
    {
      key: 'unexamined',
      title: 'Not examined',
      lasts,
      items: coded('no-login', 'no-packages', 'not-scanned'),
      keysOf: ({ code = '' }) => [code],
      clause: counted('server was', 'servers were', 'not examined'),
      advice: 'Check the scanner.',
    },
    {
      key: 'contradictory',
      title: 'Contradictory findings',
      lasts,
      items: coded('contradictory'),
      clause: counted('server has', 'servers have', 'contradictory findings'),
      advice: 'Check the feed.',
    },
    // The next run sends such a notice again. The address counts as bounced if that does not help.
    {
      key: 'undelivered',
      title: 'Notices that will be sent again',
      lasts: 'as a note',
      items: coded('undelivered'),
      keysOf: () => [],
      clause: counted('notice has', 'notices have', 'not arrived'),
      advice: '',
    },
    {
      key: 'replaced',
      title: 'Passed on to project contacts',
      lasts: 'once',
      items: replaced,
      keysOf: bySubject,
      clause: counted('owner', 'owners', 'cannot be reached'),
      advice: 'You need to act only if that is a mistake.',
    },
    {
      key: 'exemptions',
      title: 'Exemptions that end soon',
      lasts: 'once',
      items: endingItems(day),
      keysOf: ({ facts }) => [JSON.stringify(facts)],
      clause: counted('exemption ends', 'exemptions end', 'within a week'),
      advice: 'You need to act only to grant more time.',
    },
    {
      key: 'warnings',
      title: 'Warnings',
      lasts: 'as a note',
      // A column of owners hides no finding, so only the run's report mentions it.
      items: warningItems(day, day.reportingStrangers).filter(({ code }) => code !== 'owners-unread'),
      // An empty list and unknown hosts are often normal, and the numbers in a warning change from day to day.
      keysOf: ({ code = '', text }) =>
        ['empty-list', 'unmatched'].includes(code) ? [] : [JSON.stringify(text).replaceAll(/\d+/g, '')],
      clause: (count) => `the patch checks have ${formatCount(count, 'warning')}`,
      advice: 'Some findings may be missed or misjudged.',
    },
  ];
}

function counted(singular: string, plural: string, rest: string): ItemNeed['clause'] {
  return (count) => `${formatCount(count, singular, plural)} ${rest}`;
}

function toNeed({ key, title, lasts, items, clause, advice, keysOf = () => [''] }: ItemNeed): Need {
  const keys = (item: ReportItem) => keysOf(item).map((own) => `${key} ${own}`);
  return {
    keys: items.flatMap(keys),
    lasts,
    describe(only) {
      const shown = only === undefined ? items : items.filter((item) => keys(item).some(only));
      const words = clause(shown.reduce((sum, { facts }) => sum + Number(facts?.count ?? 1), 0));
      const state = lasts === 'until solved' ? 'needs you' : undefined;
      return { clause: words, advice, section: shortSection({ key, title, state }, shown) };
    },
  };
}

/** An escalation is new once for each owner, and again for each urgent finding. Until then, reminders may still help. */
function overdueNeeds(day: ComplianceDay): Need[] {
  const servers = listOverdue(day);
  if (servers.length === 0) return [];
  const escalated = new Set<PastDeadline>(day.notices.operators);
  const keysOf = (server: PastDeadline): string[] => {
    if (!escalated.has(server)) return [];
    const owner = `escalated ${mailKey(server.owned.owner.email)}`;
    return [
      owner,
      ...server.findings.flatMap(({ finding }) => (isUrgent(finding) ? `${owner} ${finding.id}` : [])),
    ];
  };
  const describe: Need['describe'] = (only, hasNews) => {
    const shown = only === undefined ? servers : servers.filter((server) => keysOf(server).some(only));
    const count =
      shown.length < servers.length
        ? `${shown.length} more ${shown.length === 1 ? 'server' : 'servers'}`
        : formatCount(shown.length, 'server');
    const isOverdue = shown.every(({ findings }) => findings.some(({ overdue }) => overdue));
    const isStill = !hasNews && shown.every((server) => escalated.has(server));
    const state = isOverdue ? `${isStill ? 'still ' : ''}overdue${forPackage(shown)}` : 'escalated to you';
    return {
      clause: `${count} ${shown.length === 1 ? 'is' : 'are'} ${state}`,
      advice: 'Notices have not helped. Contact the owners, or grant more time.',
      section: { ...overdueSection(shown, day), state: 'needs you' },
    };
  };
  return [{ keys: servers.flatMap(keysOf), lasts: 'until solved', describe }];
}

/** Names the package if all findings are about the same one. Its name comes from a machine, and goes into a subject. */
function forPackage(servers: readonly PastDeadline[]): string {
  const [name, ...others] = new Set(
    servers.flatMap(({ findings }) => findings.map(({ finding }) => finding.package)),
  );
  return others.length === 0 && name !== undefined && SHORT_NAME.test(name) ? ` for ${name}` : '';
}
