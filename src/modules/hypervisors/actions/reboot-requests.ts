/** Operator actions on the reboot of one hypervisor: requesting it, and accepting what it has changed. */

import { z } from 'zod';
import { messageOf } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { quoteReason } from '../../../common/text/no-reason.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { toIso } from '../../../common/time/instant.ts';
import {
  type ActionContext,
  defineAction,
  OptionalWhy,
  ReasonBody,
  Why,
} from '../../../core/actions/action.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import { openReadOnlyCloud } from '../../openstack/clients/open-cloud.ts';
import { isAccepted, LOST_CPU_FEATURE } from '../machine/probes/differences.ts';
import { listAcceptanceKeys, needKind } from '../machine/probes/steps/accepted-differences.ts';
import { findHypervisor } from '../names/find-hypervisor.ts';
import { recordDeed } from '../outlook/history/clients/record-action.ts';
import { COST_OF_LOST_FEATURE } from '../reboot/boot-checks/cpu-check.ts';
import { rebootStory } from '../reboot/reboot-story.ts';
import {
  ACCEPTED_DIFFERENCES,
  type Acceptance,
  AcceptanceSchema,
  keyOfKind,
} from '../tables/accepted-differences.ts';
import { REBOOT_REQUESTS, type RebootRequest, RebootRequestSchema } from '../tables/reboot-requests.ts';
import { checkMachineNames } from './check-names.ts';
import { readView } from './read-view.ts';

const params = z.object({ hypervisor: z.string().min(1) });
const NamedRequest = z
  .object({
    hypervisor: z.string(),
    ...RebootRequestSchema.shape,
    hypervisors: z
      .array(z.string())
      .optional()
      .describe('All hypervisors that the request has named. Only returned when the request is made'),
    warning: z.string().optional().describe('Only for a new request: why a name could not be checked'),
  })
  .meta({ id: 'RebootRequest', description: 'A reboot that an operator has requested' });

function showRequest(hypervisor: string, request: RebootRequest) {
  return { hypervisor, ...request, since: toIso(request.since) };
}

export const REQUEST_REBOOT = defineAction({
  id: 'requestReboot',
  route: ['PUT', '/reboot-requests/:hypervisor', 'Ask the next campaign to reboot hypervisors'],
  params,
  body: z.strictObject({
    reason: Why.describe('Why the hypervisor needs a reboot. Plans and reports show this reason'),
    firmware: z
      .boolean()
      .optional()
      .describe(
        'Indicates that the reboot installs firmware, so that Nightshift never resets the hypervisor automatically',
      ),
    others: z
      .array(z.string().min(1).max(300))
      .max(10_000)
      .optional()
      .describe('Further names, besides the one in the path'),
    aggregate: z
      .boolean()
      .optional()
      .describe('Treat the names as aggregates, and request a reboot of each hypervisor that is in them now'),
  }),
  result: NamedRequest,
  resolve: async ([hypervisor = '', ...others], options) => ({ ...options, hypervisor, others }),
  async run({ hypervisor, others = [], aggregate, reason, firmware = false }, context) {
    const { control, by, now } = context;
    const names = [...new Set([hypervisor, ...others])];
    if (names.includes('')) throw new RefusedError('a name must not be empty');
    const warning = aggregate ? undefined : await checkMachineNames(names, context);
    const hypervisors = aggregate ? await listMembers(names, context) : names;
    const value: RebootRequest = { by, reason, firmware, since: now.getTime() };
    const earlier = await control.rows(REBOOT_REQUESTS);
    for (const key of hypervisors) {
      // A request for many hypervisors must not allow the reset of one that has firmware staged.
      const keepsFirmware = (aggregate === true || names.length > 1) && earlier.get(key)?.firmware === true;
      const row = { ...value, firmware: firmware || keepsFirmware };
      const did = `requested a reboot of ${key}${row.firmware ? ' for new firmware' : ''}`;
      await control.setRow({ table: REBOOT_REQUESTS, key, value: row }, { by, why: reason, did });
    }
    return { ...showRequest(hypervisors[0]!, value), hypervisors, warning };
  },
  history({ hypervisor, hypervisors = [hypervisor] }, { reason, firmware }, context) {
    const what = `requested a reboot${firmware ? ' for new firmware' : ''}`;
    return recordDeed(context, hypervisors, { code: 'action', facts: { what, reason } });
  },
  description:
    'Marks hypervisors as needing a reboot. You can give their full or short hostnames, or the names of aggregates with --aggregate.',
  epilog: 'Example: nightshift reboot request --aggregate gpu --reason "BIOS 2.4" --firmware',
  flags: { others: false },
  print: (request) => [
    `${describeNewRequest(request)} To see the plan of the next campaign: nightshift run reboot-hypervisors`,
  ],
  warn: async ({ warning }) => warning,
});

