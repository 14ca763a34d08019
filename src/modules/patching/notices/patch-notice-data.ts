/** Schema of the data that the template of patch notices is filled with. */
import { z } from 'zod';
import { formatList } from '../../../common/format.ts';
import { NOT_REPORTING, PENDING_UPDATES, REBOOT_REQUIRED, UNSUPPORTED_OS } from '../policy/policy.ts';
import { NOTICE_KINDS } from './notice-log.ts';

const Instant = z.iso.datetime();
const Maybe = z.union([Instant, z.literal('')]);

const FindingFacts = z.strictObject({
  id: z.string(),
  /** `updates`: pending updates without a named advisory. */
  kind: z.enum(['advisory', 'updates', 'reboot', 'silence']),
  package: z.string(),
  /** The scanner's name for it; empty if it has none. */
  title: z.string().default(''),
  installed: z.string(),
  /** The first version that is not affected. */
  fixed: z.string(),
  severity: z.enum(['critical', 'high', 'medium', 'low', 'unknown']),
  /** An https URL or empty. */
  url: z.string(),
  since: Instant,
  due: Instant,
  overdue: z.boolean(),
  /** The deadline for its owner: later than `due` if that had passed when the owner was first notified. */
  askedBy: Instant,
  news: z.enum(['first', 'worse', 'escalated', 'reminder', 'resolved', '']),
  /** It is in the list of known exploited vulnerabilities. */
  exploited: z.boolean().default(false),
  /** Its due date was shortened after the last notice. */
  sooner: z.boolean().default(false),
});

/** One advisory, package or check. */
const TaskFacts = z.strictObject({
  /** A few words, and the sentences that say what is wrong. */
  name: z.string(),
  text: z.string(),
  /** The scanner's advice, in quotation marks; empty if it gives none. */
  solution: z.string(),
  /** An https URL or empty. */
  url: z.string(),
  /** Its due date was shortened after the last notice. */
  sooner: z.boolean(),
});

const ServerFacts = z.strictObject({
  id: z.string(),
  name: z.string(),
  project: z.string(),
  address: z.string(),
  os: z.string(),
  /** Address of its owner, for readers who do not own it. */
  owner: z.string(),
  /** When it last reported; empty if unknown. */
  reportedAt: Maybe,
  /** When the feed was polled. */
  askedAt: Instant,
  /** `reachable from the Internet on port 443`; empty unless that is known. */
  exposure: z.string().default(''),
  /** Its name in the feed, and whether reports under that name have stopped. */
  hostname: z.string().default(''),
  silent: z.boolean().default(false),
  /** The policy wants it checked for a break-in. */
  triage: z.boolean().default(false),
  /** Its own deadline, if that is still ahead and later than the one of the mail. */
  laterDeadline: Maybe.default(''),
  /** When the reader replied that one of these findings was fixed. */
  saidFixedAt: Maybe.default(''),
  /** It belongs to somebody else, and the reader is the project contact. */
  ofOther: z.boolean().default(false),
  /** Why the project contact is asked instead of its owner, and who that was. */
  takeover: z.enum(['bounced', 'disowned', 'left', 'no account', 'service', '']).default(''),
  formerOwner: z.string().default(''),
  /** An exemption of one of its findings has ended since the last notice. */
  exemptionEnded: z.boolean().default(false),
  /** The things to do in full, the names of further ones, and the number of those in neither list. */
  tasks: z.array(TaskFacts).default([]),
  otherTasks: z.array(z.string()).default([]),
  unnamedTasks: z.int().default(0),
  /** A few of its findings, and the number of the others. */
  findings: z.array(FindingFacts),
  more: z.int(),
  remedies: z.array(
    z.strictObject({ kind: z.enum(['update', 'reboot', 'report']), words: z.string(), command: z.string() }),
  ),
});

/** Servers with the same findings, deadline and remedies. The other fields are those of the first server. */
const GroupFacts = ServerFacts.extend({
  /** Number of its servers, and as many of them as the mail has room for. */
  count: z.int(),
  members: z.array(
    ServerFacts.pick({ id: true, name: true, project: true, address: true, owner: true, exposure: true }),
  ),
});

