/**
 * The step `mail: { to: owners }` of YAML jobs. All its mails enter the outbox with the end of one step, so a crash leaves
 * either all of them or none. Servers, owners and the arming are read in that step, because the run may have waited.
 */
import { mapWithLimit } from '../../../../common/concurrency-limit.ts';
import { whyNotArmed } from '../../../../common/dry-run.ts';
import { CallError, PermanentError } from '../../../../common/errors.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { exampleLinks } from '../../../../core/mail/mail-examples.ts';
import { type MailLinks, NO_LINKS } from '../../../../core/mail/owner-mail.ts';
import type { StructuredReport } from '../../../../core/reports/report.ts';
import type { MailToOwners } from '../../../../core/yaml-jobs/steps/mail.ts';
import type { Cloud, ListedServer } from '../../fleet/cloud.ts';
import { isInProject, withProjectNames } from '../../fleet/projects.ts';
import {
  describeMailing,
  describeObstacle,
  type MailedTarget,
  type Mailing,
  type MailingFacts,
  planMailing,
  toOwnerMail,
} from '../owner-mailing.ts';
import { prepareOwnerMail } from './owner-mail.ts';
import { readUnreachable, responsibleOwners } from './responsible-owners.ts';

const PARALLEL = 8;
/** For more servers than this, one list of all is cheaper than a request for each. */
const MOST_SINGLE_SERVERS = 100;

export default async function mailOwners(
  ctx: Context<unknown>,
  key: string,
  mail: MailToOwners,
): Promise<StructuredReport> {
  const options = ctx.acting
    ? ({ effect: 'idempotent', disruptive: true } as const)
    : ({ effect: 'read' } as const);
  const mailing = await ctx.step<Mailing>(key, options, async (scope) => {
    const targets = await readServers(withProjectNames(ctx.cloud), mail.targets);
    const planned = planMailing(targets, await readFacts(ctx, scope, targets), ctx.lacksMail === true);
    const byName = new Map(targets.map(({ name, server }) => [name, server]));
    const render = (names: readonly string[], links: MailLinks) =>
      ctx.letter(
        'server-list',
        toOwnerMail(
          mail,
          names.flatMap((name) => byName.get(name) ?? []),
        ),
        links,
      );

    if (!ctx.acting) {
      const [first] = planned.recipients;
      if (first === undefined) return planned;
      const { subject, text } = await render(
        first.servers,
        ctx.consoleUrl ? { ...exampleLinks(ctx.consoleUrl), reply: '' } : NO_LINKS,
      );
      return { ...planned, sample: { subject, text } };
    }
    if (planned.obstacle !== undefined)
      throw new PermanentError(`no owner was mailed, because ${describeObstacle(planned.obstacle)}`);
    for (const [i, { to, servers }] of planned.recipients.entries()) {
      const request = { to: [to], keepsReceipt: true };
      (await prepareOwnerMail(ctx, scope, request, (links) => render(servers, links))).send(
        `${key} owner ${i + 1}`,
      );
    }
    return planned;
  });
  return describeMailing(mailing, ctx.acting);
}

/** The id of a server is the name of its host key. */
async function readServers(cloud: Cloud, targets: MailToOwners['targets']): Promise<MailedTarget[]> {
  const ids = targets.map(({ name, access }) => access?.keyName ?? name);
  const found =
    ids.length > MOST_SINGLE_SERVERS
      ? await cloud.allServers()
      : await mapWithLimit(ids, PARALLEL, (id) => cloud.server(id));
  const byId = new Map<string | undefined, ListedServer | undefined>(
    found.map((server) => [server?.id, server]),
  );
  if (ids.some((id) => byId.get(id)?.status === 'UNKNOWN'))
    throw new CallError('Nova gets no response from the cell of some servers, so their owners are unknown', {
      retryable: true,
      sent: false,
    });
  return targets.map(({ name }, i) => ({ name, server: byId.get(ids[i]) }));
}

async function readFacts(
  ctx: Context<unknown>,
  scope: StepScope,
  targets: readonly MailedTarget[],
): Promise<MailingFacts> {
  return {
    owners: await responsibleOwners(
      ctx,
      scope,
      targets.flatMap(({ server }) => server ?? []),
    ),
    unreachable: await readUnreachable(scope),
    isArmed: await readArming(ctx),
  };
}

/** A dry run of an unarmed job still shows all owners. */
async function readArming({ armed, acting, cloud }: Context<unknown>): Promise<MailingFacts['isArmed']> {
  if (typeof armed === 'boolean') return () => armed || !acting;
  if ('projects' in armed)
    return (server) => armed.projects.some((name) => isInProject(server, name, 'permits'));
  const aggregatesOf = new Map((await cloud.hypervisors()).map(({ name, aggregates }) => [name, aggregates]));
  return ({ hypervisor }) => whyNotArmed(armed, aggregatesOf.get(hypervisor) ?? []) === undefined;
}
