/** The next steps for a host whose repositories are in the way of its update. Obstacles and required fixes share them. */

export const READ_LISTS =
  "Check the host's repositories, and refresh its package lists. On a hardened host, dnf needs its sudo rule even to read them.";

export const UPGRADE_RELEASE =
  'Upgrade the host to that release, or set the option install of reboot-hypervisors to all.';
