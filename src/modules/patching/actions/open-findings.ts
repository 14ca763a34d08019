/** Reads the open findings of the latest poll and applies the current exemptions. Contacts neither the feed nor the cloud. */

import { didYouMean } from '../../../common/text/did-you-mean.ts';
import { type ActionContext, InvalidField } from '../../../core/actions/action.ts';
import { Filter, flatMapInBatches } from '../../../core/actions/listing.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import type { EvaluatedFinding, ServerHistory } from '../findings/finding-history.ts';
import type { RecordedServer } from '../findings/finding-records.ts';
import { type ExemptionRow, exemptionOf } from '../policy/exempting.ts';
import { type Policy, PolicySchema } from '../policy/policy.ts';
import type { OwnerStatus } from '../reports/owner-status.ts';
import { rowEvaluator } from '../reports/server-status.ts';
import { EXEMPTIONS, PATCH_CASES, PATCH_OWNERS, PATCH_SERVERS } from '../tables.ts';
import type { PolicySettings } from './owner-records.ts';

export type FindingsContext = Pick<ActionContext, 'control' | 'now'> & { readonly config: PolicySettings };

export interface ServerWithFindings extends RecordedServer {
  readonly id: string;
  readonly owner: OwnerStatus | undefined;
  readonly history: ServerHistory;
  /** Open or exempt; at least one. */
  readonly findings: readonly EvaluatedFinding[];
}

interface OpenFindings {
  readonly servers: readonly ServerWithFindings[];
  readonly policy: Policy;
  readonly granted: readonly ExemptionRow[];
}
type InProject = Pick<RecordedServer, 'projectId' | 'projectName'>;

export const ProjectFilter = Filter.describe('Show only the project with this name or ID');

export async function readOpenFindings({
  control,
  config,
  now,
}: Omit<FindingsContext, 'control'> & { readonly control: Pick<RunControl, 'rows'> }): Promise<OpenFindings> {
  const [cases, recorded, owners, exemptionRows] = await Promise.all([
    control.rows(PATCH_CASES),
    control.rows(PATCH_SERVERS),
    control.rows(PATCH_OWNERS),
    control.rows(EXEMPTIONS),
  ]);
  const policy = PolicySchema.parse(config.jobs['patch-compliance']?.options.policy ?? {});
  const granted = [...exemptionRows.values()];
  const exemptions = granted.map(exemptionOf);
  const evaluate = rowEvaluator({ policy, exemptions, zone: config.timezone, now });
  const owned = new Map(
    owners.values().flatMap((owner) => owner.servers.map((server) => [server.id, owner] as const)),
  );
  const servers = await flatMapInBatches([...cases], ([id, row]): ServerWithFindings[] => {
    const server = { name: id, projectId: 'unknown', ...recorded.get(id), id };
    const findings = evaluate(row, server).filter(({ standing }) => standing !== 'resolved');
    return findings.length === 0 ? [] : [{ ...server, owner: owned.get(id), history: row, findings }];
  });
  return { servers, policy, granted };
}

export function projectOf({ projectId, projectName }: InProject): { id: string; name: string } {
  return { id: projectId, name: projectName ?? projectId };
}

/** Throws `InvalidField` if there are none, so that a misspelt project does not look compliant. */
export function inProject<Server extends InProject>(
  servers: readonly Server[],
  project: string | undefined,
): readonly Server[] {
  if (project === undefined) return servers;
  const named = servers.filter(
    ({ projectId, projectName }) => projectId === project || projectName === project,
  );
  const ids = new Set(named.map(({ projectId }) => projectId));
  if (ids.size > 0) return servers.filter(({ projectId }) => ids.has(projectId));
  const meant = didYouMean(project, [...new Set(servers.map((server) => projectOf(server).name))]);
  const hint = meant === undefined ? '' : `; did you mean ${meant}?`;
  throw new InvalidField('project', `"${project}" is not a project, or has no findings${hint}`);
}
