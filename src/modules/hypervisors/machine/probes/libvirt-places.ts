/** Where the deployment tools keep libvirt, and how its domains are listed in each place. */

import { LIST_DOMAINS } from '../../options/reboot-options.ts';
import type { SudoCommand } from './sudo-rules.ts';

interface LibvirtPlace {
  /** Completes the sentence "libvirt runs …". */
  readonly where: string;
  /** Shell condition that recognises the place. It needs no privileges. */
  readonly isThere: string;
  /** Shell command that prints the names of the active domains. */
  readonly list: string;
  /** Prefix that runs a command in libvirt's container, if sudo allows that command. */
  readonly enter?: string;
  /** The programs that `list` runs as root, each with its arguments as sudoers expects them. */
  readonly sudo: readonly SudoCommand[];
}

/** Exit code of a listing that did not find libvirt. */
export const NO_LIBVIRT = 127;
/** Exit code of a listing for which sudo has no rule. */
export const NO_SUDO_RULE = 77;

/** Prefix that runs a command as root. It asks `sudo -l` first, because sudo reports a refused command as an incident. */
export const AS_ROOT = `sh -c '[ "$(id -u)" = 0 ] && exec "$@"; sudo -n -l "$@" >/dev/null 2>&1 || exit ${NO_SUDO_RULE}; LC_ALL=C sudo -n "$@"' root`;

const KOLLA_UNIT = '/etc/systemd/system/kolla-nova_libvirt-container.service';
const SNAP_VIRSH = '/snap/bin/openstack-hypervisor.virsh';

function listedBy(program: string, args: string): Pick<LibvirtPlace, 'list' | 'sudo'> {
  return { list: `${AS_ROOT} ${program} ${args}`, sudo: [[program, args]] };
}

/** The places are tried in this order. */
export const LIBVIRT_PLACES = {
  host: {
    where: 'on the host',
    isThere: 'command -v virsh >/dev/null 2>&1',
    list: `(${LIST_DOMAINS})`,
    sudo: [['virsh', 'list --name']],
  },
  podman: {
    where: 'in the Podman container nova_libvirt',
    isThere: `cat ${KOLLA_UNIT} 2>/dev/null | grep -q '^ExecStart=.*podman'`,
    enter: `${AS_ROOT} podman exec nova_libvirt`,
    ...listedBy('podman', 'exec nova_libvirt virsh list --name'),
  },
  docker: {
    where: 'in the Docker container nova_libvirt',
    // Older releases of Kolla-Ansible have no units.
    isThere: `[ -e ${KOLLA_UNIT} ] || [ -e /etc/kolla/nova-libvirt ]`,
    enter: `${AS_ROOT} docker exec nova_libvirt`,
    ...listedBy('docker', 'exec nova_libvirt virsh list --name'),
  },
  snap: {
    where: 'in the snap openstack-hypervisor',
    isThere: `[ -e ${SNAP_VIRSH} ]`,
    ...listedBy(SNAP_VIRSH, 'list --name'),
  },
  pod: {
    where: 'in a Kubernetes pod',
    isThere: `command -v crictl >/dev/null 2>&1 && cat /proc/[0-9]*/comm 2>/dev/null | grep -qE '^(libvirtd|virtqemud)$'`,
    list: `(
    container=$(${AS_ROOT} crictl ps -q --name '^libvirt$')
    [ $? = ${NO_SUDO_RULE} ] && exit ${NO_SUDO_RULE}
    [ -n "$container" ] || exit ${NO_LIBVIRT}
    ${AS_ROOT} crictl exec "$container" virsh list --name)`,
    enter: `${AS_ROOT} crictl exec "$(${AS_ROOT} crictl ps -q --name '^libvirt$')"`,
    // A wildcard in place of the regular expression would match blanks, and so allow any command.
    sudo: [
      ['crictl', 'ps -q --name ^libvirt$'],
      ['crictl', '^exec [0-9a-f]+ virsh list --name$'],
    ],
  },
} as const satisfies Readonly<Record<string, LibvirtPlace>>;

export type LibvirtPlaceName = keyof typeof LIBVIRT_PLACES;

export function isLibvirtPlace(name: string): name is LibvirtPlaceName {
  return Object.hasOwn(LIBVIRT_PLACES, name);
}

/** One branch of a shell `if` for each place, without the leading `if` or `elif`. */
const BRANCHES = Object.entries(LIBVIRT_PLACES).map(
  ([name, { isThere, list }]) => `${isThere}; then\n  echo libvirt=${name}; names=$( ${list} )\n`,
);

/** Shell script that prints `libvirt=PLACE` and sets `names` to the domains. Its exit code is that of the listing. */
export const FIND_AND_LIST = `if ${BRANCHES.join('elif ')}else
  echo libvirt=none; (exit ${NO_LIBVIRT})
fi`;
