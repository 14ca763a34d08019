/**
 * Runs the site's commands in the option `before`. They make new packages available to an empty hypervisor, for example
 * by pointing it at a newer snapshot of its repositories. Then it waits until the hypervisor has the packages.
 */

import { PermanentError } from '../../../../../common/errors.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { pollUntil } from '../../../../../core/steps/pause.ts';
import { runLongSiteCommand } from '../../../machine/probes/steps/run-site-command.ts';
import type { NeedSettings, PackageSettings } from '../../../options/need-options.ts';
import { offersFor } from '../../snapshots/package-snapshot.ts';
import { askSnapshot } from '../../snapshots/steps/ask-snapshot.ts';
import { guardUpdate } from './guard-update.ts';
import type { HostToUpdate } from './list-packages.ts';

type Ctx = Context<
  NeedSettings & PackageSettings & { readonly updateWithinMinutes?: number; readonly pollMs: number }
>;

const PROBE_MS = 120_000;

/** Returns whether the commands were run. With the option `update` or `install`, the packages are installed afterwards. */
export async function providePackages(ctx: Ctx, host: HostToUpdate): Promise<boolean> {
  const { name } = host;
  const { before = [], snapshot, install, update, updateWithinMinutes = 60, pollMs } = ctx.options;
  const commands = offersFor({ before, snapshot }, name);
  if (commands.length === 0) return false;
  const label = `Check the packages of ${name}`;
  const whyOutdated = await ctx.step(`packages of ${name}`, { effect: 'read', label }, (scope) =>
    whyMissing(ctx, name, scope, { mustBeInstalled: true }),
  );
  if (whyOutdated === null) return false;
  // From here on, a failure is one of the installation.
  const phase = 'reboot';
  for (const [n, command] of commands.entries())
    await runLongSiteCommand(ctx, `offer packages to ${name}, command ${n + 1}`, {
      ...command,
      ...guardUpdate(ctx, host),
      phase,
    });

  // Without these options, the site's commands must also make the host install the packages.
  const mustBeInstalled = update === undefined && install === undefined;
  const withinMs = updateWithinMinutes * MINUTE_MS;
  await ctx.step(
    `wait for the packages of ${name}`,
    { effect: 'read', timeoutMs: withinMs + 3 * PROBE_MS, label: `Wait for the packages of ${name}`, phase },
    async (scope) => {
      let why: string | null = null;
      const hasPackages = async () => {
        why = await whyMissing(ctx, name, scope, { mustBeInstalled });
        return why === null;
      };
      const isInTime = await pollUntil(hasPackages, { everyMs: pollMs, withinMs, ...scope });
      if (!isInTime)
        throw new PermanentError(
          `new packages were made available to ${name} ${updateWithinMinutes} minutes ago, but ${why}`,
        );
    },
  );
  return true;
}

/** Returns null if the host is on the selected snapshot and, with `mustBeInstalled`, has no update pending. */
async function whyMissing(
  ctx: Ctx,
  name: string,
  { signal }: StepScope,
  { mustBeInstalled }: { readonly mustBeInstalled: boolean },
): Promise<string | null> {
  const host = ctx.host(name);
  const { updateProbe } = ctx.options;
  const snapshotMismatch = await askSnapshot(host, ctx.options, signal);
  if (snapshotMismatch !== undefined) return snapshotMismatch.why;
  if (!mustBeInstalled || updateProbe === undefined) return null;
  const { exit } = await host.run(['sh', '-c', updateProbe], { timeoutMs: PROBE_MS, signal });
  return exit === 0 ? null : 'updateProbe reports that an update is pending';
}
