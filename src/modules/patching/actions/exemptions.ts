/** Operator actions on exemptions from the patch policy, shared by the command line and the API. */

import { z } from 'zod';
import { formatInstant, formatList } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { type RecordOf, Timestamp } from '../../../common/record-type.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { didYouMean } from '../../../common/text/did-you-mean.ts';
import { deadlineFrom } from '../../../common/time/parse-deadline.ts';
import { UserError } from '../../../common/user-error.ts';
import {
  type ActionContext,
  defineAction,
  parseUntil,
  ReasonBody,
  timeField,
} from '../../../core/actions/action.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { reportText } from '../../../core/reports/text.ts';
import {
  type ExemptionRow,
  type ExemptSubject,
  endEarly,
  exemptionKey,
  exemptionOf,
  exemptSubjectFrom,
  isEnded,
  type Nameable,
  whyContradictory,
} from '../policy/exempting.ts';
import type { Exemption } from '../policy/exemptions.ts';
import { EXEMPTIONS, PATCH_CASES, PATCH_SERVERS } from '../tables.ts';

const Id = z.string().min(1).max(300);

const ExemptionSchema = z
  .object({
    key: z
      .string()
      .describe('The key to use when ending the exemption. It is the same for all exemptions of one subject'),
    server: z.string().optional(),
    serverName: z.string().optional().describe('The name of the server, if it has findings'),
    project: z.string().optional(),
    projectName: z.string().optional().describe('The name of the project, if it has findings'),
    image: z.string().optional(),
    cve: z.string().optional(),
    grantedAt: Timestamp.optional().describe(
      'When a request for more time was accepted. Such an exemption does not hold for a finding that becomes urgent later',
    ),
    coversPackage: z
      .string()
      .optional()
      .describe('Later findings of this package on the server are exempt too, unless they are urgent'),
    reason: z.string(),
    approvedBy: z.string(),
    at: Timestamp,
    until: Timestamp,
    ended: z.object({ by: z.string(), why: z.string(), at: Timestamp }).optional(),
    note: z
      .string()
      .optional()
      .describe('Why the exemption currently has no effect. Only returned when the exemption is created'),
  })
  .meta({
    id: 'Exemption',
    description:
      'An exemption from patch notices. It applies to findings that match every server, project, image and CVE that it names',
  });
type ShownExemption = RecordOf<typeof ExemptionSchema>;

const ExemptionBody = z
  .strictObject({
    server: Id.optional().describe(
      'The ID of the server to exempt. If you combine server, project, image and cve, a finding must match all of them',
    ),
    project: Id.optional(),
    image: Id.optional(),
    cve: Id.optional().describe(
      'A CVE, or another finding ID such as security-updates, reboot-required or not-reporting',
    ),
    until: timeField('When the exemption ends'),
    reason: z
      .string()
      .trim()
      .min(1)
      .max(1000)
      .describe(
        'The reason for the exemption. It is shown to operators, and to server owners in their patch notices',
      ),
  })
  .refine(
    ({ server, project, image, cve }) => [server, project, image, cve].some((each) => each !== undefined),
    {
      path: ['server'],
      error: 'is required (or project, image or cve)',
    },
  );

export const EXEMPT = defineAction({
  id: 'exempt',
  history: 'It concerns the patching of servers, whose cases have their own history.',
  route: [
    'POST',
    '/exemptions',
    'Suspend patch notices until a given time, with the token’s name as the approver',
  ],
  body: ExemptionBody,
  result: ExemptionSchema,
  async run({ until, reason, ...subject }, context) {
    const { control, by, now } = context;
    const end = parseUntil(until, context);
    const server =
      subject.server === undefined ? undefined : await control.row(PATCH_SERVERS, subject.server);
    const contradiction = server && whyContradictory(subject, server);
    if (contradiction)
      throw new RefusedError(
        `the exemption could never apply, because ${contradiction}; nothing was changed`,
      );
    const note = (await whyWithoutEffect(control, subject)) ?? (await describeLonger(subject, end, context));
    const made = await exempt(control, { subject, until: end, reason, by }, now);
    return { ...withNames(made, await listNamedServers(control)), note };
  },
  description:
    'Suspends patch notices for a server, project, image or finding (CVE) until the given time. If you give several of these, all of them must match. You can refer to a server by name if it has findings. If a name is ambiguous, prefix it with server:, project:, image: or cve:. You are recorded as the approver.',
  epilog: "Example: nightshift exempt web-1 CVE-2026-1234 --until 2w --reason 'release on Friday'",
  flags: { server: false, project: false, image: false, cve: false },
  async resolve(words, { until, reason }, context) {
    const subject = exemptSubjectFrom(words, await listNamedServers(context.control));
    const deadline = deadlineFrom(until, context);
    const faults = [
      ...('faults' in subject ? subject.faults : []),
      ...('fault' in deadline ? [`--until: ${deadline.fault}`] : []),
      ...(reason.trim() === '' ? ['--reason: must not be empty'] : []),
    ];
    if ('faults' in subject || faults.length > 0) throw new UserError(faults.join('\n'));
    return { ...subject, until, reason };
  },
  print: ({ until, reason, approvedBy, note, ...subject }, { zone }) => [
    `Exempt until ${formatInstant(new Date(until), zone)}: ${formatSubject(subject)} (${reason}; approved by ${approvedBy}). Owners will not receive notices about it until then.`,
    ...(note === undefined ? [] : [`Note: ${note}.`]),
    `To end the exemption earlier, run: nightshift unexempt ${subject.key}`,
  ],
});

