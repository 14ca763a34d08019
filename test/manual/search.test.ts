/** What operators type into the search of the manual leads to the section that answers it. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { readManual } from '../../src/core/console/manual/read-manual.ts';

const search = await (await readManual(join(import.meta.dirname, '../..'))).openSearch();

it.each([
  ['trigger job http', 'How do I trigger a job over HTTP?'],
  ['new hypervisor', 'Add a new hypervisor'],
  ['VM', expect.stringContaining('(VM')],
  ['pool', 'Pools'],
  ['rollback kernel', 'Roll back a bad kernel'],
  ['canary', expect.stringMatching(/canary/i)],
  ['high availability', 'High availability (HA)'],
  ['bastion', 'Bastion or jump host'],
  ['LDAP', 'Single sign-on (SSO) and LDAP'],
  ['uninstall', 'Uninstall Nightshift'],
  ['decommission a compute node', 'Retire hypervisors'],
  ['upgrade the operating system of hypervisors', 'Reinstall hypervisors'],
  ['reboot one host', 'Reboot one hypervisor'],
  ['enable job', 'Dry runs and arming'],
])('the first hit for "%s" is the section that answers it', (text, title) => {
  expect(search(text, 1).hits[0]?.section.title).toEqual(title);
});

it.each([
  ['how do I stop everything right now', 'Stop or pause work'],
  ['hypervisor did not come back after reboot', 'A hypervisor does not come back after its reboot'],
  ['exclude a host from patching', 'How do I exclude one hypervisor from patching?'],
  ['change the maintenance window', 'Windows and schedules'],
  ['why is my hypervisor blocked', 'Servers that block a hypervisor'],
  ['live migration keeps failing', 'Live migrations that fail'],
  ['how do I undo a kernel update', 'Roll back a bad kernel'],
  ['patch a critical CVE tonight', 'Patch a critical CVE urgently'],
  ['patch more hosts in parallel', 'Patch several hypervisors in parallel'],
  ['send alerts to Slack', 'Chat and other notifications'],
  ['emails are not arriving', 'No morning mail has arrived'],
  ['take a host out of service to replace a disk', 'Drain one hypervisor for a repair'],
  ['what happens to GPU instances', 'Servers that cannot or must not move'],
  ['backup and restore', 'Restore'],
  ['upgrade Nightshift to a new version', 'Upgrade Nightshift'],
  ['add a user to the console', 'Sign in, and give a colleague access'],
  ['no reboots over Christmas', 'How do I skip a week of reboots, as over Christmas?'],
  ['compliance report for the auditor', 'The auditor wants last quarter. What do I send?'],
  ['reboot one host by hand', 'Reboot a host by hand'],
  ['which firewall ports do I have to open', 'Network ports, proxies and certificates'],
  ['compute node is down', 'A hypervisor dies'],
  ['re-enable a host after its repair', 'Return a hypervisor to service'],
  ['which sudo permissions are needed', 'SSH to hypervisors'],
  ['where are the logs', 'Find a run and its log'],
  ['who rebooted this VM', 'Was my server (VM) moved or rebooted, or will it be?'],
])('the first three hits for "%s" include "%s"', (question, title) => {
  expect(search(question, 3).hits.map(({ section }) => section.title)).toContain(title);
});
