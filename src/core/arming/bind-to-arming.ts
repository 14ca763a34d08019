/** Gives a partly armed run a `ctx` whose calls check the arming before they change anything. */

import { AsyncLocalStorage } from 'node:async_hooks';
import { formatArmed } from '../../common/dry-run.ts';
import { CallError, isRetryable, messageOf, PermanentError } from '../../common/errors.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import type { Context } from '../context.ts';
import type { Job, Mail, StepScope } from '../engine/job.ts';
import type { HostAccess } from '../hosts/host.ts';
import { contributions } from '../module-api/contributions.ts';
import { CLIENT_RULES, ENGINE_RULES, type StepMember } from './core-rules.ts';
import { type Guard, HARMLESS, type Locator, type PartialArming, type Placement } from './rules.ts';

type Ctx = Context<unknown>;
type JobArming = Pick<Job, 'selectsArmedTargets' | 'readsAnyHost'>;
type Rule = typeof HARMLESS | ((member: unknown, guard: Guard) => unknown);

const currentStep = new AsyncLocalStorage<{
  readonly scope: StepScope;
  readonly onlyReads: boolean;
  readonly guard: RunGuard;
}>();

const UNPLACED: Placement = { kind: 'unknown', why: 'Nightshift cannot tell what that would affect' };

/** A job that is armed everywhere or nowhere gets its `ctx` as it is. */
export async function bindToArming(ctx: Ctx, job: JobArming): Promise<Ctx> {
  const { armed } = ctx;
  if (typeof armed === 'boolean') return ctx;
  const modules = (await contributions('arming')).map(({ open }) => open(ctx, armed));
  const locator = modules.find((module) => module.locator)?.locator;
  const guard = new RunGuard(armed, locator, job);
  const rules = new Map(
    [ENGINE_RULES, CLIENT_RULES, ...modules.map((module) => module.rules)].flatMap((table) =>
      Object.entries(table as Record<string, Rule>),
    ),
  );
  const members = Object.entries(ctx).map(([key, member]: [string, unknown]) => {
    const rule = rules.get(key);
    if (member === undefined || rule === HARMLESS) return [key, member];
    return [key, rule === undefined ? refuseCalls(key, member, guard) : rule(member, guard)];
  });
  return { ...(Object.fromEntries(members) as Ctx), ...bindSteps(ctx, guard) };
}

/**
 * For use inside a step, with a host that a job names beside its targets. For a job that selects armed targets, it may be
 * any machine but one that the arming leaves out.
 */
export async function assertHostIsArmed(
  name: string,
  laterStep?: { readonly onlyReads: boolean },
): Promise<void> {
  const step = currentStep.getStore();
  if (step === undefined || ((laterStep ?? step).onlyReads && step.guard.readsAnyHost)) return;
  await step.guard.checkHost(`run a command on ${name}`, name);
}

/** For use inside a step. See `Guard.checkUnplaced`. */
export async function assertMayActUnplaced(act: string): Promise<void> {
  await currentStep.getStore()?.guard.checkUnplaced(act);
}

class RunGuard implements Guard {
  readonly #armed: PartialArming;
  readonly #locator: Locator | undefined;
  /** See `Job.readsAnyHost`. */
  readonly readsAnyHost: boolean;
  /** See `Job.selectsArmedTargets`. */
  readonly servesArmedTargets: boolean;

  constructor(armed: PartialArming, locator: Locator | undefined, job: JobArming) {
    this.#armed = armed;
    this.#locator = locator;
    this.readsAnyHost = job.readsAnyHost === true;
    this.servesArmedTargets = job.selectsArmedTargets === true;
  }

  async check(act: string, place: (scope: StepScope | undefined) => Promise<Placement>): Promise<void> {
    const placement = await place(currentStep.getStore()?.scope);
    if (placement.kind === 'inside' || (placement.kind === 'unknown' && this.servesArmedTargets)) return;
    throw this.refusal(act, placement.why);
  }

