/** Decides what a maintenance does about the data that is left on its hypervisor. For use inside a step. */

import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { readData } from '../../../drain/steps/read-data.ts';
import { concernsServers } from '../../../machine/holds-data.ts';
import { adviseOnKeeps, type DataFinding, describeData, isKeepable } from '../../../names/data-finding.ts';
import type { MaintenanceContext } from '../../../options/maintenance-options.ts';

interface DataCheck {
  readonly refusal?: string | undefined;
  /** What does not refuse the maintenance, but must be known to anybody who erases the disks. */
  readonly dataLeft?: readonly DataFinding[] | undefined;
}

/** Only a maintenance that moves the stopped servers promises anything about the disks. */
export async function checkData(
  ctx: MaintenanceContext,
  scope: StepScope,
  name: string,
  { leaving, isErased = false }: { readonly leaving?: readonly string[]; readonly isErased?: boolean } = {},
): Promise<DataCheck> {
  const { moveStopped, erases } = ctx.options;
  if (!moveStopped) return {};
  const findings = await readData(ctx, scope, name, { keeps: erases?.keeps ?? [], leaving });
  const refusing = erases === undefined || isErased ? findings.filter(concernsServers) : findings;
  if (refusing.length === 0) return { dataLeft: findings.length > 0 ? findings : undefined };
  return { refusal: joinClauses(...refusing.map(describeRefusal)) };
}

function describeRefusal(finding: DataFinding): string {
  return joinClauses(
    describeData(finding),
    isKeepable(finding) ? adviseOnKeeps(finding, 'keeps') : undefined,
  );
}
