/** The servers that exemptions refer to by a name instead of an id, and warnings about exemptions without effect. */

import { formatCount } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import { projectsCalled } from '../../openstack/fleet/projects.ts';
import type { EvaluationInput } from '../findings/finding-history.ts';
import { exemptionKey, whyContradictory } from './exempting.ts';
import type { Exemption, ExemptNames } from './exemptions.ts';

/** A name must be unique. Otherwise anybody could exempt a server by naming it after an exempt one. */
export function resolveExemptNames({ policy, exemptions = [], servers, projectNames = {} }: EvaluationInput) {
  const byServer = new Map<string, ExemptNames>();
  const warnings: string[] = [];
  const scoped = [...policy.exemptions, ...exemptions].filter(({ server, project }) => server ?? project);
  if (scoped.length === 0) return { byServer, warnings };
  const lookUp = serverLookup(servers, projectNames);
  for (const exemption of scoped) {
    const { server, project } = exemption;
    const found = lookUp(exemption);
    const fault = faultOf(exemption, found);
    if (fault !== undefined) {
      if (policy.exemptions.includes(exemption))
        warnings.push(joinClauses(`the exemption of ${exemptionKey(exemption)} has no effect`, fault));
      continue;
    }
    for (const { id, projectId } of found) {
      if (server !== undefined && server !== id) byServer.set(id, { ...byServer.get(id), server });
      if (project !== undefined && project !== projectId) byServer.set(id, { ...byServer.get(id), project });
    }
  }
  return { byServer, warnings };
}

/** An id takes precedence over a name. */
function serverLookup(servers: readonly Server[], projectNames: Readonly<Record<string, string>>) {
  const byId = Map.groupBy(servers, ({ id }) => id);
  const byName = Map.groupBy(servers, ({ name }) => name);
  const byProjectId = Map.groupBy(servers, ({ projectId }) => projectId);
  const names = Object.fromEntries(byProjectId.keys().map((id) => [id, projectNames[id] ?? id]));
  return ({ server, project }: Exemption): readonly Server[] => {
    const inProject =
      project === undefined
        ? undefined
        : projectsCalled(project, names).flatMap((id) => byProjectId.get(id)!);
    if (server === undefined) return inProject ?? [];
    return (byId.get(server) ?? byName.get(server) ?? []).filter((one) => inProject?.includes(one) ?? true);
  };
}

function faultOf({ server, image }: Exemption, found: readonly Server[]): string | undefined {
  if (found.length === 0) return 'no server matches the exemption';
  if (server !== undefined && found.length === 1) return whyContradictory({ image }, found[0]!);
  if (server !== undefined)
    return `${formatCount(found.length, 'server')} have this name; use the server ID, or add the project`;
  const { size } = new Set(found.map(({ projectId }) => projectId));
  return size > 1 ? `${formatCount(size, 'project')} have this name; use the project ID` : undefined;
}
