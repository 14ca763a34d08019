/** The machine on which the commands and probes of a step run: its target, the host in `on`, or the daemon's own. */
import { joinClauses } from '../../../common/text/sentence.ts';
import { assertHostIsArmed } from '../../arming/bind-to-arming.ts';
import type { Context } from '../../context.ts';
import type { Host } from '../../hosts/host.ts';
import type { YamlStep } from '../definition.ts';
import { localMachineOf } from '../grants.ts';
import { fillString } from '../template.ts';
import { type StepContext, YamlStepFailure } from './step-type.ts';

/** The name of the machine, and a context whose `host` reaches it under that name. */
export function placeOf(
  { on, action }: YamlStep,
  environment: Pick<StepContext, 'ctx' | 'target' | 'values'>,
): Pick<StepContext, 'ctx' | 'host'> {
  const { ctx, target, values } = environment;
  const reached = (name: string, host: () => Host) => ({ host: name, ctx: { ...ctx, host } });
  if (action.isLocal) return reached('localhost', () => localMachineOf(ctx).host);
  if (on !== undefined && !/^\{\{\s*target\.(name|address)\s*\}\}$/.test(on)) {
    const name = fillString(on, values);
    return reached(name, () => namedHost(ctx, name));
  }
  if (target?.access === undefined) return { ctx, host: target?.name };
  return reached(target.name, () => ctx.host(target.name, target.access));
}

function namedHost(ctx: Context<unknown>, name: string): Host {
  return {
    async run(argv, options) {
      const listed = (await ctx.inventory?.())?.find((host) => host.name === name);
      if (listed?.unusable !== undefined)
        throw new YamlStepFailure(joinClauses(`${name} cannot be used`, listed.unusable));
      await assertHostIsArmed(name);
      return ctx.host(name, listed?.access).run(argv, options);
    },
  };
}
