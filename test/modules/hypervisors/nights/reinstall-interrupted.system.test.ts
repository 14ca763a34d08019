/** A reinstallation is interrupted while its command goes on, and people then do what Nightshift tells them. */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import { ERASURES } from '../../../../src/modules/hypervisors/tables/erasures.ts';
import { uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import { settleOn } from '../../../../src/simulation/cloud/servers.ts';
import {
  KIM,
  NEXT_KERNEL,
  openReinstallSite,
  REINSTALL,
  RUN_OF_HV1,
  STOP,
} from '../support/reinstall-site.ts';

/** The command for hv1 has started, and waits before it acts. */
async function openDuringCommand(waitMs = HOUR_MS, withinMinutes = 120) {
  const site = await openReinstallSite({
    options: { rings: [], reinstall: { ...REINSTALL, withinMinutes } },
  });
  site.hv1.reinstallWaitMs = waitMs;
  while (!site.hv1.disabledReason?.includes('may be erased')) await site.skip(MINUTE_MS);
  await site.skip(MINUTE_MS);
  const file = join(site.stateDir, 'handback/hypervisor-hv1.txt');
  const drained = () => [...new Set(site.events('cordoned').map(({ hypervisor }) => hypervisor))];
  return Object.assign(site, { file, drained });
}

describe('a killed run', () => {
  it('stops the round, and its host returns only after its command and a second reboot', async () => {
    const site = await openDuringCommand();
    await site.engine.control.kill(RUN_OF_HV1, KIM);
    await site.pass(10 * MINUTE_MS);
    expect([site.drained(), await site.openBreakers()]).toEqual([['hv1'], [STOP]]);
    const why = await explainSubject(site.engine, 'hv1', site.asOperator());
    for (const text of [site.mailsToOperators(), why, await site.status()]) {
      expect(JSON.stringify(text)).toContain('nightshift orphan return hv1');
      expect(JSON.stringify(text)).not.toMatch(/--enable|planned reboot|never went down/);
    }
    expect(readFileSync(site.file, 'utf8')).not.toMatch(/^openstack/m);

    await site.accept('command:ended', 'reinstall:system');
    expect((await site.returnOrphan()).error).toContain('is still running');
    expect([site.disabled(), site.erased()]).toEqual([['hv1'], []]);

    await site.pass(HOUR_MS);
    expect(await site.returnOrphan()).toMatchObject({ state: 'succeeded' });
    await site.pass(10 * MINUTE_MS);
    expect([site.disabled(), site.erased(), site.events('reboot asked').length]).toEqual([[], ['hv1'], 1]);
    expect([await site.openBreakers(), await site.engine.control.rows(ERASURES)]).toEqual([[], new Map()]);
  });

  it('needs a warned person if the host of its command cannot be asked', async () => {
    const site = await openDuringCommand(MINUTE_MS);
    await site.engine.control.kill(RUN_OF_HV1, KIM);
    await site.pass(HOUR_MS);
    site.network.cutSsh(['seed']);
    await site.accept('*');
    expect((await site.returnOrphan()).error).toMatch(/may erase the host.*--difference '?command:ended/);
    expect(site.disabled()).toEqual(['hv1']);

    await site.accept('command:ended');
    await site.returnOrphan();
    expect([site.disabled(), site.events('reboot asked').length]).toEqual([[], 1]);
  });
});

describe.for([
  ['its row and its file', false],
  ['nothing but its reason in Nova', true],
] as const)('a lost Redis that leaves %s', ([, losesFile]) => {
  it('does not return a host that is still set to install at its next boot', async () => {
    const site = await openDuringCommand(2 * MINUTE_MS);
    site.hv1.reinstallFault = 'stays armed';
    if (losesFile) rmSync(site.file);
    await site.loseRedis();
    await site.pass(HOUR_MS);
    await site.engine.control.setMode('', KIM);
    expect(await site.openBreakers()).toEqual([STOP]);
    if (losesFile) await site.accept('command:ended');

    expect((await site.returnOrphan()).error).toContain('its reboot has installed it again');
    expect([site.disabled(), site.erased(), site.lostDisks()]).toEqual([['hv1'], ['hv1', 'hv1'], []]);
  });
});

it('offers a resume, and no enabling, if the command ends after its timeout', async () => {
  const site = await openDuringCommand(HOUR_MS, 40);
  await site.skip(2 * HOUR_MS);
  await site.pass(20 * MINUTE_MS);
  expect(JSON.stringify(await site.status())).toMatch(/^(?!.*--enable).*nightshift resume hv1/);
  await site.resume();
  expect([site.disabled(), site.erased(), site.events('reboot asked').length]).toEqual([[], ['hv1'], 1]);
});

it('keeps a host out whose run is cancelled after its timeout, whatever a person accepts', async () => {
  const site = await openDuringCommand(3 * HOUR_MS, 40);
  await site.skip(HOUR_MS);
  await site.engine.control.cancel(RUN_OF_HV1, KIM);
  await site.pass(20 * MINUTE_MS);
  await site.accept('reinstall:system', 'command:ended');
  expect((await site.returnOrphan()).error).toContain('is still running');
  expect([site.disabled(), await site.openBreakers()]).toEqual([['hv1'], [STOP]]);

  await site.pass(2 * HOUR_MS);
  expect(JSON.stringify(await site.status())).not.toContain('never went down');
  await site.returnOrphan();
  expect([site.disabled(), site.erased(), site.events('reboot asked').length]).toEqual([[], ['hv1'], 1]);
});

it('neither reboots nor enables a host after a person has decided that its running command is over', async () => {
  const site = await openDuringCommand(3 * HOUR_MS, 40);
  await site.skip(HOUR_MS);
  site.hv1.installations = 1;
  site.world.changed();
  await site.engine.control.decide(RUN_OF_HV1, { ...KIM, step: 'reinstall hv1', happened: 'yes' });
  await site.skip(30 * MINUTE_MS);
  await site.accept('reinstall:second-boot');
  await site.engine.control.resume(RUN_OF_HV1, KIM);
  await site.skip(30 * MINUTE_MS);
  expect([site.disabled(), site.events('reboot asked')]).toEqual([['hv1'], []]);
  expect((await site.record()).why).toContain('is still running');
});

it.for(['goes on', 'was killed'])('disables a host that somebody enables while its run %s', async (state) => {
  const site = await openDuringCommand();
  if (state === 'was killed') await site.engine.control.kill(RUN_OF_HV1, KIM);
  await site.engine.control.setMode('freeze', KIM);
  for (const lands of [false, true]) {
    uncordon(site.world, site.hv1);
    if (lands) settleOn(site.world, site.world.server('thesis-hv2')!, 'hv1');
    await site.pass(10 * MINUTE_MS);
    expect(site.hv1.disabledReason).toContain('may be erased');
  }
  expect(
    site.mailsToOperators().filter(({ subject }) => subject.includes('was enabled although')),
  ).toMatchObject([
    { text: expect.stringContaining('No server has landed') },
    { text: expect.stringContaining('openstack server migrate --live-migration thesis-hv2') },
  ]);
});

it('lets no other run take a host that somebody has enabled', async () => {
  const site = await openDuringCommand();
  await site.engine.control.kill(RUN_OF_HV1, KIM);
  await site.skip(2 * HOUR_MS);
  uncordon(site.world, site.hv1);
  site.hv1.kernels = [...site.hv1.kernels, NEXT_KERNEL];
  site.world.changed();
  const trigger = { kind: 'cli', by: 'kim' } as const;
  const options = { hypervisor: 'hv1', outsideWindow: true };
  const id = await site.engine.create({ job: 'reboot-hypervisor', options, trigger, acting: true });
  await site.skip(30 * MINUTE_MS);
  expect(site.events('reboot asked')).toEqual([]);
  expect((await site.engine.runs.get(id))?.report?.headline).toContain('may erase it');
});

it.for([
  ['a freeze', (site) => site.engine.control.setMode('freeze', KIM)],
  ['a cancellation', (site) => site.engine.control.cancel(RUN_OF_HV1, KIM)],
  ['a server', (site) => settleOn(site.world, site.world.server('thesis-hv2')!, 'hv1')],
] satisfies [string, (site: Awaited<ReturnType<typeof openReinstallSite>>) => unknown][])(
  'does not send a lost request again after %s',
  async ([, change]) => {
    const site = await openReinstallSite({ options: { hosts: ['hv1'] } });
    const reconnect = site.network.loseRequest('seed', (words) => words[0] === 'begin');
    while (!site.hv1.disabledReason?.includes('may be erased')) await site.skip(MINUTE_MS);
    await site.skip(5 * MINUTE_MS);
    await Promise.try(change, site);
    await site.skip(5 * MINUTE_MS);
    reconnect();
    await site.skip(HOUR_MS);
    expect([site.erased(), site.disabled()]).toEqual([[], ['hv1']]);
  },
);

it('sends a lost request again if nothing has changed', async () => {
  const site = await openReinstallSite({ options: { hosts: ['hv1'] } });
  const reconnect = site.network.loseRequest('seed', (words) => words[0] === 'begin');
  while (!site.hv1.disabledReason?.includes('may be erased')) await site.skip(MINUTE_MS);
  await site.skip(5 * MINUTE_MS);
  reconnect();
  await site.skip(HOUR_MS);
  expect([site.erased(), site.disabled()]).toEqual([['hv1'], []]);
});