interface NamedMachines {
  readonly hypervisor: string;
  readonly hypervisors?: readonly string[] | undefined;
}

export function describeNewRequest({ hypervisor, hypervisors = [hypervisor] }: NamedMachines): string {
  return `A reboot of ${formatList(hypervisors, 10)} has been requested.`;
}

/** The hypervisors that are in these aggregates now. Refuses if one of the aggregates has none. */
async function listMembers(aggregates: readonly string[], { config }: ActionContext): Promise<string[]> {
  const hypervisors = await openReadOnlyCloud(config, undefined)
    .then((cloud) => cloud.hypervisors())
    .catch((error: unknown) => {
      throw new RefusedError(joinClauses('the aggregates could not be read', messageOf(error)));
    });
  const known = [...new Set(hypervisors.flatMap((one) => one.aggregates))].toSorted(byName);
  const unknown = aggregates.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new RefusedError(
      `no hypervisor is in an aggregate named ${unknown} (aggregates with hypervisors: ${known.length === 0 ? 'none' : formatList(known, 10)})`,
    );
  return hypervisors
    .filter((one) => one.aggregates.some((name) => aggregates.includes(name)))
    .map(({ name }) => name)
    .toSorted(byName);
}

export const WITHDRAW_REBOOT_REQUEST = defineAction({
  id: 'withdrawRebootRequest',
  route: ['DELETE', '/reboot-requests/:hypervisor', 'Withdraw a reboot request'],
  params,
  body: ReasonBody,
  result: NamedRequest,
  async run({ hypervisor: typed, why }, { control, by }) {
    const requests = await control.rows(REBOOT_REQUESTS);
    const names = [...requests.keys()];
    const hypervisor = findHypervisor(typed, names);
    if (typeof hypervisor !== 'string')
      throw new RefusedError(
        `there is no reboot request for ${typed} (hypervisors with a request: ${formatList(names, 10)})`,
      );
    await control.setRow({ table: REBOOT_REQUESTS, key: hypervisor }, { by, why });
    return showRequest(hypervisor, requests.get(hypervisor)!);
  },
  history: ({ hypervisor }, { why }, context) =>
    recordDeed(context, [hypervisor], {
      code: 'action',
      facts: { what: 'withdrew the request to reboot it', reason: why },
    }),
  description:
    'Withdraws a reboot request. If the drain of the hypervisor has already started, it continues.',
  print: ({ hypervisor, by, reason }) => [
    `The request to reboot ${hypervisor} has been withdrawn. ${quoteReason(`${by} had requested it`, reason)}.`,
  ],
});

export const LIST_REBOOT_REQUESTS = defineAction({
  id: 'rebootRequests',
  route: ['GET', '/reboot-requests', 'List requested reboots'],
  result: z.array(NamedRequest),
  run: async (_, { control }) =>
    [...(await control.rows(REBOOT_REQUESTS))]
      .map(([hypervisor, request]) => showRequest(hypervisor, request))
      .toSorted((a, b) => byName(a.hypervisor, b.hypervisor)),
  description:
    'Lists pending reboot requests. A request is removed when a job finds that the hypervisor has rebooted.',
  print(requests) {
    if (requests.length === 0) return ['There are no reboot requests.'];
    const rows = requests.map(({ hypervisor, by, since, reason, firmware }) => [
      hypervisor,
      by,
      { at: since },
      firmware ? `${reason} (firmware)` : reason,
    ]);
    return [{ columns: ['hypervisor', 'by', 'since', 'why'], rows }];
  },
});

