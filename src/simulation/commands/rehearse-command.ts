/** `nightshift rehearse`: forecasts a campaign on a fleet from a file. Needs no daemon and no cloud. */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { formatArmed } from '../../common/dry-run.ts';
import { messageOf } from '../../common/errors.ts';
import { formatCount, formatInstant } from '../../common/format.ts';
import { asSentence } from '../../common/text/sentence.ts';
import { toSingleLine } from '../../common/text/strip-control-chars.ts';
import { DAY_MS } from '../../common/time/duration.ts';
import { instantOf } from '../../common/time/local-time.ts';
import { withIsoDate } from '../../common/time/spellings.ts';
import { UserError } from '../../common/user-error.ts';
import { type GlobalOptions, terminalFor } from '../../core/cli/command-context.ts';
import { EXIT } from '../../core/cli/exit-codes.ts';
import { interruptSignal } from '../../core/cli/exit-handling.ts';
import type { Terminal } from '../../core/cli/output/terminal.ts';
import { RefusedError } from '../../core/engine/errors.ts';
import { readDataFile } from '../../core/installation/data-files.ts';
import { RedisAway } from '../../core/installation/redis-connection.ts';
import { renderRows, renderTable } from '../../core/reports/text-table.ts';
import { CAMPAIGN_JOB } from '../../modules/hypervisors/names/jobs.ts';
import { type FleetFile, parseFleet } from '../../modules/openstack/fleet/fleet-file.ts';
import { FAULT_LEVELS, type FaultLevel, faultRules } from '../rehearse/faults.ts';
import type { Forecast } from '../rehearse/forecast.ts';
import { describeForecast } from '../rehearse/forecast-report.ts';
import type { RehearsalProgress } from '../rehearse/rehearse.ts';
import type { RehearsedSite } from '../rehearse/site.ts';

interface RehearseOptions {
  readonly fleet: string;
  readonly jobs?: readonly string[];
  readonly nights: number;
  readonly from?: string;
  readonly seed?: number;
  readonly seeds?: number;
  readonly faults: FaultLevel;
  readonly recommend?: boolean;
}

const MAX_NIGHTS = 120;

/** Without a terminal, a long rehearsal reports its progress on standard error this often. */
const LOG_PROGRESS_MS = 60_000;

export function defineRehearse(command: Command): void {
  command
    .description(
      'Predicts how a reboot campaign would go. It runs the real jobs on a simulated copy of your cloud (see fleet export), night after night with their schedules and windows, until every hypervisor is rebooted or blocked. The jobs use the options in your configuration, or in the example configuration, and run as if they were armed. It never contacts a cloud or host, and sends no mail.',
    )
    .requiredOption('--fleet <file>', 'fleet file written by fleet export; may be gzipped')
    .option('--jobs <names>', 'jobs to rehearse, separated by commas', listOf)
    .option('--nights <n>', 'maximum number of nights', integerFrom(1), MAX_NIGHTS)
    .option('--from <date>', 'start with the first night on or after this date (default: now)', dayOf)
    .addOption(
      new Option('--seed <n>', 'random seed; the same seed gives the same forecast').argParser(
        integerFrom(0),
      ),
    )
    .addOption(
      new Option(
        '--seeds <n>',
        'rehearse once for each seed from 1 to n, and show the median and 90th percentile',
      )
        .argParser(integerFrom(1))
        .conflicts('seed'),
    )
    .addOption(
      new Option(
        '--faults <level>',
        'how often simulated faults occur. With usual, 1 in 55 migrations fails or stalls, an owner interferes with 1 in 28 drains, and 1 in 170 hypervisors fails to reboot. With harsh, faults are five times as frequent',
      )
        .choices(FAULT_LEVELS)
        .default('usual'),
    )
    .addOption(
      new Option(
        '--recommend',
        'rehearse the smallest change of settings that meets your deadline, or the fastest settings if you have none; no faults are simulated unless --faults is given',
      ).implies({ faults: 'none' }),
    )
    .action(async (options: RehearseOptions, self: Command) => {
      process.exitCode = await forecast(options, self.optsWithGlobals<GlobalOptions>());
    });
}

