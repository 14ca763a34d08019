/**
 * Upgrade of a cloud that OSISM manages (the reference implementation of the Sovereign Cloud Stack), command by command
 * in the order that the site defines; or new containers for a few services, for a security fix. Hypervisors are rebooted
 * by `reboot-hypervisors`, which drains each of them first.
 */
import { z } from 'zod';
import { PermanentError } from '../src/common/errors.ts';
import { formatCount } from '../src/common/format.ts';
import { didYouMeanMessage } from '../src/common/validation-messages.ts';
import { type Context, defineJob } from '../src/context.ts';
import {
  commandsOf,
  commandsOfFix,
  describeUpgrade,
  formatTags,
  Role,
} from '../src/features/updates/osism.ts';
import { versionsIn } from '../src/features/updates/osism-output.ts';
import { runOsismCommand } from '../src/features/updates/steps/run-osism-command.ts';

const Options = z.strictObject({
  services: z
    .array(Role)
    .default([])
    .describe(
      'Only replace the containers of these services, as for a security fix: nova; default: the whole upgrade',
    ),
  limit: z
    .string()
    .min(1)
    .optional()
    .describe('With services: only on these Ansible hosts or groups: compute'),
  from: z
    .string()
    .min(1)
    .optional()
    .describe('Start at this role or name of the sequence, if everything before it is done: nova'),
  commandMinutes: z
    .number()
    .positive()
    .default(60)
    .describe('Expected length of a command; a command that would not end within the window is not started'),
  commandWithinHours: z
    .number()
    .positive()
    .default(12)
    .describe('A command that takes longer needs a person to look at it'),
  pollSeconds: z.number().positive().default(30).describe('Polling interval for the manager'),
  outsideWindow: z
    .boolean()
    .default(false)
    .describe('Act even if the configured maintenance window is closed'),
});

type Ctx = Context<z.output<typeof Options>>;

/** From the configuration repository of the site, as checked out on the manager. */
const IMAGES = '/opt/configuration/environments/kolla/images.yml';
const SHORT_MS = 60_000;
/** Table of the latest upgrade of each manager. */
const UPGRADES = 'osism-upgrades';
type Upgrade = { readonly run: string; readonly isDone: boolean };

export default defineJob({
  summary: 'Upgrade a cloud that OSISM manages, or replace the containers of a few services',
  version: 2,
  options: Options,

  async run(ctx) {
    const { manager, commands, notes } = await ctx.step('plan', { effect: 'read' }, ({ signal }) =>
      plan(ctx, signal),
    );
    ctx.report(describeUpgrade(manager, commands, notes));
    if (!ctx.acting) return;
    const isUpgrade = ctx.options.services.length === 0;
    if (isUpgrade && (await wasUpgradedMeanwhile(ctx, manager)))
      return ctx.report({
        headline: 'Nothing was started: another run has upgraded the cloud in the meantime.',
      });
    for (const [n, command] of commands.entries()) {
      ctx.progress(n, commands.length, 'commands');
      await runOsismCommand(ctx, `${n + 1} ${command.name}`, manager, command);
    }
    ctx.progress(commands.length, commands.length, 'commands');
    const versions = await ctx.step('versions', { effect: 'read' }, ({ signal, table }) => {
      if (isUpgrade) table(UPGRADES).set(manager, { run: ctx.runId, isDone: true } satisfies Upgrade);
      return askVersions(ctx, manager, signal);
    });
    ctx.report({
      headline: `Done: ${formatCount(commands.length, 'command')} on ${manager}.`,
      lines: [...versions, 'Hypervisors that need a new kernel: nightshift run reboot-hypervisors'],
    });
  },
});

/**
 * If two runs are started, the second waits for the first and has nothing left to do if that succeeded. Permanent error
 * if it failed: a person has to look at a failed upgrade before another one starts.
 */
async function wasUpgradedMeanwhile(ctx: Ctx, manager: string): Promise<boolean> {
  const known = await ctx.step('last upgrade', { effect: 'read' }, async ({ table, hasEnded }) => {
    const last = await table(UPGRADES).get<Upgrade>(manager);
    return last !== undefined && (await hasEnded(last.run)) ? last.run : null;
  });
  await ctx.lease(`upgrade of ${manager}`, 'upgrades the cloud');
  return ctx.step('last upgrade since', { effect: 'read' }, async ({ table, resumed }) => {
    const last = await table(UPGRADES).get<Upgrade>(manager);
    const isOther = last !== undefined && last.run !== known;
    if (isOther && last.isDone) return true;
    if (isOther && !resumed)
      throw new PermanentError(
        `nothing was started: the upgrade that this run waited for stopped before its end; \`nightshift show ${last.run}\` says how to continue it`,
      );
    table(UPGRADES).set(manager, { run: ctx.runId, isDone: false } satisfies Upgrade);
    return false;
  });
}

/** Permanent error if OSISM does not answer or the options contradict each other. */
async function plan(ctx: Ctx, signal: AbortSignal) {
  const { osism, options } = ctx;
  const { services, limit, from } = options;
  if (osism === undefined)
    throw new PermanentError(
      '`osism` is not configured, so the manager is not known: config/nightshift.example.yaml shows how',
    );
  if ((services.length > 0 ? from : limit) !== undefined)
    throw new PermanentError('`limit` goes with `services`, and `from` with an upgrade of the whole cloud');
  const { manager } = osism;
  const versions = await askVersions(ctx, manager, signal);
  if (services.length > 0) {
    const images = await ctx.host(manager).run(['cat', IMAGES], { timeoutMs: SHORT_MS, signal });
    const tags = formatTags(images.stdout, services).map((line) => `images  ${line}`);
    return { manager, commands: commandsOfFix(services, limit), notes: [...versions, ...tags] };
  }
  const sequence = await osism.sequence();
  const commands = commandsOf(sequence);
  const first = from === undefined ? 0 : commands.findIndex(({ role, name }) => [role, name].includes(from));
  if (first < 0) {
    const names = commands.map(({ role, name }) => role ?? name);
    throw new PermanentError(`option from: ${from} is an ${didYouMeanMessage('command', from ?? '', names)}`);
  }
  const before = sequence.before.map((line) => `before  ${line}`);
  return { manager, commands: commands.slice(first), notes: [...versions, ...before] };
}

async function askVersions(ctx: Ctx, manager: string, signal: AbortSignal): Promise<readonly string[]> {
  const argv = ['osism', 'get', 'versions', 'manager'];
  const { exit, stdout, stderr } = await ctx.host(manager).run(argv, { timeoutMs: SHORT_MS, signal });
  if (exit === 0) return versionsIn(stdout).map((version) => `now     ${version}`);
  const said = stderr.trim().split('\n').at(-1);
  throw new PermanentError(`\`osism\` does not answer on ${manager} (exit ${exit}): ${said}`);
}
