/** Exemptions from the patch policy: their schema, their end, and what they grant to a finding. */

import { z } from 'zod';
import { DAY_MS } from '../../../common/time/duration.ts';
import { parseFixedDeadline } from '../../../common/time/parse-deadline.ts';
import { becauseAmbiguous } from '../../../common/time/spellings.ts';
import { quoteValue } from '../../../common/validation-messages.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import { canonicalFindingId } from '../polls/patch-feed.ts';

/** Every exemption has an end. */
export const ExemptionSchema = z
  .strictObject({
    server: z
      .string()
      .min(1)
      .optional()
      .describe(
        'ID or unique name of the exempt server. If you combine `server`, `project`, `image` and `cve`, all of them must match',
      ),
    project: z.string().min(1).optional().describe('ID or unique name of the exempt project'),
    image: z
      .string()
      .min(1)
      .optional()
      .describe('ID of an image. Servers that were created from this image are exempt'),
    cve: z
      .string()
      .min(1)
      .optional()
      .describe(
        'The exempt CVE, or another finding ID such as security-updates, reboot-required or not-reporting',
      ),
    reason: z.string().trim().min(1).describe('Reason for the exemption. Operators and owners can see it'),
    approvedBy: z.string().trim().min(1).describe('Name of the person who approved the exemption'),
    until: z
      .string()
      .superRefine((until, ctx) => {
        if (endOf(until, 'UTC') === undefined)
          ctx.addIssue({
            code: 'custom',
            message: `${quoteValue(until)} is not a valid end date${becauseAmbiguous(until)}; use ${END_FORMS}`,
          });
      })
      .describe(
        'When the exemption ends: a date such as 2026-12-31 (inclusive), or a time such as 2026-12-31T17:00',
      ),
  })
  .superRefine(({ server, project, image, cve }, ctx) => {
    if (server ?? project ?? image ?? cve) return;
    const message = 'is missing; an exemption needs at least one of server, project, image or cve';
    ctx.addIssue({ code: 'custom', path: ['server'], message });
  });

export type Exemption = z.output<typeof ExemptionSchema> & {
  /** When it came into force. Without a start, it also covers the time before it was made. */
  readonly from?: string;
  /** It was ended early. Its owner counts on this end until she is told. */
  readonly promisedUntil?: string;
  /** Marks time that an owner has asked for, with when it was granted. It ends for a finding that becomes urgent later. */
  readonly grantedAt?: string;
  /** That time also holds for later findings of this package. */
  readonly coversPackage?: string;
};

/** An exemption, and its last instant. */
export interface ExemptionEnd {
  readonly exemption: Exemption;
  readonly endsAt: Date;
}

/** What an exemption grants to a finding of a server. */
interface Grant extends ExemptionEnd {
  /** It has not ended. */
  readonly stands: boolean;
  /** Every exemption that applies to the finding, this one included. */
  readonly all: readonly ExemptionEnd[];
}

export type GrantLookup = (
  finding: {
    readonly id: string;
    readonly package?: string;
    readonly since: string;
    readonly urgentAt?: string;
  },
  risk: { readonly isUrgent: boolean },
) => Grant | undefined;

/** The names of a server and of its project that exemptions use instead of ids. */
export type ExemptNames = { readonly server?: string; readonly project?: string };

type ExemptableServer = Pick<Server, 'id' | 'projectId' | 'image'>;

const END_FORMS = '2026-12-31 (inclusive), 2026-12-31T17:00 or 2026-12-31T17:00Z';
/** How long before its end operators are reminded of an exemption. */
const WARNED_MS = 7 * DAY_MS;

/**
 * Returns a lookup from server to finding to grant. Of several exemptions the one that ends last counts, even if it
 * has ended. Days end at midnight in `zone`.
 */
