/**
 * Reads the questions that owners have yet to answer, so that one mail can ask about all of an owner's servers. For use
 * inside a step.
 */

import type { Clients, StepScope } from '../../../../../core/context.ts';
import type { Owner, Server } from '../../../../openstack/fleet/cloud.ts';
import { mailKey } from '../../../../openstack/fleet/owners.ts';
import type { ConsentRequest } from '../../../../openstack/owners/linked-mail.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import { OWNER_QUESTIONS } from '../../../../openstack/owners/tables.ts';
import { findService } from '../../../machine/compute-service/steps/find-service.ts';
import type { ServerCause } from '../../../names/server-cause.ts';
import type { OpenQuestion } from '../../../notices/consent/consent-mails.ts';
import { loadConsentLookup } from '../../../notices/consent/steps/read-consent.ts';
import { type DrainPolicy, decideDrain, isAwaited } from '../../../obstacles/servers/drain-policy.ts';
import type { OwnerRules } from '../../../options/owner-options.ts';
import { isSameReason, rebootReason } from '../../../tables/disable-reason.ts';
import { OWNER_MAILS } from '../../../tables/owner-notices.ts';
import type { WaitScope } from '../wait-terms.ts';

export interface ServerQuestion {
  readonly server: Server;
  readonly question: ConsentRequest;
}

/** These causes do not show on the server itself, so another wait's question about one of them is assumed to stand. */
const UNVERIFIABLE_CAUSES: ReadonlySet<string> = new Set<ServerCause['code']>(['group', 'keeps-failing']);

/**
 * The open questions to any of these readers, except those about the hypervisor `except`. A question is still relevant if
 * its hypervisor is disabled for the wait, and the server is still on it.
 */
export async function readOtherQuestions(
  ctx: Clients & { readonly options: Omit<DrainPolicy, 'owners'> },
  scope: StepScope,
  readers: readonly { readonly owner: Owner | undefined }[],
  except?: string,
): Promise<OpenQuestion[]> {
  const { cloud, options } = ctx;
  const { table } = scope;
  const addresses = new Set(readers.flatMap(({ owner }) => (owner ? [mailKey(owner.email)] : [])));
  if (addresses.size === 0) return [];
  const relevant: ServerQuestion[] = [];
  for (const [id, question] of await table(OWNER_QUESTIONS).all()) {
    if (question.hypervisor === except) continue;
    const service = await findService(cloud, question.hypervisor);
    if (!isSameReason(service?.disabled, rebootReason(question.run))) continue;
    const server = await cloud.server(id);
    if (server?.hypervisor !== question.hypervisor) continue;
    if (stillNeedsConsent({ server, question }, options)) relevant.push({ server, question });
  }
  const open = await readOpenQuestions(ctx, scope, relevant);
  return open.filter(({ owner }) => owner !== undefined && addresses.has(mailKey(owner.email)));
}

function stillNeedsConsent({ server, question }: ServerQuestion, policy: DrainPolicy): boolean {
  const { does } = decideDrain(server, policy);
  const mayStillBeUnmovable = does === 'live' && UNVERIFIABLE_CAUSES.has(question.cause);
  return does === 'stop' || mayStillBeUnmovable || isAwaited(server, policy);
}

/** Adds the current owner, notice and answer to each question. */
export async function readOpenQuestions(
  ctx: Clients,
  scope: WaitScope,
  questions: readonly ServerQuestion[],
): Promise<OpenQuestion[]> {
  if (questions.length === 0) return [];
  const findConsent = await loadConsentLookup(ctx, scope);
  const owners = await responsibleOwners(
    ctx,
    scope,
    questions.map(({ server }) => server),
  );
  const open = questions.map(async ({ server, question }) => ({
    server,
    question,
    owner: owners[server.id],
    ...(await findConsent(server, question.run)),
  }));
  return Promise.all(open);
}

export async function readMailHistory({ gatherMinutes }: OwnerRules, { table, now }: WaitScope) {
  const mails = Object.fromEntries(await table(OWNER_MAILS).all());
  return { now: now().getTime(), mails, gatherMs: gatherMinutes * 60_000 };
}
