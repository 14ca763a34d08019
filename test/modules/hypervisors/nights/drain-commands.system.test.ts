/** The command of a drain outlasts its run or its time, and the hypervisor stays disabled meanwhile. */
import { describe, expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { undrain } from '../../../../src/modules/hypervisors/actions/maintenance.ts';
import { ERASURES } from '../../../../src/modules/hypervisors/tables/erasures.ts';
import { uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import { KIM, openReinstallSite } from '../support/reinstall-site.ts';

const PROVISION = { erases: {}, commands: [{ on: 'seed', run: ['reinstall', 'hv1'], withinMinutes: 120 }] };
const WHILE_EMPTY = { commands: [{ on: 'seed', run: ['sleep', '3600'], withinMinutes: 120 }] };

async function openDuringCommand(work: object) {
  const site = await openReinstallSite({ hosts: 2 });
  await site.reload({
    jobs: {
      'drain-hypervisor': { armed: true },
      'reboot-hypervisors': { options: { pollMs: 60_000, canary: false } },
    },
  });
  site.hv1.reinstallWaitMs = HOUR_MS;
  const options = {
    hypervisor: 'hv1',
    reason: 'new system',
    moveStopped: true,
    ...work,
  };
  const run = await site.engine.create({
    job: 'drain-hypervisor',
    options,
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });
  await site.skip(20 * MINUTE_MS);
  expect((await site.engine.runs.get(run))?.steps.at(-1)).toMatchObject({ key: 'command 1', state: 'begun' });
  return Object.assign(site, { run });
}

describe.for([
  ['erases the host', PROVISION, 1],
  ['only needs the host empty', WHILE_EMPTY, 0],
] as const)('a command that %s', ([, work, reboots]) => {
  it(`is followed by ${reboots} reboots, and leaves no record`, async () => {
    const site = await openDuringCommand(work);
    await site.pass(1.5 * HOUR_MS);
    expect([await site.engine.runs.state(site.run), site.disabled()]).toEqual(['succeeded', []]);
    expect([site.events('reboot asked').length, await site.engine.control.rows(ERASURES)]).toEqual([
      reboots,
      new Map(),
    ]);
  });

  it('keeps the host of a killed run disabled until it has ended', async () => {
    const site = await openDuringCommand(work);
    await site.engine.control.kill(site.run, KIM);
    expect((await site.returnOrphan()).error).toContain('is still running');
    expect(site.disabled()).toEqual(['hv1']);

    await site.skip(HOUR_MS);
    expect(await site.returnOrphan()).toMatchObject({ state: 'succeeded' });
    expect([site.disabled(), site.events('reboot asked').length]).toEqual([[], reboots]);
  });

  it('keeps the host disabled if a person gives it up after its time, and ends the maintenance', async () => {
    const site = await openDuringCommand({ ...work, commands: [{ ...work.commands[0], withinMinutes: 25 }] });
    const end = async () => {
      await undrain('hv1', KIM, { ...site.asOperator(), control: site.engine.control, zone: 'UTC' });
      await site.pass(15 * MINUTE_MS);
    };
    await site.skip(15 * MINUTE_MS);
    await site.engine.control.decide(site.run, { ...KIM, step: 'command 1', happened: 'failed' });
    await site.skip(MINUTE_MS);
    await end();
    expect(site.disabled()).toEqual(['hv1']);
    expect(JSON.stringify(await site.status())).toContain('is still running');

    await site.skip(HOUR_MS);
    await end();
    await site.pass(15 * MINUTE_MS);
    expect([site.disabled(), site.events('reboot asked').length]).toEqual([[], reboots]);
  });
});

it('disables a host again that somebody enables while it is being provisioned', async () => {
  const site = await openDuringCommand(PROVISION);
  uncordon(site.world, site.hv1);
  await site.pass(10 * MINUTE_MS);
  expect(site.hv1.disabledReason).toContain('may be erased');
  expect(site.mailsToOperators().at(-1)?.subject).toContain('was enabled although it may be erased');
});

it('does not return a provisioned host that is still set to install at its next boot', async () => {
  const site = await openDuringCommand(PROVISION);
  site.hv1.reinstallFault = 'stays armed';
  await site.pass(2 * HOUR_MS);
  expect([site.disabled(), site.erased(), site.lostDisks()]).toEqual([['hv1'], ['hv1', 'hv1'], []]);
});
