/** The daemon and then the run are killed during the command of a reinstallation, and somebody enables the machine. */
import { expect, it } from 'vitest';
import { cloud, disabled } from '../../../lab/support/cloud.ts';
import {
  campaignOn,
  endOf,
  killDaemon,
  lastRunOn,
  OPERATORS,
  type Site,
} from '../../../lab/support/daemon-site.ts';
import { waitUntil } from '../../../lab/support/diary.ts';
import { runAsRoot } from '../../support/hosts.ts';
import { HV1 } from '../machines.ts';
import { playReinstallation } from '../reinstall/story.ts';

/** What was seen while the command was still running. */
const seen = { stops: [] as string[], refusal: '', reason: '', bootId: '' };
let bootIdBeforeKill: string;

const readBootId = () => runAsRoot(HV1, 'cat /proc/sys/kernel/random/boot_id');

async function returnOrphan(site: Site) {
  const { run } = JSON.parse(await site.nightshift('orphan', 'return', HV1, '--json')) as { run: string };
  return await endOf(site, run);
}

playReinstallation({
  async duringCommand(site) {
    bootIdBeforeKill = await readBootId();
    // A campaign would otherwise start each minute, and report the failed machine.
    await site.nightshift('pause', 'reboot-hypervisors');
    await killDaemon(site);
    await site.nightshift('kill', lastRunOn(site, HV1));
    await campaignOn(site, HV1);
    const isStopped = async () => (await site.openBreakers()).length > 0;
    await waitUntil('the round is stopped', isStopped, { mayFail: true });
    seen.stops = await site.openBreakers();

    seen.refusal = (await returnOrphan(site)).error ?? '';

    await cloud.uncordon(HV1);
    const hasAlarm = () =>
      site.mailsTo(OPERATORS).some(({ subject }) => subject.includes('was enabled although'));
    await waitUntil('operators have the alarm', hasAlarm, { mayFail: true });
    seen.reason = (await cloud.service(HV1)).disabled ?? '';
    seen.bootId = await readBootId();
  },

  async afterCommand(site) {
    // The command notices within a second that its work is done.
    const tryReturn = async () => {
      const run = await returnOrphan(site);
      return !run.error?.includes('is still running') && run.id;
    };
    const run = await waitUntil('the machine was returned', tryReturn, { mayFail: true });
    const isClean = async () => site.handback().length === 0 && Object.keys(await disabled()).length === 0;
    if ((await site.show(run)).state === 'succeeded')
      await waitUntil('nothing is left behind', isClean, { mayFail: true });
    return run;
  },
});

it('the round stops, and the machine stays disabled and untouched while its command is running', () => {
  expect(seen).toEqual({
    stops: ['update system debian 12.1'],
    refusal: expect.stringContaining('is still running'),
    reason: expect.stringContaining('may be erased'),
    bootId: bootIdBeforeKill,
  });
});