const NoticeFacts = z.strictObject({
  kind: z.enum(NOTICE_KINDS),
  reader: z.strictObject({ name: z.string(), by: z.enum(['metadata', 'user', 'project']) }),
  /** Names of the servers' projects, if known. */
  projects: z.array(z.string()),
  /** What the owner has to do: install updates (perhaps with a reboot), only reboot, or look into several things. */
  asks: z.enum(['update', 'reboot', 'attention']),
  /** Number of servers with open findings, those listed in full, and the names of others. */
  count: z.int(),
  servers: z.array(ServerFacts),
  others: z.array(z.string()),
  /** Number of servers in neither list. */
  unnamed: z.int(),
  /** The same servers grouped by problem, with `others` and `unnamed` for those in no listed group. */
  grouped: z
    .strictObject({ groups: z.array(GroupFacts), others: z.array(z.string()), unnamed: z.int() })
    .optional(),
  /** Closed findings that the owner had been notified of: one entry for each server and outcome. */
  resolved: z.array(
    z.strictObject({
      id: z.string(),
      name: z.string(),
      findings: z.array(z.string()),
      more: z.int(),
      outcome: z.enum(['fixed', 'unlisted', 'withdrawn']).default('unlisted'),
    }),
  ),
  /** The same in one sentence, which also covers the servers that the list has no room for. */
  closed: z.string().optional(),
  /** Findings that are exempt, and until when. Those of one package share an entry. */
  exempt: z.array(
    z.strictObject({ name: z.string(), finding: z.string(), until: Instant, reason: z.string() }),
  ),
  /** The earliest deadline; empty if nothing is open. */
  askedBy: Maybe,
  /** That deadline has passed. */
  late: z.boolean(),
  /** The findings of rules with `critical: true` and their servers, in words, and their earliest deadline. */
  urgent: z
    .strictObject({ findings: z.string(), servers: z.string(), askedBy: Maybe, late: z.boolean() })
    .default({ findings: '', servers: '', askedBy: '', late: false }),
  /** When project contacts and operators are informed if nothing changes; empty for never, or if they already were. */
  contactsAt: Maybe,
  operatorsAt: Maybe,
  /** Whether they have been informed. */
  contactsKnow: z.boolean(),
  operatorsKnow: z.boolean(),
  /** What the policy lets operators do in the end: `lock the server`. */
  measures: z.array(z.string()).default([]),
  /** Some servers have a later deadline than `askedBy`. */
  deadlinesDiffer: z.boolean().default(false),
  /** `reader.by` is not true of all servers. */
  mixedRoles: z.boolean().default(false),
  /** Some servers belong to others, and the reader is their project contact. */
  aboutOthers: z.boolean().optional(),
  /** Number of different servers, with open or closed findings. */
  mentioned: z.int().optional(),
});

export const PatchNoticeSchema = NoticeFacts.transform((facts) => {
  const { groups, ...rest } = facts.grouped ?? {
    groups: facts.servers.map((server) => ({ ...server, count: 1, members: [] })),
    others: facts.others,
    unnamed: facts.unnamed,
  };
  return {
    ...facts,
    closed: facts.closed ?? describeClosed(facts.resolved),
    aboutOthers: facts.aboutOthers ?? facts.kind === 'contact',
    mentioned: facts.mentioned ?? facts.count + facts.resolved.length,
    grouped: { groups: groups.map(withTasks), ...rest },
  };
});

/** Data for a preview may have findings but no tasks. */
function withTasks(group: z.output<typeof GroupFacts>): z.output<typeof GroupFacts> {
  if (group.tasks.length > 0) return group;
  const tasks = group.findings
    .filter(({ kind }) => kind !== 'silence')
    .map(({ id, url, sooner }) => ({ name: id, text: formatFindingIds(id), solution: '', url, sooner }));
  return { ...group, tasks };
}

export type PatchNoticeInput = z.input<typeof PatchNoticeSchema>;
export type PatchNoticeData = z.output<typeof PatchNoticeSchema>;

const FINDING_WORDS = new Map([
  [NOT_REPORTING, 'missing reports'],
  [REBOOT_REQUIRED, 'pending reboot'],
  [PENDING_UPDATES, 'pending updates'],
  [UNSUPPORTED_OS, 'unsupported operating system'],
]);

/** A list for owners, who do not know the ids of findings that are not advisories. */
export function formatFindingIds(ids: string | readonly string[]): string {
  return [ids]
    .flat()
    .map((id) => FINDING_WORDS.get(id) ?? id)
    .join(', ');
}

const OUTCOME_WORDS = {
  fixed: 'fixed, thank you',
  unlisted: 'no longer listed by our checks',
  withdrawn: 'no longer requested, but perhaps not fixed',
};
/** The sentence about closed findings names this many sets of findings, and this many servers for each. */
const MAX_CLOSED = 4;

/** Empty if nothing was closed. */
export function describeClosed(resolved: z.output<typeof NoticeFacts>['resolved']): string {
  const entries = resolved.map(({ name, findings, more, outcome }) => ({
    name,
    outcome,
    what: `${formatFindingIds(findings)}${more > 0 ? ` and ${more} more` : ''}`,
  }));
  const byFindings = Map.groupBy(entries, ({ what, outcome }) => `${outcome} ${what}`);
  const isShort = byFindings.size <= MAX_CLOSED;
  const groups = isShort ? byFindings : Map.groupBy(entries, ({ outcome }) => outcome);
  const clauses = Array.from(groups.values(), (alike) => {
    const { what, outcome } = alike[0]!;
    return `${isShort ? what : 'earlier problems'} on ${formatList(
      alike.map(({ name }) => name),
      MAX_CLOSED,
    )} (${OUTCOME_WORDS[outcome]})`;
  });
  return clauses.length === 0 ? '' : `We have closed our requests about ${clauses.join('; ')}.`;
}
