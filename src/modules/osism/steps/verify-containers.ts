/** Compares the services that a run was to update with the containers that its plays have replaced. */

import { PermanentError } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { Context } from '../../../core/context.ts';
import { describeRefusal } from '../../../core/reports/refusal.ts';
import type { OsismCommand, OsismPlan } from '../osism.ts';
import { judgeEffects, PLAY_EFFECTS, type ServiceEffect } from '../play-effect.ts';
import { keyOfCommand } from './osism-plan.ts';
import { effectKey, releaseTurn } from './run-osism-command.ts';

/** A weekend. */
const ANSWER_MS = 3 * DAY_MS;

/**
 * Returns the effect on each service. Permanent error if a service was not updated. If no container of a service was
 * replaced, an earlier run may have done that, so an operator decides.
 */
export async function verifyContainers(
  ctx: Context<unknown>,
  { manager, commands }: OsismPlan,
  { done, isFix }: { readonly done: readonly OsismCommand[]; readonly isFix: boolean },
): Promise<readonly ServiceEffect[]> {
  const plays = done.filter(({ replacesContainers }) => replacesContainers);
  if (plays.length === 0) return [];
  const effects = await ctx.step('replaced containers', { effect: 'read' }, async ({ table }) => {
    const rows = await table(PLAY_EFFECTS).all();
    return plays.map((play): ServiceEffect => {
      const row = rows.get(effectKey(manager, keyOfCommand(commands.indexOf(play), play)));
      // A command whose outcome an operator has decided has left no row.
      return {
        service: play.role ?? play.name,
        ...(row?.run === ctx.runId ? row.effect : { kind: 'unchanged' }),
      };
    });
  });
  const verdict = judgeEffects(effects, { isFix });
  if (verdict.kind === 'installed') return effects;
  const services = formatList(verdict.services);
  ctx.report({
    headline: `The update is not complete, because no container of ${services} was replaced.`,
    code: 'no-effect',
  });
  if (verdict.kind === 'no-host')
    throw new PermanentError(
      `${services} was not updated, because Ansible matched no host. Check the option \`limit\` and the inventory, and start a new run`,
    );
  await releaseTurn(ctx);
  const answered = await ctx.approval('already installed', {
    question: `Do the containers of ${services} already run the new images?`,
    details: [
      { text: 'The commands succeeded, but replaced none of them. Check the images before you answer.' },
    ],
    about: verdict.services.map((service) => `${service} counts as updated`),
    withinMs: ANSWER_MS,
    otherwise: 'no',
  });
  if (answered.answer === 'yes') return effects;
  throw new PermanentError(
    `no container of ${services} was replaced, and nobody confirmed that they are up to date. ${describeRefusal(answered)} Check the image tags in images.yml and the registry, and start a new run`,
  );
}