export const UNEXEMPT = defineAction({
  id: 'unexempt',
  history: 'It concerns the patching of servers, whose cases have their own history.',
  route: ['DELETE', '/exemptions/:key', 'End an exemption now, regardless of who created it'],
  params: z.object({ key: z.string().min(1) }),
  body: ReasonBody,
  result: ExemptionSchema,
  run: async (input, { control, by, now }) =>
    withNames(await unexempt(control, { ...input, by }, now), await listNamedServers(control)),
  description:
    "Ends the exemptions of a subject now, regardless of who created them. The time during which an exemption applied does not count towards the owner's deadline.",
  async resolve(words, { why }, { control }) {
    // Either as it was given to `exempt`, or the key that `exemptions` lists.
    const subject = exemptSubjectFrom(words, await listNamedServers(control));
    return { key: 'faults' in subject ? words.join(' ') : exemptionKey(subject), why };
  },
  print: ({ approvedBy, reason, ...subject }) => [
    `No longer exempt: ${formatSubject(subject)} (${reason}; approved by ${approvedBy}).`,
  ],
});

export const LIST_EXEMPTIONS = defineAction({
  id: 'exemptions',
  route: ['GET', '/exemptions', 'List current exemptions, sorted by end date'],
  result: z.array(ExemptionSchema),
  run: (_, { control, now }) => listNamedExemptions(control, now),
  description:
    'Lists the current exemptions that were created with `nightshift exempt`, the web console or the API. Exemptions in the configuration file are not listed.',
  print(exemptions) {
    if (exemptions.length === 0) return ['There are no exemptions.'];
    const rows = exemptions.map(({ key, serverName = '', until, approvedBy, reason }) => [
      key,
      serverName && plainName(serverName),
      { at: until },
      approvedBy,
      reason,
    ]);
    return [{ columns: ['exempt', 'server name', 'until', 'approved by', 'why'], rows }];
  },
});

/**
 * Exemptions created by operators that are valid at `now`, the next one to end first. Does not include those in the
 * configuration.
 */
export async function listExemptions(control: RunControl, now: Date): Promise<readonly ShownExemption[]> {
  return (await readCurrent(control, now))
    .map(([, row]) => showExemption(row))
    .toSorted((a, b) => a.until.localeCompare(b.until) || a.key.localeCompare(b.key));
}

/** The same list, with the names of servers and projects. */
export async function listNamedExemptions(control: RunControl, now: Date): Promise<ShownExemption[]> {
  const exemptions = await listExemptions(control, now);
  const servers = exemptions.length === 0 ? [] : await listNamedServers(control);
  return exemptions.map((one) => withNames(one, servers));
}

async function readCurrent(control: RunControl, now: Date): Promise<[string, ExemptionRow][]> {
  return [...(await control.rows(EXEMPTIONS))].filter(([, row]) => !row.isConfigured && !isEnded(row, now));
}

/** Creates an exemption that starts now. Earlier ones for the same subject stay as they are. */
export async function exempt(
  control: RunControl,
  request: {
    readonly subject: ExemptSubject;
    readonly until: Date;
    readonly reason: string;
    readonly by: string;
  } & Pick<Exemption, 'grantedAt' | 'coversPackage'>,
  now: Date,
): Promise<ShownExemption> {
  const { subject, reason, by, grantedAt, coversPackage } = request;
  const exemption = {
    ...subject,
    grantedAt,
    coversPackage,
    reason,
    approvedBy: by,
    from: now.toISOString(),
    until: request.until.toISOString(),
  };
  const value: ExemptionRow = { exemption, at: now.toISOString() };
  const did = reportText`exempted ${await nameSubject(control, value)} until ${{ at: exemption.until }}`;
  const actor = { by, why: reason, did, until: exemption.until };
  for (let n = 1; ; n += 1) {
    const key = n === 1 ? exemptionKey(subject) : `${exemptionKey(subject)} (${n})`;
    if (await control.addRow({ table: EXEMPTIONS, key, value }, actor)) return showExemption(value);
  }
}

