/** Current boot of a host: its boot id, running kernel and boot time. */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { CommandResult } from '../../../../core/hosts/host.ts';

export interface HostBoot {
  /** The kernel's boot id, different after every boot. */
  readonly bootId: string;
  /** The running kernel. */
  readonly running: string;
  /** Boot time by the host's clock, ISO 8601 in UTC; absent if unknown. */
  readonly bootedAt?: string;
}

/** Shell script that reads the current boot. It changes nothing. */
export const BOOT_PROBE = `
echo "running=$(uname -r)"
echo "boot=$(cat /proc/sys/kernel/random/boot_id)"
echo "booted=$(cat /proc/stat 2>/dev/null | sed -n 's/^btime //p')"`;

/** Parses the probe's output, which may contain other lines; undefined if it is invalid. */
export function parseBoot({ exit, stdout }: CommandResult): HostBoot | undefined {
  const fields = parseLines(stdout);
  const bootId = fields.get('boot');
  const running = fields.get('running');
  if (exit !== 0 || !bootId || !running) return undefined;
  const seconds = /^\d{1,11}$/.exec(fields.get('booted') ?? '')?.[0];
  const bootedAt = seconds === undefined ? undefined : new Date(Number(seconds) * 1000).toISOString();
  return { bootId, running, bootedAt };
}

/** A boot goes into journals and rows as it is, so rules get its time from here. */
export function parseBootTime({ bootedAt }: Pick<HostBoot, 'bootedAt'>): EpochMs | undefined {
  return bootedAt === undefined ? undefined : Date.parse(bootedAt);
}

/** Parses `key=value` lines. The last value of a repeated key counts. */
export function parseLines(text: string): ReadonlyMap<string, string> {
  const pairs = text
    .split('\n')
    .map((line) => /^([a-z_]+)=(.*)$/.exec(line))
    .filter((match) => match !== null);
  return new Map(pairs.map(([, key = '', value = '']) => [key, value.trim()]));
}

/** The rest of each line that starts with `prefix`. Probes mark the output of other programs in this way. */
export function linesAfter(prefix: string, text: string): string[] {
  return text
    .split('\n')
    .filter((line) => line.startsWith(prefix))
    .map((line) => line.slice(prefix.length));
}
