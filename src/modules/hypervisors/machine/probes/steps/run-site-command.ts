/** Runs a command of the site, whose placeholders have been filled in. */
import type { Context } from '../../../../../core/context.ts';
import type { CommandResult } from '../../../../../core/hosts/host.ts';
import { type RemoteCommand, runRemotely } from '../../../../../core/steps/remote-command.ts';
import type { LongSiteCommand, SiteCommand } from '../../../options/site-command.ts';

/** For use inside a step. Resolves with any exit code, and throws a `CallError` if there is none. */
export function runSiteCommand(
  ctx: Pick<Context<unknown>, 'host'>,
  { on, run }: SiteCommand,
  limits: { readonly timeoutMs: number; readonly signal: AbortSignal },
): Promise<CommandResult> {
  return ctx.host(on).run(run, limits);
}

/** Runs it as the step `key`. It outlives a broken connection or a restart of the daemon, and fails unless it exits with 0. */
export async function runLongSiteCommand(
  ctx: Context<{ readonly pollMs: number }>,
  key: string,
  {
    on,
    run,
    withinMinutes,
    ...more
  }: LongSiteCommand & Pick<RemoteCommand, 'whyNot' | 'hasPointOfNoReturn' | 'orPlainly' | 'phase'>,
): Promise<void> {
  await runRemotely(ctx, key, { host: on, argv: run, withinMinutes, pollMs: ctx.options.pollMs, ...more });
}