async function forecast(options: RehearseOptions, common: GlobalOptions): Promise<number> {
  const terminal = terminalFor(common);
  const fleet = parseFleet(await readDataFile(options.fleet), options.fleet, (warning) =>
    terminal.warn(`Warning: ${asSentence(warning)}`),
  );
  // Imported here because no other command needs the simulated cloud.
  const { readSite, missingScope, armedEverywhere } = await import('../rehearse/site.ts');
  const { rehearse } = await import('../rehearse/rehearse.ts');
  if (options.recommend && options.jobs?.includes(CAMPAIGN_JOB) === false)
    throw new UserError(`--recommend finds settings for ${CAMPAIGN_JOB}, so --jobs must include it`);
  const configured = await readSite(common.config, options.jobs);
  const scope = missingScope(configured, fleet);
  const site = scope === undefined ? configured : armedEverywhere(configured);
  const { nights, faults, seed = 1, seeds } = options;
  const from = startOf(options, site);
  terminal.print(...formatHeader(options, { fleet, site, from }));
  if (site.example !== undefined)
    terminal.warn(
      `Where you have set none, the schedule, the window with its closed dates, and the options are those of ${site.example}.`,
    );
  if (scope !== undefined)
    terminal.print(
      `${CAMPAIGN_JOB} is armed only for ${formatArmed({ aggregates: scope })}, which this fleet file does not have.`,
      'It is rehearsed as if it were armed for all hypervisors. To rehearse its scope, export the fleet with --names.',
      '',
    );
  const request = {
    fleet,
    site,
    from,
    nights,
    faults: faultRules(faults),
    seeds: seeds === undefined ? [seed] : Array.from({ length: seeds }, (_, i) => i + 1),
  };
  const signal = interruptSignal();
  let loggedAt = performance.now();
  const showProgress = (text: string): void => {
    terminal.transient(text);
    if (terminal.interactive || performance.now() - loggedAt < LOG_PROGRESS_MS) return;
    loggedAt = performance.now();
    terminal.warn(text);
  };
  const progress = (state: RehearsalProgress): void => showProgress(formatProgress(state));
  const play = async (): Promise<object> => {
    if (!options.recommend) {
      const found = await rehearse(request, { signal, progress });
      show(terminal, found, site.timezone);
      return found;
    }
    const { recommend } = await import('../rehearse/recommend.ts');
    const { describeRecommendation, describeSettings } = await import('../rehearse/recommendation-report.ts');
    showProgress('estimating');
    const found = await recommend(request, {
      signal,
      progress,
      rehearsing: (names) => showProgress(`rehearsing: ${describeSettings(names)}`),
    });
    const { sheet, lines } = describeRecommendation(found, { fleet, site });
    terminal.print(...renderTable(sheet, terminal.width), ...lines, '');
    show(terminal, found.rehearsal, site.timezone);
    return { trials: found.trials, best: found.best };
  };
  const found = await play().catch((error: unknown) => {
    if (signal.aborted) return undefined;
    throw error instanceof RefusedError ? new RedisAway(messageOf(error), { cause: error }) : error;
  });
  if (found === undefined) {
    terminal.warn('The rehearsal was interrupted, so there is no forecast.');
    return EXIT.tryAgain;
  }
  terminal.json({ fleet: fleet.name, faults, ...found });
  return EXIT.done;
}

function formatHeader(
  { faults, seed = 1, seeds }: RehearseOptions,
  { fleet, site, from }: { fleet: FleetFile; site: RehearsedSite; from: number },
): string[] {
  const { name, hypervisors, servers } = fleet;
  const seedText = seeds === undefined || seeds === 1 ? `seed ${seed}` : `seeds 1 to ${seeds}`;
  const size = `${formatCount(hypervisors.length, 'hypervisor')}, ${formatCount(servers.length, 'server')}`;
  return [
    toSingleLine(
      `${name}: ${size}; from ${formatInstant(new Date(from), site.timezone)}; faults: ${faults}; ${seedText}`,
    ),
    ...site.schedules.map(({ job, cron, zone }) => `  ${job}  ${cron} (${zone})`),
    '',
  ];
}

function formatProgress({ rehearsal, rehearsals, night, done, needed }: RehearsalProgress): string {
  const which = rehearsals === 1 ? '' : `rehearsal ${rehearsal} of ${rehearsals}, `;
  return `${which}night ${night}: ${done} of ${needed} rebooted`;
}

function show(terminal: Terminal, found: Forecast, zone: string): void {
  const { width } = terminal;
  const { headline, sheet, courses, unfinished } = describeForecast(found, zone);
  terminal.print(
    toSingleLine(headline),
    '',
    ...renderTable(sheet, width).slice(sheet.columns[1] === '' ? 1 : 0),
  );
  if (courses !== undefined) terminal.print('', ...renderTable(courses, width));
  if (unfinished.rows.length > 0) terminal.print('', ...renderRows(unfinished, width));
}

/** Start of the requested day in the site's time zone; now if none was given. */
function startOf({ from }: RehearseOptions, { timezone }: RehearsedSite): number {
  return from === undefined
    ? Date.now()
    : instantOf(Math.floor(Date.parse(from) / DAY_MS) * DAY_MS, timezone);
}

function listOf(typed: string): string[] {
  return typed.split(',').map((name) => name.trim());
}

function dayOf(text: string): string {
  const typed = withIsoDate(text);
  const isDay = /^\d{4}-\d{2}-\d{2}$/.test(typed) && !Number.isNaN(Date.parse(typed));
  if (isDay && new Date(typed).toISOString().startsWith(typed)) return typed;
  throw new InvalidArgumentError('Must be a date such as 2026-11-24.');
}

function integerFrom(least: number) {
  return (typed: string): number => {
    const n = /^\d{1,6}$/.test(typed) ? Number(typed) : Number.NaN;
    if (n >= least) return n;
    throw new InvalidArgumentError(`Must be a whole number of at least ${least}.`);
  };
}
