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
  /** The same for all domains, including stopped ones. */
  readonly all: Listing;
}

/** Exit code of a listing that did not find libvirt. */
export const NO_LIBVIRT = 127;
/** Exit code of a listing for which sudo has no rule. */
export const NO_SUDO_RULE = 77;

/** Prefix that runs a command as root. It asks `sudo -l` first, because sudo reports a refused command as an incident. */
export const AS_ROOT = `sh -c '[ "$(id -u)" = 0 ] && exec "$@"; sudo -n -l "$@" >/dev/null 2>&1 || exit ${NO_SUDO_RULE}; LC_ALL=C sudo -n "$@"' root`;

const KOLLA_UNIT = '/etc/systemd/system/kolla-nova_libvirt-container.service';
const SNAP_VIRSH = '/snap/bin/openstack-hypervisor.virsh';

type Listing = Pick<LibvirtPlace, 'list' | 'sudo'>;

/** The arguments of virsh. */
const ACTIVE = 'list --name';
const ALL = 'list --all --name';

function listedBy(program: string, args: string): Listing {
  return { list: `${AS_ROOT} ${program} ${args}`, sudo: [[program, args]] };
}

function listedInPod(args: string): Listing {
  return {
    list: `(
    container=$(${AS_ROOT} crictl ps -q --name '^libvirt$')
    [ $? = ${NO_SUDO_RULE} ] && exit ${NO_SUDO_RULE}
    [ -n "$container" ] || exit ${NO_LIBVIRT}
    ${AS_ROOT} crictl exec "$container" virsh ${args})`,
    // A wildcard in place of the regular expression would match blanks, and so allow any command.
    sudo: [
      ['crictl', 'ps -q --name ^libvirt$'],
      ['crictl', `^exec [0-9a-f]+ virsh ${args}$`],
    ],
  };
}

function listings(listing: (args: string) => Listing): Listing & Pick<LibvirtPlace, 'all'> {
  return { ...listing(ACTIVE), all: listing(ALL) };
}

/** The places are tried in this order. */
export const LIBVIRT_PLACES = {
  host: {
    where: 'on the host',
    isThere: 'command -v virsh >/dev/null 2>&1',
    list: `(${LIST_DOMAINS})`,
    sudo: [['virsh', ACTIVE]],
    all: listedBy('virsh', ALL),
  },
  podman: {
    where: 'in the Podman container nova_libvirt',
    isThere: `cat ${KOLLA_UNIT} 2>/dev/null | grep -q '^ExecStart=.*podman'`,
    enter: `${AS_ROOT} podman exec nova_libvirt`,
    ...listings((args) => listedBy('podman', `exec nova_libvirt virsh ${args}`)),
  },
  docker: {
    where: 'in the Docker container nova_libvirt',
    // Older releases of Kolla-Ansible have no units.
    isThere: `[ -e ${KOLLA_UNIT} ] || [ -e /etc/kolla/nova-libvirt ]`,
    enter: `${AS_ROOT} docker exec nova_libvirt`,
    ...listings((args) => listedBy('docker', `exec nova_libvirt virsh ${args}`)),
  },
  snap: {
    where: 'in the snap openstack-hypervisor',
    isThere: `[ -e ${SNAP_VIRSH} ]`,
    ...listings((args) => listedBy(SNAP_VIRSH, args)),
  },
  pod: {
    where: 'in a Kubernetes pod',
    isThere: `command -v crictl >/dev/null 2>&1 && cat /proc/[0-9]*/comm 2>/dev/null | grep -qE '^(libvirtd|virtqemud)$'`,
    enter: `${AS_ROOT} crictl exec "$(${AS_ROOT} crictl ps -q --name '^libvirt$')"`,
    ...listings(listedInPod),
  },
} as const satisfies Readonly<Record<string, LibvirtPlace>>;

export type LibvirtPlaceName = keyof typeof LIBVIRT_PLACES;

export function isLibvirtPlace(name: string): name is LibvirtPlaceName {
  return Object.hasOwn(LIBVIRT_PLACES, name);
}

/**
 * Shell script that prints `libvirt=PLACE` and sets `names` to the domains that the command of that place lists. Its exit
 * code is that of the listing.
 */
export function findAndList(commandOf: (place: LibvirtPlace) => string): string {
  const branches = Object.entries(LIBVIRT_PLACES).map(
    ([name, place]) => `${place.isThere}; then\n  echo libvirt=${name}; names=$( ${commandOf(place)} )\n`,
  );
  return `if ${branches.join('elif ')}else
  echo libvirt=none; (exit ${NO_LIBVIRT})
fi`;
}
