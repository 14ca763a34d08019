/** The operator action that returns an orphaned hypervisor to service. */

import { z } from 'zod';
import { formatList } from '../../../common/format.ts';
import { defineAction, ReasonBody } from '../../../core/actions/action.ts';
import { warnIfUnattended } from '../../../core/actions/no-daemon.ts';
import { type Engine } from '../../../core/engine/engine.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import { triggerOf } from '../../../core/engine/runs/attended.ts';
import { recordedOrphans, syncOrphans } from '../../../core/orphans/find-orphans.ts';
import { followAction } from '../../../core/reports/run-actions.ts';
import { findHypervisor } from '../names/find-hypervisor.ts';
import { RETURN_JOB } from '../names/jobs.ts';
import { engineSource } from '../outlook/fleet/engine-source.ts';
import { recordDeed } from '../outlook/history/clients/record-action.ts';
import { ERASURES } from '../tables/erasures.ts';
import { listOrphanedChanges } from '../tables/hand-back.ts';
import { isStillHeld } from '../tables/read-holds.ts';
import { isErasureCancelled } from '../tables/reboots.ts';
import { readView } from './read-view.ts';

async function listLeftErased(engine: Engine): Promise<string[]> {
  const source = engineSource(engine, engine.clock.now());
  const left: string[] = [];
  for (const [name, { run }] of await engine.control.rows(ERASURES))
    if (!(await isStillHeld(source, name, run)) || (await engine.runs.isAbandoned(run))) left.push(name);
  return left;
}

export const RETURN_ORPHAN = defineAction({
  id: 'returnOrphan',
  route: [
    'POST',
    '/orphans/:hypervisor/return',
    'Check a hypervisor that a lost or killed run left disabled, and return it to service',
  ],
  params: z.object({ hypervisor: z.string().min(1) }),
  body: ReasonBody,
  result: z.object({ hypervisor: z.string(), run: z.string(), acting: z.boolean() }),
  job: RETURN_JOB,
  async run({ hypervisor: typed, why }, context) {
    const { engine, config, by, via } = context;
    await syncOrphans(engine, config.stateDir);
    const orphaned = listOrphanedChanges(await recordedOrphans(engine)).map((orphan) => orphan.hypervisor);
    const { observed } = await readView(engine, context);
    const erased = [...observed].flatMap(([name, { reboot }]) => (isErasureCancelled(reboot) ? name : []));
    const names = [...new Set([...orphaned, ...erased, ...(await listLeftErased(engine))])];
    const hypervisor = findHypervisor(typed, names);
    if (typeof hypervisor !== 'string')
      throw new RefusedError(`${typed} is not an orphaned hypervisor (orphaned: ${formatList(names)})`);
    // Like `cancel` and `undrain`, it only undoes what an armed job has done, so it needs no arming of its own.
    const acting = !config.dryRun;
    const trigger = triggerOf({ via, by }, true);
    const run = await engine.create({
      job: RETURN_JOB,
      options: { hypervisor },
      trigger,
      acting,
      audit: { via, why, did: `${acting ? 'started' : 'previewed'} the return to service of ${hypervisor}` },
    });
    return { hypervisor, run, acting };
  },
  history: ({ hypervisor, run, acting }, { why }, context) =>
    recordDeed(context, acting ? [hypervisor] : [], {
      run,
      code: 'action',
      facts: { what: 'started its return to service', reason: why },
    }),
  description:
    'Checks a hypervisor that a lost or killed run or a cancelled reinstallation left disabled. Then it starts the servers that the run stopped, undoes changes such as alert silences, and enables the hypervisor. An erased hypervisor is first rebooted, once its command has ended. If a check fails, the hypervisor stays disabled. This command also works during a freeze.',
  print: ({ hypervisor, run, acting }) => [
    acting
      ? `${hypervisor} will be enabled once it has passed its checks.`
      : 'This is a dry run, because dryRun is true in the configuration.',
    followAction(run),
  ],
  warn: ({ run }, { engine }) => warnIfUnattended(engine, run),
});