/**
 * Ends the exemptions of a subject, made by anybody, and returns the longest. Time granted until now is kept. Throws
 * `RefusedError` if there is none.
 */
async function unexempt(
  control: RunControl,
  { key, by, why }: { readonly key: string; readonly by: string; readonly why: string },
  now: Date,
): Promise<ShownExemption> {
  const bySubject = Map.groupBy(await readCurrent(control, now), ([, row]) => exemptionKey(row.exemption));
  const rows = bySubject
    .get(key)
    ?.toSorted(([, a], [, b]) => compareText(b.exemption.until, a.exemption.until));
  if (rows === undefined) throw new RefusedError(notExemptMessage(key, [...bySubject.keys()]));
  const ended = { by, why, at: now.toISOString() };
  for (const [rowKey, row] of rows)
    await control.setRow(
      { table: EXEMPTIONS, key: rowKey, value: endEarly(row, ended) },
      { by, why, did: `ended the exemption of ${await nameSubject(control, row)}`, until: ended.at },
    );
  return showExemption({ ...rows[0]![1], ended });
}

async function nameSubject(control: RunControl, row: ExemptionRow): Promise<string> {
  return formatSubject(withNames(showExemption(row), await listNamedServers(control)));
}

/** Points out a finding that the server does not have, or that no server has. That is usually a typing mistake. */
async function whyWithoutEffect(
  control: RunControl,
  { server, cve }: ExemptSubject,
): Promise<string | undefined> {
  if (cve === undefined) return undefined;
  const histories =
    server === undefined
      ? [...(await control.rows(PATCH_CASES)).values()]
      : [await control.row(PATCH_CASES, server)];
  const open = histories.flatMap(
    (row) => row?.cases.filter(({ resolvedAt }) => resolvedAt === undefined) ?? [],
  );
  const ids = [...new Set(open.map(({ id }) => id))].map((id) => plainName(id));
  if (ids.length === 0 || ids.some((id) => id.toLowerCase() === cve.toLowerCase())) return undefined;
  if (server === undefined) return `${cve} is not an open finding on any server`;
  return `${cve} is not an open finding on this server, which currently has ${formatList(ids, 5)}`;
}

async function describeLonger(
  subject: ExemptSubject,
  until: Date,
  { control, now, zone }: ActionContext,
): Promise<string | undefined> {
  const longest = (await listExemptions(control, now)).findLast(({ key }) => key === exemptionKey(subject));
  if (longest === undefined || new Date(longest.until) <= until) return undefined;
  return `an earlier exemption of the same subject stays in force until ${formatInstant(new Date(longest.until), zone)}`;
}

/** Servers with findings, which people may refer to by name. */
export async function listNamedServers(control: RunControl): Promise<readonly Nameable[]> {
  const [servers, cases] = await Promise.all([control.rows(PATCH_SERVERS), control.rows(PATCH_CASES)]);
  return [...servers].flatMap(([id, server]) => (cases.get(id)?.cases.length ? { ...server, id } : []));
}

function withNames(exemption: ShownExemption, servers: readonly Nameable[]): ShownExemption {
  return {
    ...exemption,
    serverName: servers.find(({ id }) => id === exemption.server)?.name,
    projectName: servers.find(({ projectId }) => projectId === exemption.project)?.projectName,
  };
}

/** The key, with names in place of IDs. */
export function formatSubject({
  serverName,
  projectName,
  ...subject
}: Pick<ShownExemption, keyof ExemptSubject | 'serverName' | 'projectName'>): string {
  return exemptionKey({
    ...subject,
    ...(serverName && { server: plainName(serverName) }),
    ...(projectName && { project: plainName(projectName) }),
  });
}

function showExemption(row: ExemptionRow): ShownExemption {
  const { from: _, promisedUntil: _promised, ...exemption } = exemptionOf(row);
  return { key: exemptionKey(exemption), ...exemption, at: row.at, ended: row.ended };
}

function notExemptMessage(key: string, current: readonly string[]): string {
  if (current.length === 0) return 'there are no exemptions; nothing was changed';
  const meant = didYouMean(key, current);
  const keys = current.map((one) => `"${one}"`).join(', ');
  return `there is no exemption "${key}"; ${meant === undefined ? `the current exemptions are ${keys}` : `did you mean "${meant}"?`}`;
}