  checkHost(act: string, name: string, access?: HostAccess): Promise<void> {
    return this.check(act, async (scope) => {
      try {
        return (await this.#locator?.host(name, access, scope)) ?? UNPLACED;
      } catch (error) {
        // The step must not take a failed lookup for a command that may have begun.
        const message = joinClauses(`the arming for ${name} could not be checked`, messageOf(error));
        throw new CallError(message, { retryable: isRetryable(error), sent: false, cause: error });
      }
    });
  }

  async checkCommand(act: string, host?: Parameters<Guard['checkCommand']>[1]): Promise<void> {
    if (this.servesArmedTargets) return;
    // A step may call itself `read` by mistake, so its hosts are checked too.
    if (currentStep.getStore()?.onlyReads && (host === undefined || this.readsAnyHost)) return;
    await (host === undefined ? this.checkUnplaced(act) : this.checkHost(act, host.name, host.access));
  }

  checkUnplaced(act: string): Promise<void> {
    return this.check(act, async () => UNPLACED);
  }

  async checkRecipients(addresses: readonly string[]): Promise<void> {
    for (const address of addresses)
      await this.check(
        `mail ${address}`,
        async (scope) => this.#locator?.recipient(address, scope) ?? UNPLACED,
      );
  }

  refusal(act: string, why: string): PermanentError {
    return new PermanentError(
      `cannot ${act}, because the job is armed only for ${formatArmed(this.#armed)}, and ${why}`,
      { code: 'not-armed' },
    );
  }
}

/** A member without a rule keeps its data, and loses its functions. */
function refuseCalls(path: string, member: unknown, guard: RunGuard): unknown {
  if (typeof member === 'function')
    return () => {
      throw guard.refusal(`call ctx.${path}`, 'that call does not say how it is checked');
    };
  if (typeof member !== 'object' || member === null) return member;
  return new Proxy(member, {
    get: (target, key) => refuseCalls(`${path}.${String(key)}`, Reflect.get(target, key), guard),
  });
}

/** Steps tell the guard whether they only read, and their mails are checked before the step ends and posts them. */
function bindSteps(ctx: Ctx, guard: RunGuard): Pick<Ctx, StepMember> {
  const operators = new Set(ctx.operators.map((address) => address.toLowerCase()));
  const listOthers = ({ to }: Mail): string[] =>
    guard.servesArmedTargets ? [] : to.filter((address) => !operators.has(address.toLowerCase()));

  const watched =
    <T>(onlyReads: boolean, fn: (scope: StepScope) => Promise<T>) =>
    (scope: StepScope): Promise<T> =>
      currentStep.run({ scope, onlyReads, guard }, async () => {
        const recipients: string[] = [];
        const mail: StepScope['mail'] = (key, posted) => {
          recipients.push(...listOthers(posted));
          scope.mail(key, posted);
        };
        const value = await fn({ ...scope, mail });
        await guard.checkRecipients(recipients);
        return value;
      });

  const step: Ctx['step'] = (key, options, fn) =>
    ctx.step(
      key,
      { ...options, ...(options.verify && { verify: watched(true, options.verify) }) },
      watched(options.effect === 'read', fn),
    );

  return {
    step,
    waitUntil: (key, wait, look) => ctx.waitUntil(key, wait, watched(true, look)),
    async mail(key, mail, label) {
      // The engine explains a mail without recipients.
      const others = Array.isArray((mail as Mail | undefined)?.to) ? listOthers(mail) : [];
      if (others.length === 0) return ctx.mail(key, mail, label);
      if (ctx.acting)
        return step(`mail ${key}`, { effect: 'idempotent', label }, async (scope) => scope.mail(key, mail));
      await step(`mail ${key}`, { effect: 'read', label }, () => guard.checkRecipients(others));
      return ctx.mail(key, mail, label);
    },
    scheduleMail(key, { at, write }) {
      const [other] = guard.servesArmedTargets ? [] : listOthers(write(undefined));
      if (other !== undefined)
        throw guard.refusal(`schedule a mail to ${other}`, 'a later mail cannot be checked when it is sent');
      ctx.scheduleMail(key, {
        at,
        write(waitsFor) {
          const mail = write(waitsFor);
          return { ...mail, to: mail.to.filter((address) => !listOthers(mail).includes(address)) };
        },
      });
    },
  };
}
