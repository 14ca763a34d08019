/** Offline planning from a fleet file, without cloud or daemon: `plan defragment` and `plan check`. */

import { type Command, InvalidArgumentError } from 'commander';
import { asSentence } from '../../../common/text/sentence.ts';
import { type GlobalOptions, terminalFor } from '../../../core/cli/command-context.ts';
import { EXIT } from '../../../core/cli/exit-codes.ts';
import { interruptSignal } from '../../../core/cli/exit-handling.ts';
import { type Terminal } from '../../../core/cli/output/terminal.ts';
import { dataFileAt, readDataFile } from '../../../core/installation/data-files.ts';
import { type FleetFile, parseFleet } from '../../openstack/fleet/fleet-file.ts';
import { fleetWarnings } from '../../openstack/fleet/fleet-warnings.ts';
import type { DefragmentPolicy } from '../defragment-plan.ts';
import { withoutOvercommit, withoutResting } from '../fleet-snapshot.ts';
import { checkPlan } from '../plan-check.ts';
import { parsePlan } from '../plan-file.ts';
import { renderCheck, renderPlan } from './render-plan.ts';

/** Limits for the waves of a plan, in both commands. */
interface LimitFlags {
  readonly maxMoves?: number;
  readonly parallel?: number;
  readonly perHypervisor?: number;
}

interface DefragmentFlags extends LimitFlags {
  readonly fleet: string;
  readonly seconds: number;
  readonly seed: number;
  readonly wanted: number | 'max';
  readonly out?: string;
}

/** Rounds of improvement; more than this rarely finds a better plan. */
const ROUNDS = 1000;

export function definePlan(plan: Command): void {
  plan.description(
    'Plans a defragmentation from a fleet file (format fleet/1), or checks such a plan. These commands never contact a cloud.',
  );
  withLimits(
    plan
      .command('defragment')
      .summary('plan which servers to move to empty as many hypervisors as possible')
      .description(
        'Plans which servers to migrate, to which hypervisors and in which order. The goal is to empty as many hypervisors as possible with the fewest migrations, and within the physical memory of each. Press Ctrl-C to stop the search and print the best plan so far.',
      )
      .requiredOption('--fleet <file>', 'fleet file written by fleet export; may be gzipped'),
    { parallel: 20, perHypervisor: 1 },
  )
    .option('--seconds <n>', 'time limit for the search, in seconds', parseSeconds, 60)
    .option(
      '--seed <n>',
      'random seed; the same seed gives the same plan, unless the time limit is reached',
      parseCount,
      1,
    )
    .option(
      '--wanted <n>',
      'how many hypervisors should be empty at the end, including those that are already empty; max means as many as possible',
      parseWanted,
      'max',
    )
    .option('--out <file>', 'write the plan to this file; compressed if it ends in .gz')
    .action(async (options: DefragmentFlags, self: Command) => {
      process.exitCode = await defragment(options, self.optsWithGlobals<GlobalOptions>());
    });
  withLimits(
    plan
      .command('check')
      .summary('check that a plan follows all placement rules and achieves its stated result')
      .description(
        'Simulates a plan (format plan/1) on a fleet file. Lists every broken placement rule, and every difference from the result that the plan states. A migrating server counts on both its source and its target until its wave of migrations ends.',
      )
      .requiredOption('--fleet <file>', 'fleet file written by fleet export')
      .requiredOption('--plan <file>', 'plan file written by plan defragment'),
  ).action(async (options: LimitFlags & { fleet: string; plan: string }, self: Command) => {
    process.exitCode = await check(options, self.optsWithGlobals<GlobalOptions>());
  });
}

function withLimits(command: Command, defaults: Omit<LimitFlags, 'maxMoves'> = {}): Command {
  const { parallel, perHypervisor } = defaults;
  return command
    .option('--max-moves <n>', 'maximum number of migrations (default: no limit)', parseCount)
    .option('--parallel <n>', 'maximum number of concurrent migrations', parsePositive, parallel)
    .option(
      '--per-hypervisor <n>',
      'maximum number of concurrent migrations from one hypervisor; twice as many may go to one hypervisor',
      parsePositive,
      perHypervisor,
    );
}

async function defragment(options: DefragmentFlags, common: GlobalOptions): Promise<number> {
  const terminal = terminalFor(common);
  const fleet = withoutResting(withoutOvercommit(await readFleet(options.fleet, terminal)));
  const { wanted, seed, seconds, out } = options;
  const write = out === undefined ? undefined : await dataFileAt(out, { mayReplace: true });
  const policy: DefragmentPolicy = {
    ...limitsOf(options),
    wanted,
    keepEmpty: 0,
    coolDownHours: 0,
    maxGibPerHypervisor: Infinity,
    seed,
    iterations: ROUNDS,
  };
  // Imported here because no other command needs the planner.
  const { planInThread } = await import('./plan-with-progress.ts');
  const plan = await planInThread(fleet, policy, { seconds, signal: interruptSignal() });
  await write?.(plan);
  terminal.print(...renderPlan(fleet, plan, { limits: policy, width: terminal.width }));
  terminal.json(plan);
  if (out !== undefined) terminal.print('', `Plan written to ${out}.`);
  return EXIT.done;
}

async function check(
  options: LimitFlags & { readonly fleet: string; readonly plan: string },
  common: GlobalOptions,
): Promise<number> {
  const terminal = terminalFor(common);
  const fleet = withoutResting(await readFleet(options.fleet, terminal));
  const plan = parsePlan(await readDataFile(options.plan), options.plan);
  const result = checkPlan(fleet, plan, limitsOf(options));
  const warnings = fleetWarnings(fleet);
  terminal.print(...renderCheck(plan, result, warnings));
  terminal.json({ ...result, warnings });
  return result.ok ? EXIT.done : EXIT.failed;
}

async function readFleet(path: string, terminal: Terminal): Promise<FleetFile> {
  return parseFleet(await readDataFile(path), path, (warning) =>
    terminal.warn(`Warning: ${asSentence(warning)}`),
  );
}

function limitsOf({ maxMoves = Infinity, parallel = Infinity, perHypervisor = Infinity }: LimitFlags) {
  return { maxMoves, parallel, outPerHypervisor: perHypervisor, inPerHypervisor: 2 * perHypervisor };
}

function parseCount(typed: string): number {
  if (/^\d{1,9}$/.test(typed)) return Number(typed);
  throw new InvalidArgumentError('Must be an integer >= 0.');
}

function parsePositive(typed: string): number {
  if (/^[1-9]\d{0,8}$/.test(typed)) return Number(typed);
  throw new InvalidArgumentError('Must be an integer >= 1.');
}

function parseSeconds(typed: string): number {
  if (/^\d{1,6}(\.\d+)?$/.test(typed) && Number(typed) > 0) return Number(typed);
  throw new InvalidArgumentError('Must be a number of seconds > 0.');
}

function parseWanted(typed: string): number | 'max' {
  if (typed === 'max') return typed;
  if (/^\d{1,9}$/.test(typed)) return Number(typed);
  throw new InvalidArgumentError('Must be an integer >= 0, or max.');
}
