/**
 * Keys whose description goes on, after its first sentence, only with what a guide explains. The reference links to that
 * guide instead. Editors and forms have no guide beside them, so the schemas keep the whole text.
 */
export const EXPLAINED_IN_GUIDES: readonly (readonly [start: string, guide: string])[] = [
  ['Install updates with apt or dnf on each hypervisor', 'jobs/reboot-hypervisors.md#install-updates'],
  ['The health checks that must pass before work', 'guides/health-checks.md#checks-before-each-hypervisor'],
  ['The circuit breaker, which stops all campaigns', 'reference/stops.md#failed-hosts'],
  [
    'Shell command that runs on the host and prints the kernel',
    'guides/health-checks.md#which-kernel-boots-next',
  ],
  ['Shell command that runs on the host and prints the active', 'guides/credentials.md#deployment-tools'],
  ['The snapshot of the package repositories that', 'guides/snapshots.md'],
  ['Check that servers respond before, during and after', 'reference/watching.md#signs-of-life'],
  ['How many hypervisors should be empty at the end', 'jobs/defragment-hypervisors.md'],
  ['A built-in set of rules for patch deadlines', 'guides/owner-deadlines.md'],
  ['Your own rules that give findings a deadline', 'guides/owner-deadlines.md#write-your-own-rules'],
  ['Temporary exemptions from the patch policy', 'jobs/patch-compliance.md#exempt-a-server'],
  ['The systemd units that must be active', 'guides/controllers.md'],
  ['Commands that make new packages available to the machines', 'guides/snapshots.md#restart-guards'],
  ['The phase of the update to run', 'jobs/update-edpm.md'],
  ['After the update, run roll-services', 'jobs/update-edpm.md#reboot-the-nodes'],
  ['Roles that Nightshift neither checks nor prepares', 'guides/host-roles.md#handle-a-role-yourself'],
  ['Machines that have the Ceph admin key', 'guides/host-roles.md#ceph'],
  ['The jobs that the user or token may read and start', 'guides/permissions.md'],
  ['Prevent requests from going beyond the options', 'guides/permissions.md#let-a-user-run-only-one-job'],
  ['A patch feed that is read from a Pakiti 3 server', 'guides/patch-feeds.md'],
  ['Limits for simultaneous drains and migrations', 'guides/parallel.md'],
  ['Set to false if the scanner is not meant to log in', 'guides/patch-feeds.md#scanner-exports'],
  ['The job that the webhook starts', 'guides/webhooks.md'],
  ['The tokens that give access', 'guides/sign-in.md'],
  ['Patch feeds by name', 'guides/patch-feeds.md'],
  ['A folder with your own Liquid templates', 'guides/mail-templates.md'],
  ['URLs at which other programs can start a job', 'guides/webhooks.md'],
  ['A regular signal to your monitoring', 'guides/monitoring.md#heartbeat'],
  ['Settings for hypervisors that also run Ceph', 'guides/host-roles.md'],
  ['How many minutes the roles may take to recover', 'guides/host-roles.md'],
  ['The ceph command and its leading arguments', 'guides/host-roles.md#ceph'],
  ['Maximum age of the scanner export', 'guides/patch-feeds.md'],
  ['Treat the findings as urgent', 'jobs/patch-compliance.md#when-owners-get-mail'],
  ['Limits for detecting a faulty patch feed', 'guides/patch-feeds.md#lists-that-are-not-trusted'],
  ['Path of the channel file', 'jobs/watch-announcements.md#follow-the-list'],
  ['How many servers are migrated off one', 'guides/parallel.md'],
  ['The OSISM manager host', 'guides/credentials.md#ssh-to-other-machines'],
  ['Set to false to match findings for which', 'guides/patch-feeds.md#scanner-exports'],
];

export function guideFor(description: string): string | undefined {
  return EXPLAINED_IN_GUIDES.find(([start]) => description.startsWith(start))?.[1];
}
