/** Reads the open findings of the latest poll and applies the current exemptions. Contacts neither the feed nor the cloud. */

import { memoizeLatest, memoizeWeakly } from '../../../common/memoize.ts';
import { didYouMean } from '../../../common/text/did-you-mean.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { type ActionContext, InvalidField } from '../../../core/actions/action.ts';
import { Filter, flatMapInBatches } from '../../../core/actions/listing.ts';
import type { JobConfig } from '../../../core/config/schemas/jobs.ts';
import type { MailReceipt } from '../../../core/engine/job.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import {
  awaitsNotice,
  type EvaluatedFinding,
  type Histories,
  type ServerHistory,
} from '../findings/finding-history.ts';
import type { RecordedServer } from '../findings/finding-records.ts';
import { withPeriods } from '../findings/owner-periods.ts';
import { afterDelivery } from '../notices/notice-delivery.ts';
import type { NoticeLog } from '../notices/notice-log.ts';
import { type ExemptionRow, exemptionOf } from '../policy/exempting.ts';
import { endingsOf } from '../policy/exemptions.ts';
import { type Policy, PolicySchema } from '../policy/policy.ts';
import type { OwnerStatus } from '../reports/owner-status.ts';
import { rowEvaluator } from '../reports/server-status.ts';
import {
  EXEMPTIONS,
  PATCH_CASES,
  PATCH_NOTICES,
  PATCH_OWNERS,
  PATCH_RECEIPTS,
  PATCH_SERVERS,
} from '../tables.ts';

/** The part of the configuration with the patch policy. */
export interface PolicySettings {
  readonly timezone: string;
  readonly jobs: Readonly<Record<string, Pick<JobConfig, 'options'>>>;
}

export type FindingsContext = Pick<ActionContext, 'control' | 'now'> & { readonly config: PolicySettings };

export interface ServerWithFindings extends RecordedServer {
  readonly id: string;
  readonly owner: OwnerStatus | undefined;
  readonly history: ServerHistory;
  /** Open or exempt; at least one. */
  readonly findings: readonly EvaluatedFinding[];
}

export interface OpenFindings {
  readonly servers: readonly ServerWithFindings[];
  readonly policy: Policy;
  readonly granted: readonly ExemptionRow[];
}
type Rows<Row> = ReadonlyMap<string, Row>;
type InProject = Pick<RecordedServer, 'projectId' | 'projectName'>;

const NO_POLICY = {};

export const ProjectFilter = Filter.describe('Show only the project with this name or ID');

/** The result is the same object until a table, the policy, the set of ended exemptions or the hour changes. */
export async function readOpenFindings({
  control,
  config,
  now,
}: Omit<FindingsContext, 'control'> & { readonly control: Pick<RunControl, 'rows'> }): Promise<OpenFindings> {
  const [stored, notices, receipts, recorded, owners, exemptionRows] = await Promise.all([
    control.rows(PATCH_CASES),
    control.rows(PATCH_NOTICES),
    control.rows(PATCH_RECEIPTS),
    control.rows(PATCH_SERVERS),
    control.rows(PATCH_OWNERS),
    control.rows(EXEMPTIONS),
  ]);
  const [policy, zone] = [readPolicy(config), config.timezone];
  const { cases, hasUnnotified } = applyNotices(stored, notices, receipts);
  // Time matters only when an exemption ends, and for the due date that a first notice would give.
  const lastEnd = listExemptionEnds(exemptionRows, policy, zone).findLast((end) => end <= now.getTime()) ?? 0;
  const asOf = Math.max(lastEnd, hasUnnotified ? now.getTime() - (now.getTime() % HOUR_MS) : 0);
  return evaluateServers(cases, recorded, owners, exemptionRows, policy, zone, asOf);
}

/** The site's policy, else the default. */
export function readPolicy({ jobs }: PolicySettings): Policy {
  return parsePolicy((jobs['patch-compliance']?.options.policy as object | undefined) ?? NO_POLICY);
}

const applyNotices = memoizeLatest((stored: Histories, notices: NoticeLog, receipts: Rows<MailReceipt>) => {
  // Which notices were accepted does not depend on the time.
  const cases = withPeriods(stored, afterDelivery(notices, receipts, new Date(0)).log);
  return { cases, hasUnnotified: cases.values().some((row) => row.cases.some(awaitsNotice)) };
});

const parsePolicy = memoizeWeakly((written: object) => PolicySchema.parse(written));

/** The earliest first. */
const listExemptionEnds = memoizeLatest((rows: Rows<ExemptionRow>, policy: Policy, zone: string) =>
  endingsOf([...policy.exemptions, ...rows.values().map(exemptionOf)], policy.timezone ?? zone)
    .map(({ endsAt }) => endsAt.getTime())
    .toSorted((a, b) => a - b),
);

const evaluateServers = memoizeLatest(
  async (
    ...[cases, recorded, owners, exemptionRows, policy, zone, asOf]: [
      cases: Rows<ServerHistory>,
      recorded: Rows<RecordedServer>,
      owners: Rows<OwnerStatus>,
      exemptionRows: Rows<ExemptionRow>,
      policy: Policy,
      zone: string,
      asOf: EpochMs,
    ]
  ): Promise<OpenFindings> => {
    const granted = [...exemptionRows.values()];
    const evaluate = rowEvaluator({
      policy,
      exemptions: granted.map(exemptionOf),
      zone,
      now: new Date(asOf),
    });
    const owned = new Map<string, OwnerStatus>();
    for (const owner of owners.values()) for (const { id } of owner.servers) owned.set(id, owner);
    const servers = await flatMapInBatches([...cases], ([id, history]): ServerWithFindings[] => {
      const server = recorded.get(id) ?? { name: id, projectId: 'unknown' };
      const findings = evaluate(history, { id, projectId: server.projectId, image: server.image }).filter(
        ({ standing }) => standing !== 'resolved',
      );
      return findings.length === 0 ? [] : [{ id, owner: owned.get(id), history, findings, ...server }];
    });
    return { servers, policy, granted };
  },
);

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
