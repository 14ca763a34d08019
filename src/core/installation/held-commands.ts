/** Keeps the commands of a site's TypeScript job from making their first change on a host that a claim or an outage holds. */

import { AsyncLocalStorage } from 'node:async_hooks';
import { codeOf, PermanentError } from '../../common/errors.ts';
import type { Context, StepScope } from '../context.ts';
import { isNamedByPerson } from '../engine/runs/attended.ts';
import type { HostAccess } from '../hosts/host.ts';
import { readHostHolds } from '../hosts/host-holds.ts';

type Ctx = Context<unknown>;

const HOST_HELD = 'host-held';

/** Unset in a step that only reads, and in a later try, which may follow a change. */
const changingStep = new AsyncLocalStorage<
  { readonly scope: StepScope; readonly isCleanup: boolean } | undefined
>();

/**
 * A host that the run has begun is finished. A replay runs no commands, so it knows those hosts from the `target` and the words
 * in the key of each earlier step.
 */
export function withHeldCommands(ctx: Ctx): Ctx {
  const [begun, refused] = [new Set<string>(), new Set<string>()];

  async function assertNotHeld(name: string, { address = name, keyName }: HostAccess = {}): Promise<void> {
    const step = changingStep.getStore();
    const isServer = keyName !== undefined;
    if (step === undefined || isServer || isNamedByPerson(ctx, name)) return;
    if (!refused.has(name) && (step.isCleanup || begun.has(name))) return;
    const holdOn = await readHostHolds(step.scope, ctx.zone);
    const hold = holdOn(name) ?? holdOn(address);
    if (hold !== undefined) {
      refused.add(name);
      throw new PermanentError(`cannot change ${name}, because ${hold.why}`, { code: HOST_HELD });
    }
    refused.delete(name);
    begun.add(name);
  }

  return {
    ...ctx,
    host: (name, access) => ({
      async run(argv, options) {
        await assertNotHeld(name, access);
        return ctx.host(name, access).run(argv, options);
      },
    }),
    async step(key, options, act) {
      const isChange = options.effect !== 'read';
      const names = isChange ? [...key.split(' '), options.target ?? ''] : [];
      const isCleanup = options.cleanup === true;
      try {
        const result = await ctx.step(key, options, (scope) =>
          changingStep.run(isChange && scope.attempt === 1 ? { scope, isCleanup } : undefined, act, scope),
        );
        for (const name of names) begun.add(name);
        return result;
      } catch (error) {
        for (const name of names) (codeOf(error) === HOST_HELD ? refused : begun).add(name);
        throw error;
      }
    },
  };
}
