/** Gives a site's TypeScript job a `ctx` whose calls ask the guards that the built-in jobs ask in their own steps. */

import { AsyncLocalStorage } from 'node:async_hooks';
import type { Clients, Context, StepScope } from '../context.ts';
import type { RegisteredJob } from '../engine/registry.ts';
import { contributions } from '../module-api/contributions.ts';
import { withHeldCommands } from './held-commands.ts';

type Ctx = Context<unknown>;

/** Returns members of `ctx` with their checks. `currentScope` gives the step in which a call is made, if there is one. */
export type GuardSiteJob = (ctx: Ctx, currentScope: () => StepScope | undefined) => Partial<Clients>;

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** What the module checks before the calls of a site's TypeScript job. */
    readonly siteJobGuards: GuardSiteJob;
  }
}

const currentStep = new AsyncLocalStorage<StepScope>();

export function withSiteJobGuards(registered: RegisteredJob<Clients>): RegisteredJob<Clients> {
  const { job } = registered;
  const run = async (ctx: Ctx) =>
    job.run(await guardContext(job.includeHeldHosts ? ctx : withHeldCommands(ctx)));
  return { ...registered, job: { ...job, run } };
}

async function guardContext(ctx: Ctx): Promise<Ctx> {
  const guards = await contributions('siteJobGuards');
  return guards.reduce<Ctx>((inner, guard) => ({ ...inner, ...guard(inner, () => currentStep.getStore()) }), {
    ...ctx,
    step: (key, options, act) =>
      ctx.step(key, { ...options, ...(options.verify && { verify: inStep(options.verify) }) }, inStep(act)),
    waitUntil: (key, wait, look) => ctx.waitUntil(key, wait, inStep(look)),
  });
}

function inStep<T>(act: (scope: StepScope) => Promise<T>): (scope: StepScope) => Promise<T> {
  return (scope) => currentStep.run(scope, act, scope);
}
