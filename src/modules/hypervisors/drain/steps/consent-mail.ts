/** The mail that asks an owner for consent to stop servers. Owners who have agreed for all of them are only notified. */

import { plainName } from '../../../../common/names.ts';
import { toIso } from '../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { nameDevice } from '../../../openstack/fleet/pinned.ts';
import { withLinks } from '../../../openstack/owners/steps/owner-mail.ts';
import { type Digest, findEarliestStop, type OpenQuestion } from '../consent.ts';
import type { AffectedServer, MaintenanceMailData } from '../mail-templates.ts';
import { postNotice } from './post-notice.ts';

/** Returns the key of the receipt. */
export async function sendConsentMail(
  ctx: Context<unknown>,
  scope: StepScope,
  digest: Digest,
): Promise<string> {
  const { email: to } = digest.owner;
  const now = scope.now();
  const servers = [...digest.asked, ...digest.reminded]
    .filter(({ answer }) => answer === undefined)
    .map(({ server: { id, name }, question: { deadline, run } }) => ({
      id,
      name: plainName(name),
      deadline,
      run,
    }));
  const question = servers.length === 0 ? undefined : ({ topic: 'reboot', servers } as const);
  const commands = servers.map(({ id }) => `openstack server set --property nightshift:drain=stop ${id}`);
  const mail = await withLinks(ctx, scope, { to, question, commands }, (links) =>
    ctx.letter(question ? 'reboot-consent' : 'reboot-notice', toMailData(digest, now), links),
  );
  return postNotice(scope, [...digest.asked, ...digest.reminded][0]!.server.id, { to: [to], ...mail });
}

function toMailData(digest: Digest, now: Date): MaintenanceMailData {
  const { owner, asked, reminded } = digest;
  const questions = [...asked, ...reminded];
  const hypervisors = [...Map.groupBy(questions, ({ question }) => question.hypervisor)].map(
    ([name, ofHypervisor]) => ({
      name,
      why: ofHypervisor[0]!.question.need,
      deadline: ofHypervisor[0]!.question.deadline,
      servers: ofHypervisor.map(asAffectedServer),
    }),
  );
  const onlyHypervisor = hypervisors.length === 1 ? hypervisors[0] : undefined;
  return {
    owner: { name: owner.name ?? null, by: owner.by },
    hypervisor: onlyHypervisor?.name ?? '',
    why: onlyHypervisor?.why ?? '',
    servers: questions.map(asAffectedServer),
    hypervisors,
    reminder: asked.length === 0,
    earliest: toIso(findEarliestStop(digest, now.getTime())),
    deadline: hypervisors.map(({ deadline }) => deadline).toSorted()[0]!,
  };
}

function asAffectedServer({
  server: { id, name, projectId },
  question,
  answer,
}: OpenQuestion): AffectedServer {
  return {
    id,
    name,
    projectId,
    how: answer?.is === 'yes' ? 'stop' : 'ask',
    why: nameDevice(question.why),
    outlook: question.outlook,
    status: question.askedIn?.status ?? 'ACTIVE',
    instead: answer === undefined ? (question.instead ?? null) : null,
  };
}
