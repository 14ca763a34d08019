/** `nightshift fleet export`: writes an inventory of the cloud to a file for `plan` and `rehearse`. */
import type { Command } from 'commander';
import { formatCount, formatList } from '../../../common/format.ts';
import { toSingleLine } from '../../../common/text/strip-control-chars.ts';
import { type GlobalOptions, terminalFor } from '../../../core/cli/command-context.ts';
import { EXIT } from '../../../core/cli/exit-codes.ts';
import { dataFileAt } from '../../../core/installation/data-files.ts';
import { anonymise } from '../../openstack/fleet/anonymise.ts';
import type { FleetFile } from '../../openstack/fleet/fleet-file.ts';
import { exportFleet, RULES_OF } from '../actions/export-fleet.ts';
import type { Snapshot } from '../fleet-snapshot.ts';

interface ExportOptions {
  readonly cloud?: string;
  readonly out: string;
  readonly names?: true;
  readonly force?: true;
}

export function defineFleet(command: Command): void {
  command
    .description('Exports an inventory of the cloud for the commands `plan` and `rehearse`.')
    .command('export')
    .summary('export hypervisors, servers and server groups to a file')
    .description(
      `Reads the cloud and writes a fleet file (format fleet/1), which includes the migration rules from the options of ${RULES_OF}. Names and IDs are anonymised unless you give --names. Nothing in the cloud is changed.`,
    )
    .option('--cloud <name>', 'name of the cloud in the configuration (default: the cloud that jobs work on)')
    .requiredOption('--out <file>', 'output file; compressed if it ends in .gz')
    .option(
      '--names',
      'keep the names of hypervisors, aggregates and zones, and the IDs of servers and projects',
    )
    .option('--force', 'overwrite an existing file')
    .action(async (options: ExportOptions, self: Command) => {
      process.exitCode = await writeFleet(options, self.optsWithGlobals<GlobalOptions>());
    });
}

async function writeFleet(
  { cloud, out, names, force }: ExportOptions,
  common: GlobalOptions,
): Promise<number> {
  const write = await dataFileAt(out, { mayReplace: force === true });
  const { fleet, leftOut } = await exportFleet(common.config, cloud);
  const file = names ? fleet : anonymise(fleet);
  await write(file);
  const terminal = terminalFor(common);
  terminal.print(...formatExport(file, leftOut, { out, named: names === true }).map(toSingleLine));
  terminal.json({ file: out, anonymous: names !== true, ...countsOf(file), leftOut: countBy(leftOut) });
  return EXIT.done;
}

function countsOf({ hypervisors, servers, groups }: FleetFile) {
  return { hypervisors: hypervisors.length, servers: servers.length, groups: groups.length };
}

function formatExport(
  file: FleetFile,
  leftOut: Snapshot['leftOut'],
  { out, named }: { readonly out: string; readonly named: boolean },
): string[] {
  const { hypervisors, servers, groups } = countsOf(file);
  const parts = [
    formatCount(hypervisors, 'hypervisor'),
    formatCount(servers, 'server'),
    formatCount(groups, 'server group'),
  ];
  const words = named
    ? 'The file contains the original names.'
    : 'Names and IDs were anonymised, and free-text reasons were removed.';
  return [
    `Wrote ${formatList(parts)} to ${out}. ${words}`,
    ...Object.entries(countBy(leftOut)).map(
      ([why, count]) => `Skipped ${formatCount(count, 'server')} for this reason: ${why}`,
    ),
  ];
}

/** Number of servers left out, by reason. */
function countBy(leftOut: Snapshot['leftOut']): Record<string, number> {
  const groups = Map.groupBy(leftOut, ({ why }) => why);
  return Object.fromEntries([...groups].map(([why, all]) => [why, all.length]));
}
