/** Guests that run on a hypervisor according to the host itself, not to Nova: libvirt's domains and QEMU's processes. */
import type { CommandResult } from '../../../../core/hosts/host.ts';
import { LIST_DOMAINS } from '../../options/reboot-options.ts';
import { parseLines } from './host-boot.ts';
import {
  findAndList,
  isLibvirtPlace,
  LIBVIRT_PLACES,
  type LibvirtPlaceName,
  NO_LIBVIRT,
  NO_SUDO_RULE,
} from './libvirt-places.ts';

type LibvirtAccess = {
  /** Where libvirt was found. Absent if it was not found, or if the site lists the domains with its own command. */
  readonly place?: LibvirtPlaceName;
  /** Set if sudo did not allow the command that lists the domains. */
  readonly needsSudoRule?: true;
};

type ListedGuests = {
  readonly known: true;
  /** Names of active libvirt domains, paused ones included. */
  readonly domains: readonly string[];
  /** Number of QEMU processes, whoever started them. */
  readonly processes: number;
  /** The QEMU processes that belong to none of `domains`, such as `build-vm (PID 4711)`. */
  readonly unlisted?: readonly string[];
  /** Why libvirt was not asked. Only the processes count then. */
  readonly notAsked?: string;
};

export type HostGuests = LibvirtAccess & (ListedGuests | { readonly known: false; readonly why: string });

/**
 * Prints the ids of all QEMU processes. The name of a process is not enough: libvirt's `set_process_name` changes it
 * to `qemu:GUEST`, and QEMU's `-name process=` to anything. So the program on its command line counts as well.
 * `kvm` counts only there, because some kernels have a thread of that name for each guest, without a command line.
 */
export const QEMU_PIDS = `{ grep -sH . /proc/[0-9]*/comm; grep -sHaz -m1 . /proc/[0-9]*/cmdline | tr '\\0' '\\n'; } |
  grep -aE '^/proc/[0-9]+/((comm:|cmdline:([^ ]*/)?)(qemu-system[^/]*|qemu-kvm[^/]*|qemu:.*)|cmdline:([^ ]*/)?kvm)$' |
  sed 's/^.proc.\\([0-9]*\\).*$/\\1/' | sort -u`;

/** Prints the number of QEMU processes among those that the user can see. */
export const COUNT_GUESTS = `${QEMU_PIDS} | grep -c .`;

/**
 * Shell script that lists the guests. Its first argument is the site's command for listing domains, or empty. Changes
 * nothing. It checks for process 1 because with `hidepid` users see only their own processes.
 */
export function listGuestsBy(search: string): string {
  return `
if [ -n "$1" ]; then names=$(sh -c "$1"); else
${search}
fi
echo "domains_exit=$?"
printf '%s\\n' "$names" | sed -n 's/^\\(.*[^ ].*\\)$/domain:\\1/p'
if [ -r /proc/1/comm ]; then
  pids=$(${QEMU_PIDS})
  echo "processes=$(printf '%s\\n' "$pids" | grep -c .)"
  for pid in $pids; do
    echo "process:$pid $(grep -sHaz -m1 '^guest=' /proc/$pid/cmdline | tr -d '\\0')"
  done
fi`;
}

export const GUESTS_PROBE = listGuestsBy(findAndList(({ list }) => list));

/** What sudo says when a rule exists but lacks NOPASSWD, or when there is none. The second text is that of sudo-rs. */
const SUDO_WANTS_PASSWORD = /^sudo.*: (a password|interactive authentication) is required/m;

/** The command line of the probe. Unless the site has its own `listDomains`, the probe looks for libvirt. */
export function guestsProbe(listDomains: string = LIST_DOMAINS): readonly string[] {
  return ['sh', '-c', GUESTS_PROBE, 'guests', listDomains === LIST_DOMAINS ? '' : listDomains];
}

/** Parses the probe's output. If libvirt is out of reach, processes alone decide. If it fails, the guests are unknown. */
export function parseHostGuests({ exit, stdout, stderr }: CommandResult): HostGuests {
  const fields = parseLines(stdout);
  const detail = stderr.trim().split('\n').at(-1) || 'no output';
  const listExit = fields.get('domains_exit');
  if (exit !== 0 || listExit === undefined)
    return { known: false, why: `the guests on the host cannot be listed: ${detail}` };

  const { access, notAsked } = readAccess(fields.get('libvirt'), Number(listExit), stderr);
  if (listExit !== '0' && notAsked === undefined)
    return {
      ...access,
      known: false,
      why: `libvirt failed to list its domains (exit ${listExit}): ${detail}`,
    };
  const processes = fields.get('processes') ?? '';
  if (!/^\d+$/.test(processes))
    return { ...access, known: false, why: 'the processes on the host cannot be listed' };

  const domains = [...stdout.matchAll(/^domain:(.*)$/gm)].map(([, name = '']) => name.trim());
  const unlisted = unlistedProcesses(stdout, domains);
  return {
    ...access,
    known: true,
    domains,
    processes: Number(processes),
    unlisted: unlisted.length > 0 ? unlisted : undefined,
    notAsked,
  };
}

/** `place` is where the probe has found libvirt. It is undefined if the probe ran the site's own command, which must succeed. */
function readAccess(
  place: string | undefined,
  exit: number,
  stderr: string,
): { readonly access: LibvirtAccess; readonly notAsked?: string } {
  if (place === undefined) return { access: {} };
  const isRefusedBySudo = exit === NO_SUDO_RULE || (exit !== 0 && SUDO_WANTS_PASSWORD.test(stderr));
  if (!isLibvirtPlace(place) || (exit === NO_LIBVIRT && !isRefusedBySudo))
    return { access: {}, notAsked: 'libvirt was not found' };
  if (!isRefusedBySudo) return { access: { place } };
  const access = { place, needsSudoRule: true } as const;
  // The rule for the host's own virsh is required. The rules for the other places are optional.
  if (place === 'host') return { access };
  return { access, notAsked: `sudo does not allow querying libvirt ${LIBVIRT_PLACES[place].where}` };
}

/** libvirt starts QEMU with `-name guest=DOMAIN,…`, and doubles the commas in the name. */
function unlistedProcesses(stdout: string, domains: readonly string[]): string[] {
  const processes = stdout.matchAll(/^process:(\d+)(?: \S*?:guest=((?:[^,\n]|,,)+))?/gm);
  return [...processes].flatMap(([, pid, escaped]) => {
    const guest = escaped?.replaceAll(',,', ',');
    if (guest === undefined) return [`PID ${pid}`];
    return domains.includes(guest) ? [] : [`${guest} (PID ${pid})`];
  });
}