export const ACCEPT_DIFFERENCES = defineAction({
  id: 'acceptDifferences',
  route: [
    'PUT',
    '/accepted-differences/:hypervisor',
    'Accept differences that the checks found after the reboot of a hypervisor',
  ],
  params,
  body: z.strictObject({
    differences: z
      .array(z.string().min(1).max(1000))
      .min(1)
      .describe(
        'The name of the change to accept, as shown by the failed post-reboot check, such as unit:smartd.service. Use * as a wildcard',
      ),
    wholeKind: z
      .boolean()
      .optional()
      .describe(
        'Also accept the lost CPU features (cpu:NAME) on all hypervisors of the same kind, for all later reboots',
      ),
    why: OptionalWhy,
  }),
  result: z.object({
    hypervisor: z.string(),
    ...AcceptanceSchema.shape,
    wholeKind: z
      .object({ kind: z.string(), differences: z.array(z.string()) })
      .optional()
      .describe('The kind of the hypervisor, with the lost CPU features that are now accepted for it'),
  }),
  history(_, { hypervisor, differences, why }, context) {
    const what = `accepted ${formatList(differences, 10)} after its reboot`;
    return recordDeed(context, [hypervisor], { code: 'action', facts: { what, reason: why } });
  },
  async run({ hypervisor, differences, wholeKind, why }, { control, by, now }) {
    const earlier = await control.rows(ACCEPTED_DIFFERENCES);
    const accept = async (key: string, added: readonly string[]): Promise<Acceptance> => {
      const accepted = new Set([...(earlier.get(key)?.differences ?? []), ...added]);
      const value = { differences: [...accepted], by, since: now.toISOString() };
      const where =
        key === hypervisor ? `after the reboot of ${key}` : `for all hypervisors like ${hypervisor}`;
      const did = `accepted ${formatList(added, 10)} ${where}`;
      await control.setRow({ table: ACCEPTED_DIFFERENCES, key, value }, { by, why, did });
      return value;
    };
    if (!wholeKind) return { hypervisor, ...(await accept(hypervisor, differences)) };
    const kind = await needKind(hypervisor, control);
    const ofKind = await accept(keyOfKind(kind), needLostFeatures(differences));
    return {
      hypervisor,
      ...(await accept(hypervisor, differences)),
      wholeKind: { kind, differences: ofKind.differences },
    };
  },
  description:
    'Lets a hypervisor pass its post-reboot checks even though something has changed, such as a device or a systemd unit. This applies to the current reboot only, unless you accept a lost CPU feature for the whole kind. To accept a difference on all hypervisors, set the job option acceptDifferences.',
  flags: { differences: { name: 'difference', placeholder: 'name' } },
  print: ({ hypervisor, differences, wholeKind }) => [
    `Accepted for the current reboot of ${hypervisor}: ${formatList(differences, 10)}.`,
    ...(wholeKind
      ? [`Accepted for all hypervisors of its kind: ${formatList(wholeKind.differences, 10)}.`]
      : []),
    ...(differences.some((id) => id.startsWith(LOST_CPU_FEATURE)) ? [`${COST_OF_LOST_FEATURE}.`] : []),
    `If the run that rebooted the hypervisor has already failed, resume it. To find the run: nightshift why ${hypervisor}`,
  ],
  warn: async (acceptance, context) =>
    (await warnOfUnknownMachine(acceptance.hypervisor, context)) ??
    warnOfOtherDifferences(acceptance, context),
});

/** What is accepted for a kind stays, so a wildcard would also hide the losses of all later updates. */
function needLostFeatures(differences: readonly string[]): string[] {
  const features = differences.filter((id) => id.startsWith(LOST_CPU_FEATURE));
  if (features.length > 0 && !features.some((id) => /[*?]/.test(id))) return features;
  throw new RefusedError(
    'only a lost CPU feature can be accepted for a whole kind, by its full name, such as cpu:rdseed. For other differences, set the job option acceptDifferences',
  );
}

function warnOfUnknownMachine(name: string, context: ActionContext): Promise<string | undefined> {
  return checkMachineNames([name], context).then(
    () => undefined,
    (error: unknown) => joinClauses('This request may have no effect', messageOf(error)),
  );
}

/** A mistyped name would otherwise show only when the resumed run fails again. */
async function warnOfOtherDifferences(
  { hypervisor, differences }: { readonly hypervisor: string; readonly differences: readonly string[] },
  context: ActionContext,
): Promise<string | undefined> {
  const { engine } = context;
  const { hypervisors } = await readView(engine, context);
  const { state, run } = hypervisors.find(({ name }) => listAcceptanceKeys(name).includes(hypervisor)) ?? {};
  if (state !== 'failed' || run === undefined) return undefined;
  const { checks } = rebootStory(await engine.runs.journal(run), { hasRunEnded: true });
  const others = checks
    .flatMap(({ acceptable = [] }) => acceptable)
    .filter((id) => !isAccepted(id, differences));
  return others.length === 0
    ? undefined
    : `This does not accept ${formatList(others, 10)}, which the failed checks have named.`;
}