export function grantsBy(exemptions: readonly Exemption[], { now, zone }: { now: Date; zone: string }) {
  const all = endingsOf(exemptions, zone).toSorted((a, b) => b.endsAt.getTime() - a.endsAt.getTime());
  const byServer = Map.groupBy(all, ({ exemption }) => exemption.server);
  return (server: ExemptableServer, names: ExemptNames = {}): GrantLookup => {
    const named = names.server === undefined ? [] : [names.server];
    const own = [server.id, ...named, undefined]
      .flatMap((key) => byServer.get(key) ?? [])
      .filter(
        ({ exemption: { project, image } }) =>
          (project === undefined || project === server.projectId || project === names.project) &&
          (image === undefined || image === server.image),
      );
    if (own.length === 0) return () => undefined;
    const latestFirst = own.toSorted((a, b) => b.endsAt.getTime() - a.endsAt.getTime());
    return ({ id, package: name, since, urgentAt }, { isUrgent }) => {
      const naming = latestFirst.filter(
        ({ exemption: { cve } }) =>
          cve === undefined || canonicalFindingId(cve).toLowerCase() === id.toLowerCase(),
      );
      const direct = naming.filter(({ exemption }) => !isUrgent || !isOvertaken(exemption, urgentAt));
      // A finding that was part of a request has its own exemption, which an operator can end by itself.
      const requests = naming.filter(({ exemption }) => exemption.coversPackage !== undefined);
      const isLaterThan = ({ exemption: { grantedAt = '' }, endsAt }: ExemptionEnd): boolean =>
        Date.parse(since) < endsAt.getTime() &&
        requests.every(({ exemption }) => (exemption.grantedAt ?? '') > grantedAt);
      const sharesTime = name !== undefined && !isUrgent;
      const applying = latestFirst.filter(
        (one) =>
          direct.includes(one) || (sharesTime && one.exemption.coversPackage === name && isLaterThan(one)),
      );
      const [last] = applying;
      return last && { ...last, stands: last.endsAt > now, all: applying };
    };
  };
}

/** Whether a finding has become urgent since its owner was granted more time for it. */
export function isOvertaken(
  { grantedAt }: Pick<Exemption, 'grantedAt'>,
  urgentAt: string | undefined,
): boolean {
  return grantedAt !== undefined && urgentAt !== undefined && Date.parse(urgentAt) > Date.parse(grantedAt);
}

/** Exemptions that end within a week, the next one first. Of several with one subject, only the last counts. */
export function endingSoon(
  exemptions: readonly Exemption[],
  { now, zone }: { now: Date; zone: string },
): ExemptionEnd[] {
  const bySubject = Map.groupBy(
    endingsOf(exemptions, zone),
    ({ exemption: { server, project, image, cve } }) => JSON.stringify([server, project, image, cve]),
  );
  return Array.from(bySubject.values(), (alike) => alike.reduce((a, b) => (b.endsAt > a.endsAt ? b : a)))
    .filter(({ endsAt }) => endsAt > now && endsAt.getTime() - now.getTime() <= WARNED_MS)
    .toSorted((a, b) => a.endsAt.getTime() - b.endsAt.getTime());
}

/** The policy without the exemptions that have run out. If they were ever in force, their rows say so. */
export function withoutExpired<
  Policy extends { readonly exemptions: Exemption[]; readonly timezone?: string },
>(policy: Policy, { now, zone }: { now: Date; zone: string }): Policy {
  const standing = endingsOf(policy.exemptions, policy.timezone ?? zone).filter(({ endsAt }) => endsAt > now);
  return { ...policy, exemptions: standing.map(({ exemption }) => exemption) };
}

export function endingsOf(exemptions: readonly Exemption[], zone: string): ExemptionEnd[] {
  return exemptions.map((exemption) => ({ exemption, endsAt: endOf(exemption.until, zone)! }));
}

/** Undefined if the text is not a valid end. */
function endOf(until: string, zone: string): Date | undefined {
  return parseFixedDeadline(until.replace(/(T\d\d:\d\d):\d\d(\.\d+)?Z$/, '$1Z'), zone);
}
