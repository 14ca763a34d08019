/** Whether the run of one hypervisor may erase it. Only a campaign's plan grants that, while the configuration still does. */

import { type Clients, type StepScope } from '../../../../../core/context.ts';
import { createErasableTest, grantOf, type Reinstall } from '../../../options/reinstall-option.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { isPlannedByCampaign } from '../../steps/readiness/check-rings.ts';
import type { RebootWork } from '../../steps/reboot-work.ts';

export const NOT_GRANTED =
  'a hypervisor is reinstalled only by a campaign, and only with the option reinstall as it is configured now';

/** For use inside a step. */
export async function readErasableTest(
  { cloud }: Pick<Clients, 'cloud'>,
  reinstall: Reinstall | undefined,
): Promise<(name: string) => boolean> {
  return createErasableTest(reinstall ?? {}, reinstall?.hosts?.length ? await cloud.hypervisors() : []);
}

/** For use inside a step. Undefined unless the reinstallation is granted. */
export async function readGrant(work: RebootWork, scope: StepScope): Promise<Reinstall | undefined> {
  const { ctx } = work;
  const { reinstall } = readSiteRules(ctx);
  if (reinstall === undefined || ctx.options.grant !== grantOf(reinstall)) return undefined;
  if (!(await readErasableTest(ctx, reinstall))(work.name)) return undefined;
  return (await isPlannedByCampaign(work, scope)) ? reinstall : undefined;
}
