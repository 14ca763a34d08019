/** Options and help of `nightshift demo`. The demo is a program of its own, which the entry point starts. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { UserError } from '../../common/user-error.ts';

export interface DemoOptions {
  readonly seed: number;
  readonly hypervisors: number;
  readonly servers: number;
  /** How many times faster than real ones the simulated machines are. */
  readonly pace: number;
  /** Begin a new night even if an interrupted one could be continued. */
  readonly fresh: boolean;
  /** A folder with jobs to try instead of the examples and the two days. */
  readonly jobs?: string;
  /** A patch list or a fleet file to try instead of the two days. */
  readonly feed?: string;
  readonly fleet?: string;
}

/** A reboot takes five seconds. */
const DEFAULT_PACE = 60;

/** Default number of servers per hypervisor. */
const SERVERS_EACH = 13;
const MIN_HYPERVISORS = 6;

export function defineDemo(command: Command): void {
  // Reached only if a global option comes first.
  withOptions(command).action(() => {
    throw new UserError('The demo takes neither --config nor --json. To start it: nightshift demo');
  });
}

function withOptions(command: Command): Command {
  return command
    .description(
      'Plays two days of the four main jobs on a simulated cloud, which takes about a minute. In a terminal, it then runs the daemon, whose configuration you can edit and reload, and switches the power in the outages that you plan. With --feed, --fleet or --jobs, it works on your files instead. Mails are only written to a folder.',
    )
    .option('--seed <n>', 'random seed; the same seed gives the same cloud', integerFrom(0), 7)
    .option(
      '--hypervisors <n>',
      `number of hypervisors, from ${MIN_HYPERVISORS} to 99`,
      integerFrom(MIN_HYPERVISORS, 99),
      24,
    )
    .option('--servers <n>', 'number of servers (default: 13 per hypervisor)', integerFrom(0))
    .option(
      '--pace <n>',
      'speed of the simulated machines after those days, as a multiple of real time',
      integerFrom(1, 3600),
      DEFAULT_PACE,
    )
    .option('--new', 'start a new demo instead of continuing an interrupted one', false)
    .option('--jobs <dir>', 'folder with your own jobs, to try them on the simulated cloud')
    .addOption(
      new Option(
        '--feed <file>',
        'your patch list or scanner export, to see the mails that owners would get',
      ).conflicts(['fleet', 'hypervisors', 'servers']),
    )
    .addOption(
      new Option(
        '--fleet <file>',
        'your fleet file, to defragment and patch a copy of that cloud for a night',
      ).conflicts(['hypervisors', 'servers']),
    );
}

/** Throws commander's `CommanderError` after printing the message; also for --help. */
export function parseDemoOptions(args: readonly string[]): DemoOptions {
  const command = withOptions(new Command('nightshift demo')).exitOverride();
  const parsed = command
    .parse(args, { from: 'user' })
    .opts<Omit<DemoOptions, 'servers' | 'fresh'> & { servers?: number; new: boolean }>();
  const { new: fresh, servers = defaultServers(parsed.hypervisors), ...others } = parsed;
  return { ...others, servers, fresh };
}

/** A round number: 310 for 24 hypervisors. */
function defaultServers(hypervisors: number): number {
  return Math.floor((hypervisors * SERVERS_EACH) / 10) * 10;
}

function integerFrom(min: number, max = 1_000_000) {
  return (typed: string): number => {
    const n = /^\d{1,7}$/.test(typed) ? Number(typed) : Number.NaN;
    if (n >= min && n <= max) return n;
    throw new InvalidArgumentError(`Must be an integer from ${min} to ${max}.`);
  };
}
