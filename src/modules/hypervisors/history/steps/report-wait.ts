/** Reports the end of a wait to the owners concerned and to the operators. Its campaign has usually ended days before. */
import { plainName } from '../../../../common/names.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { operatorMail } from '../../../../core/reports/operator-mail.ts';
import { isCancelled, tryStep } from '../../../../core/steps/try-step.ts';
import { mailKey } from '../../../openstack/fleet/owners.ts';
import { isDisowned } from '../../../openstack/owners/replies.ts';
import { sendServiceNotice } from '../../../openstack/owners/steps/owner-mail.ts';
import { readReplies } from '../../../openstack/owners/steps/read-replies.ts';
import { standingNotice, standingRefusal } from '../../drain/owner-notices.ts';
import { Verdict } from '../../names/verdict.ts';
import type { OwnerSettings } from '../../options/owner-options.ts';
import type { HypervisorResult } from '../../reboot/steps/return-to-service.ts';
import { OWNER_NOTICES, OWNER_REFUSALS } from '../../tables/owner-notices.ts';
import { describeEndOfWait, ownerNotice } from '../wait-mails.ts';
import { judgeServer, listShutdowns, type ServerOutcome, toWaitEnd, type WaitEnd } from '../wait-outcome.ts';

/** A failure here does not change the result of the run. */
export async function reportEndOfWait(ctx: Context<OwnerSettings>, result: HypervisorResult): Promise<void> {
  if (!ctx.acting) return;
  const { name, error } = result;
  const options = {
    effect: 'idempotent',
    added: true,
    label: `Tell the owners of servers on ${name} how the wait has ended`,
  } as const;
  const servers = await tryStep(() =>
    ctx.step(`tell the owners how the wait for ${name} ended`, options, (scope) =>
      tellOwners(ctx, scope, toWaitEnd(result)),
    ),
  );
  // Earlier releases sent a mail under this key if a decision was needed.
  const formerly = { key: `tell operators about the drains of ${name}` };
  const label = `Tell the operators how the wait for ${name} has ended`;
  await tryStep(() =>
    ctx.step(`tell operators about the wait for ${name}`, { ...options, formerly, label }, async (scope) => {
      if (ctx.operators.length === 0) return scope.skipped('no operators are configured');
      const { subject, ...report } = describeEndOfWait({
        outcome: { ...result, run: ctx.runId, cancelled: isCancelled(error) },
        since: scope.journal().find(({ key }) => key === `begin to wait for ${name}`)?.startedAt,
        servers: servers.ok ? servers.value : { error: servers.error.message },
        asksOwners: ctx.options.owners?.ask === true,
      });
      const reportsFailure = result.verdict === Verdict.failed;
      scope.mail('end of the wait', { ...operatorMail(ctx, subject, report), reportsFailure });
    }),
  );
}

async function tellOwners(ctx: Context<unknown>, scope: StepScope, end: WaitEnd): Promise<ServerOutcome[]> {
  const servers = await observeServers(ctx, scope);
  const withRecipient = servers.filter(({ told }) => told !== undefined);
  for (const [address, serversOfOwner] of Map.groupBy(withRecipient, ({ told = '' }) => mailKey(told))) {
    // With this id, a resumed run writes again only if it has something new to say.
    const id = ['end of wait', ctx.runId, address, end, ...serversOfOwner.map(({ fate }) => fate)].join(' ');
    const notice = ownerNotice(serversOfOwner, end, ctx.zone ?? 'UTC');
    await sendServiceNotice(ctx, scope, id, { id, to: [serversOfOwner[0]!.told!], ...notice });
  }
  return servers;
}

/** The servers that the run has asked about or has shut down, as Nova shows them now. Deleted ones are left out. */
async function observeServers(
  { cloud, runId }: Context<unknown>,
  scope: StepScope,
): Promise<ServerOutcome[]> {
  const now = scope.now();
  const shutdowns = listShutdowns(scope.journal());
  const notices = Object.fromEntries(await scope.table(OWNER_NOTICES).all());
  const refusals = Object.fromEntries(await scope.table(OWNER_REFUSALS).all());
  const repliesOf = await readReplies(scope);
  const asked = Object.keys(notices).filter((id) => notices[id]?.run === runId);
  const outcomes: ServerOutcome[] = [];
  for (const id of [...new Set([...asked, ...shutdowns.keys()])].toSorted()) {
    const server = await cloud.server(id);
    if (server === undefined || server.status.endsWith('DELETED')) continue;
    const { name, status } = server;
    const [lastAction] = shutdowns.has(id) ? await cloud.actions(id) : [];
    const fate = judgeServer({ status, isLastActionOurs: lastAction?.ours ?? true }, shutdowns.get(id));
    const stoppedAt = fate === 'untouched' ? undefined : shutdowns.get(id)?.at;
    const notice = asked.includes(id) ? notices[id] : standingNotice(notices, id, { now: now.getTime() });
    const email = notice?.email;
    // An owner who has refused, or has replied "not my server", expects nothing to happen.
    const hasRefused = fate === 'untouched' && standingRefusal(refusals, id, now.getTime()) !== undefined;
    const recipient = email && !hasRefused && !isDisowned(repliesOf(id, { email })) ? email : undefined;
    outcomes.push({ id, name: plainName(name), fate, status, stoppedAt, told: recipient });
  }
  return outcomes;
}
