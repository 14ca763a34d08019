/** Programs that show the clock and the disks of a simulated host, in the formats of coreutils and procps. */
import { formatCount } from '../../../common/format.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import { rejectArguments, type ShellProgram, type ShellSession, writeOut } from './program.ts';
import { unlines } from './text-programs.ts';

export const STATUS_PROGRAMS: Readonly<Record<string, ShellProgram>> = { date, df, uptime };

/** Sizes are in KiB: the total, what is used, and what is available. */
const ROOT = { device: '/dev/sda3', mount: '/', sizes: [102_626_232, 36_804_512, 60_562_456] } as const;
const BOOT = { device: '/dev/sda2', mount: '/boot', sizes: [499_656, 211_468, 251_492] } as const;
const FULL_BOOT = { ...BOOT, sizes: [499_656, 427_120, 35_840] } as const;

function date({ args, machine, streams }: ShellSession): number {
  if (args[0] !== '+%s') return rejectArguments(streams, 'date', args);
  return writeOut(streams, `${Math.floor(machine.now / 1000)}\n`);
}

function df({ args, machine, streams }: ShellSession): number {
  const flags = args.filter((arg) => arg.startsWith('-')).join('');
  if (/[^-hPk]/.test(flags)) return rejectArguments(streams, 'df', args);
  const boot = machine.packages.state.fault === 'boot full' ? FULL_BOOT : BOOT;
  const paths = args.filter((arg) => !arg.startsWith('-'));
  if (paths.includes('')) return rejectArguments(streams, 'df', args);
  const disks =
    paths.length === 0 ? [ROOT, boot] : paths.map((path) => (path.startsWith('/boot') ? boot : ROOT));
  const inBlocks = flags.includes('P')
    ? ['1024-blocks', 'Used', 'Available', 'Capacity']
    : ['1K-blocks', 'Used', 'Available', 'Use%'];
  const titles = flags.includes('h') ? ['Size', 'Used', 'Avail', 'Use%'] : inBlocks;
  const formatRow = (first: string, cells: readonly string[], last: string): string =>
    [first.padEnd(14), ...cells.map((cell) => cell.padStart(titles[0]!.length + 1)), last].join(' ');
  const rows = disks.map(({ device, mount, sizes }) => {
    const [, used, available] = sizes;
    const share = `${Math.ceil((100 * used) / (used + available))}%`;
    return formatRow(device, [...sizes.map(flags.includes('h') ? formatSize : String), share], mount);
  });
  return writeOut(streams, unlines([formatRow('Filesystem', titles, 'Mounted on'), ...rows]));
}

function formatSize(kib: number): string {
  return kib < 2 ** 20 ? `${Math.ceil(kib / 2 ** 10)}M` : `${Math.ceil(kib / 2 ** 20)}G`;
}

function uptime({ args, machine: { now, bootedAt }, streams }: ShellSession): number {
  if (args[0] === '-s') return writeOut(streams, `${formatTime(bootedAt)}\n`);
  if (args.length > 0) return rejectArguments(streams, 'uptime', args);
  const [days, rest] = [Math.floor((now - bootedAt) / DAY_MS), (now - bootedAt) % DAY_MS];
  const hours =
    rest < HOUR_MS
      ? `${Math.floor(rest / MINUTE_MS)} min`
      : formatTime(rest).slice(11, 16).replace(/^0/, ' ');
  const up = days === 0 ? hours : `${formatCount(days, 'day')}, ${hours}`;
  return writeOut(
    streams,
    ` ${formatTime(now).slice(11)} up ${up},  0 user,  load average: 0.00, 0.00, 0.00\n`,
  );
}

function formatTime(at: number): string {
  return new Date(at).toISOString().slice(0, 19).replace('T', ' ');
}
