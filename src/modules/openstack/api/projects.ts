/** Keystone's projects, cached so that rules which name a project cost almost no requests. */

import { z } from 'zod';
import { HOUR_MS } from '../../../common/time/duration.ts';
import type { Cloud } from '../fleet/cloud.ts';
import { ifVisible } from './error.ts';
import { FIRST_PAGE } from './keystone-records.ts';
import { readProjectNames } from './owners.ts';
import type { Session } from './session.ts';

/** A new project is looked up at once. This only limits how long a renamed one keeps its old name. */
const LIST_AGAIN_MS = HOUR_MS;

const ProjectList = z.object({
  projects: z.array(z.object({ id: z.string(), name: z.string() })),
  /** Set if Keystone has cut the list. */
  truncated: z.boolean().default(false),
  links: z.object({ next: z.string().nullish() }).optional(),
});

interface CachedProjects {
  readonly names: Record<string, string>;
  /** The ids that have been looked up, including those that Keystone does not show. */
  readonly asked: Set<string>;
  readonly isComplete: boolean;
  readonly listedAt: number;
}

export function openProjectReader(session: Session, listServers: Cloud['trackedServers']): Cloud['projects'] {
  let cached: CachedProjects | undefined;

  return async (including = []) => {
    const isFresh = cached !== undefined && Math.abs(session.novaTime() - cached.listedAt) < LIST_AGAIN_MS;
    const projects = cached !== undefined && isFresh ? cached : await listProjects();
    cached = projects;
    await lookUp(projects, including);
    return { names: { ...projects.names }, isComplete: projects.isComplete };
  };

  /** A user who may not list all projects can still look up those that have servers. */
  async function listProjects(): Promise<CachedProjects> {
    const list = await ifVisible(
      session({ service: 'identity', method: 'GET', path: '/projects', query: FIRST_PAGE }, ProjectList),
    );
    const names = Object.fromEntries(list?.projects.map(({ id, name }) => [id, name]) ?? []);
    const isComplete = list !== undefined && !list.truncated && !list.links?.next;
    const projects = { names, asked: new Set(Object.keys(names)), isComplete, listedAt: session.novaTime() };
    if (!isComplete)
      await lookUp(
        projects,
        (await listServers()).map(({ projectId }) => projectId),
      );
    return projects;
  }

  async function lookUp({ names, asked }: CachedProjects, ids: readonly string[]): Promise<void> {
    const unknown = ids.filter((id) => !asked.has(id));
    Object.assign(names, await readProjectNames(session, unknown));
    for (const id of unknown) asked.add(id);
  }
}
