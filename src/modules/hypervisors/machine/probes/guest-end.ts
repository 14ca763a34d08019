/**
 * Why a guest has stopped, according to libvirt's log of its domain. Nova cannot tell a crash from `poweroff`, and neither
 * can `virsh domstate`: it says "shutdown" after a SIGTERM too, and forgets the reason when libvirt restarts or the server
 * is deleted. The log keeps it, together with the sender of each signal.
 */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { CommandResult } from '../../../../core/hosts/host.ts';
import { parseLines } from './host-boot.ts';
import { AS_ROOT, LIBVIRT_PLACES, NO_LIBVIRT, NO_SUDO_RULE } from './libvirt-places.ts';
import type { SudoCommand } from './sudo-rules.ts';

export type GuestEnd =
  | { readonly kind: 'shut-itself-down' }
  /** QEMU has crashed, or a signal from outside libvirt has ended it. */
  | { readonly kind: 'qemu-lost' }
  /** `missingRule` is set if sudo has kept the log from being read. */
  | { readonly kind: 'unknown'; readonly missingRule?: SudoCommand };

/** Only root can read the logs. These arguments are the same for every guest, so that the sudo rule needs no wildcard. */
const SEARCH = '-r -e -uuid -e terminating -e shutting /var/log/libvirt/qemu';

/** We do not know where the snap keeps its logs. */
const LOG_PLACES = {
  host: { prefix: AS_ROOT, rule: ['grep', SEARCH] },
  podman: { prefix: LIBVIRT_PLACES.podman.enter, rule: ['podman', `exec nova_libvirt grep ${SEARCH}`] },
  docker: { prefix: LIBVIRT_PLACES.docker.enter, rule: ['docker', `exec nova_libvirt grep ${SEARCH}`] },
  pod: { prefix: LIBVIRT_PLACES.pod.enter, rule: ['crictl', `^exec [0-9a-f]+ grep ${SEARCH}$`] },
} as const satisfies Record<string, { prefix: string; rule: SudoCommand }>;

const BRANCHES = Object.entries(LOG_PLACES).map(([name, { prefix }]) => {
  const { isThere } = LIBVIRT_PLACES[name as keyof typeof LOG_PLACES];
  return `${isThere}; then\n  echo libvirt=${name}; log=$(${prefix} grep ${SEARCH})\n`;
});

/** Takes the id of a server, which is the UUID of its domain. Also prints the process ids of libvirt. Changes nothing. */
const GUEST_END_PROBE = `if ${BRANCHES.join('elif ')}else
  (exit ${NO_LIBVIRT})
fi
echo "log_exit=$?"
file=$(printf '%s\\n' "$log" | grep -F "uuid $1 " | sed 's/\\.log.*/.log/' | tail -n 1)
[ -z "$file" ] || printf '%s\\n' "$log" | grep -F "$file"
grep -sH . /proc/[0-9]*/comm | grep -E ':(libvirtd|virtqemud)$'
exit 0`;

export function guestEndProbe(serverId: string): readonly string[] {
  return ['sh', '-c', GUEST_END_PROBE, 'guest-end', serverId];
}

/** The sudo rule that the probe has lacked, if any. */
export function findMissingRule({ stdout, stderr }: CommandResult): SudoCommand | undefined {
  const fields = parseLines(stdout);
  const isRefused = fields.get('log_exit') === String(NO_SUDO_RULE) || /^sudo.*required/m.test(stderr);
  const place = Object.entries(LOG_PLACES).find(([name]) => name === fields.get('libvirt'));
  return isRefused ? place?.[1].rule : undefined;
}

/** QEMU writes `2027-01-01T01:03:21.128519Z`, and libvirt `2027-01-01 01:03:21.330+0000`. Both are in UTC. */
const LOG_LINE = /^[^:\n]+:(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d\.\d{3})(.*)$/gm;
const SIGNAL = /terminating on signal \d+(?: from pid (\d+) \((.*)\))?/;
const LIBVIRT_PROGRAM = /(?:^|\/)(?:libvirtd|virtqemud)$/;

/** Judges all ends of the guest from `since` on. One loss outweighs any number of shutdowns. */
export function parseGuestEnd(answer: CommandResult, since: EpochMs): GuestEnd {
  const missingRule = findMissingRule(answer);
  if (missingRule !== undefined) return { kind: 'unknown', missingRule };
  const lines = [...answer.stdout.matchAll(LOG_LINE)]
    .filter(([, day, time]) => Date.parse(`${day}T${time}Z`) >= since)
    .map(([, , , text = '']) => text);
  const reasons = lines.map((line) => /shutting down, reason=(\w+)/.exec(line)?.[1]);
  const senders = lines.flatMap((line) => findSender(line, answer.stdout) ?? []);
  if (reasons.includes('crashed') || senders.includes('other')) return { kind: 'qemu-lost' };
  // When a guest has powered off, libvirt ends its QEMU with a signal of its own.
  const hasShutDown = reasons.includes('shutdown') && !senders.includes('unknown');
  return { kind: hasShutDown ? 'shut-itself-down' : 'unknown' };
}

function findSender(line: string, stdout: string): 'libvirt' | 'other' | 'unknown' | undefined {
  const signal = SIGNAL.exec(line);
  if (signal === null) return undefined;
  const [, pid, program = ''] = signal;
  if (LIBVIRT_PROGRAM.test(program) || stdout.includes(`/proc/${pid}/comm:`)) return 'libvirt';
  // A confined QEMU may not read the name of the sender.
  return program === '<unknown process>' ? 'unknown' : 'other';
}
