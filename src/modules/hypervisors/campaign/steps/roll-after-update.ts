/** Runs the site's rolling update after a platform update, for the control, network and storage nodes. */

import { PermanentError } from '../../../../common/errors.ts';
import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { Context } from '../../../../core/context.ts';
import type { Json } from '../../../../core/engine/job.ts';
import { waitUntilOpen } from '../../../../core/steps/maintenance-window.ts';
import { ROLL_SERVICES_JOB } from '../../names/jobs.ts';

/** That job starts nothing unless the window has room for one machine. */
const ONE_MACHINE_MS = 60 * MINUTE_MS;

type Ctx = Context<{ readonly thenRollServices: boolean }>;

/** Call it before the update. Fails if the job could not act afterwards, and returns the lines for the dry run. */
export async function checkRollServices(ctx: Ctx): Promise<readonly string[]> {
  if (!ctx.options.thenRollServices) return [];
  await readOptions(ctx, `check the configuration of ${ROLL_SERVICES_JOB}`);
  return [
    `After the update, ${ROLL_SERVICES_JOB} will restart or reboot the members of its clusters that need it.`,
  ];
}

/** Waits for the end of that run, because no hypervisor should be drained after a controller has failed. */
export async function rollServicesAfterUpdate(ctx: Ctx): Promise<void> {
  if (!ctx.options.thenRollServices) return;
  const window = ctx.scheduleOf?.(ROLL_SERVICES_JOB).window;
  if (window !== undefined)
    await waitUntilOpen(ctx, `window of ${ROLL_SERVICES_JOB}`, window, ONE_MACHINE_MS);
  const { id, state } = await ctx.call(
    ROLL_SERVICES_JOB,
    ROLL_SERVICES_JOB,
    await readOptions(ctx, `options of ${ROLL_SERVICES_JOB}`),
  );
  if (state === 'succeeded') return;
  throw new PermanentError(
    `the update is installed, but ${ROLL_SERVICES_JOB} did not finish, so no further reboots were started. To see why, run \`nightshift show ${id}\``,
  );
}

function readOptions(ctx: Ctx, key: string): Promise<Json> {
  return ctx.step(key, { effect: 'read', label: `Read the options of ${ROLL_SERVICES_JOB}` }, async () => {
    const options = ctx.optionsOf?.(ROLL_SERVICES_JOB) ?? {};
    const isArmed = (ctx.scheduleOf?.(ROLL_SERVICES_JOB).armed ?? true) === true;
    if (isArmed && 'clusters' in options) return options as Json;
    throw new PermanentError(
      `the option \`thenRollServices\` needs the job ${ROLL_SERVICES_JOB} with \`armed: true\` and its option \`clusters\`. Add them to the configuration, or run the update without \`thenRollServices\``,
    );
  });
}
