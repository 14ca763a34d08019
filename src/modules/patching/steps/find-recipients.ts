/** Finds the owner of each server with findings, or why it has none. */

import { PermanentError } from '../../../common/errors.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import type { Owner, Server } from '../../openstack/fleet/cloud.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { isInProject, readSharedArmedNames } from '../../openstack/fleet/projects.ts';
import type { AnnouncedRestart } from '../../openstack/owners/owner-list.ts';
import { type RecipientData, recipientFor } from '../../openstack/owners/recipient.ts';
import { findDepartures } from '../../openstack/owners/steps/departures.ts';
import type { EvaluatedServer } from '../findings/finding-history.ts';
import type { ServerWithOwner } from '../notices/notice-types.ts';
import type { ComplianceDay } from '../reports/compliance-day.ts';
import type { PollSnapshot } from './evaluate-servers.ts';
import type { PatchSettings } from './patch-options.ts';

export interface Recipients {
  /** Servers that this run may send mail about. */
  readonly owned: readonly ServerWithOwner[];
  /** Those that its options leave out. */
  readonly leftOut: readonly ServerWithOwner[];
  /** Servers with findings are missing from `owned`. */
  readonly partial: boolean;
  /** Servers without a reachable owner, including those that this run may not send mail about. */
  readonly unowned: ComplianceDay['unowned'];
  /** By project id. */
  readonly contacts: Readonly<Record<string, Owner>>;
  readonly projects: Readonly<Record<string, string>>;
  /** Ids of the projects whose owners get mail; undefined: all projects. */
  readonly pilot: ReadonlySet<string> | undefined;
}

interface StoredAboutOwners extends Required<Pick<RecipientData, 'repliesOf' | 'unreachable'>> {
  /** By server id. */
  readonly restarts: ReadonlyMap<string, AnnouncedRestart>;
}

/** Includes owners whose mail bounces, unless a project contact can take their place. */
export async function findRecipients(
  ctx: Context<PatchSettings>,
  scope: StepScope,
  { evaluation, servers }: PollSnapshot,
  { repliesOf, unreachable, restarts }: StoredAboutOwners,
): Promise<Recipients> {
  const { policy, project, only } = ctx.options;
  const found = [...evaluation.servers.values()].flatMap((evaluated): [Server, EvaluatedServer][] => {
    const server = evaluated.findings.length > 0 ? servers.get(evaluated.id) : undefined;
    return server === undefined ? [] : [[server, evaluated]];
  });
  const projectIds = [...new Set(found.map(([{ projectId }]) => projectId))];
  const affected = found.map(([server]) => server);
  const owners = await ctx.cloud.owners(affected);
  const [contacts, projects] = await Promise.all([
    ctx.cloud.projectContacts(projectIds),
    ctx.cloud.projectNames(projectIds),
  ]);
  const departures = await findDepartures(ctx.cloud, scope, {
    servers: affected,
    owners,
    ofWholeCloud: true,
  });
  await departures.record(contacts);
  const known = { owners, contacts, unreachable, repliesOf, departed: departures.departed };
  const isCalled = (id: string, reference: string) =>
    isInProject({ projectId: id, projectName: projects[id] }, reference, 'protects');

  const owned: ServerWithOwner[] = [];
  const unowned: ComplianceDay['unowned'][number][] = [];
  const leftOut: ServerWithOwner[] = [];
  for (const [server, evaluated] of found) {
    const answer = recipientFor(server, known, policy.services);
    if ('nobody' in answer) unowned.push({ id: server.id, name: server.name, why: answer.nobody });
    else if (
      (project !== undefined && !isCalled(server.projectId, project)) ||
      (only !== undefined && server.id !== only && mailKey(answer.owner.email) !== mailKey(only))
    )
      leftOut.push({ server, evaluated, ...answer });
    else
      owned.push({
        server,
        evaluated,
        ...answer,
        replies: repliesOf(server.id, answer.owner),
        restart: restarts.get(server.id),
      });
  }
  const shared = await readSharedArmedNames(ctx.cloud, ctx.armed, projectIds);
  const pilot = pilotOf(ctx, projectIds, (id, name) => !shared.includes(name) && isCalled(id, name));
  return { owned, leftOut, partial: leftOut.length > 0, unowned, contacts, projects, pilot };
}

function pilotOf(
  { armed }: Context<PatchSettings>,
  ids: readonly string[],
  isCalled: (id: string, name: string) => boolean,
): ReadonlySet<string> | undefined {
  if (typeof armed === 'boolean') return undefined;
  if ('aggregates' in armed)
    throw new PermanentError(
      'Patch notices can be limited to projects, but not to aggregates. Set `armed: { projects: [...] }` or `armed: true` for this job.',
    );
  return new Set(ids.filter((id) => armed.projects.some((name) => isCalled(id, name))));
}
