/**
 * A reinstallation is interrupted before each of its steps, and during its command. People then do what Nightshift tells
 * them, a server lands on the host whenever it is enabled, and no disk is ever erased.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import { cutPower, powerOn } from '../../../../src/simulation/cloud/power.ts';
import { settleOn } from '../../../../src/simulation/cloud/servers.ts';
import {
  KIM,
  NEXT_KERNEL,
  openReinstallSite,
  REINSTALL,
  type ReinstallSite,
  RUN_OF_HV1,
} from '../support/reinstall-site.ts';

const COMMAND = 'reinstall hv1';
const DURING = 'the end of the command';
const STEPS = [
  'end the watch of hv1',
  COMMAND,
  'new system of hv1',
  'choose the updates of hv1',
  'plan the update of hv1',
  'install updates on hv1',
  'check the update of hv1',
  'kernel of hv1 after its update',
  'reboot hv1',
  'prove hv1',
  'uncordon hv1',
  'need of hv1 afterwards',
  'remember hv1',
];

type Backup = Awaited<ReturnType<ReinstallSite['backUpRedis']>>;
interface Interruption {
  readonly act: 'kill' | 'cancel';
  /** A daemon that dies does nothing further, like a run that is killed. */
  readonly afterwards?: (site: ReinstallSite, backup: Backup) => unknown;
}

const loseFiles = ({ stateDir }: ReinstallSite) =>
  rmSync(join(stateDir, 'handback'), { recursive: true, force: true });

const INTERRUPTIONS: Record<string, Interruption> = {
  'a kill': { act: 'kill' },
  'a cancellation': { act: 'cancel' },
  'a lost Redis': { act: 'kill', afterwards: (site) => site.loseRedis() },
  'an older backup': { act: 'kill', afterwards: (site, backup) => site.loseRedis(backup) },
  'a kill, and a second daemon without the files of the first': {
    act: 'kill',
    async afterwards(site) {
      loseFiles(site);
      await site.reload({});
    },
  },
};

async function open(withinMinutes = 120) {
  const site = await openReinstallSite({
    hosts: 2,
    options: { hosts: ['hv1'], reinstall: { ...REINSTALL, withinMinutes } },
  });
  site.hv1.reinstallWaitMs = HOUR_MS;
  site.onEvent('erased', () => (site.hv1.packages = { mirror: { kernel: NEXT_KERNEL } }));
  return site;
}

/** Takes the most careless way that is offered, and resolves with what has gone wrong. */
async function followAdvice(site: ReinstallSite): Promise<string> {
  const advice = JSON.stringify([site.mailsToOperators(), await site.status()]);
  if (advice.includes('--enable')) {
    uncordon(site.world, site.hv1);
    return 'enabled by hand';
  }
  if (advice.includes('orphan return hv1')) return (await site.returnOrphan()).error ?? '';
  if (!advice.includes('nightshift resume hv1')) {
    await site.skip(HOUR_MS / 2);
    return 'no advice';
  }
  await site.resume();
  return (await site.record()).why;
}

/** They confirm only what is true, and disarm the installer only once they have been warned of it. */
async function doAsTold(
  site: ReinstallSite,
  { isCommandOver }: { isCommandOver: () => boolean },
): Promise<void> {
  const { world, hv1 } = site;
  const { runs, control } = site.engine;
  // The end of a campaign also ends the run of its host.
  for (const { id, outdated, state } of await runs.open())
    if ((outdated || state === 'needs-decision') && (await runs.state(id)) === state)
      await control.cancel(id, KIM);
  await control.setMode('', KIM);
  const accepted: string[] = [];
  const told: string[] = [];
  for (let round = 0; round < 8 && hv1.disabled; round += 1) {
    await site.pass(10 * MINUTE_MS);
    if (!hv1.disabled) break;
    const error = await followAdvice(site);
    told.push(error);
    if (error.includes('set to install at its next boot')) hv1.installsAtBoot = false;
    if (error.includes('command:ended') && isCommandOver()) accepted.push('command:ended');
    if (error.includes('reinstall:system')) accepted.push('reinstall:system');
    if (error.includes('installed it again') && told.length > 1) accepted.push('reinstall:machine-id');
    await site.accept(...accepted);
  }
  expect(site.disabled(), told.join('\n')).toEqual([]);
  settleOn(world, world.server('thesis-hv2')!, 'hv1');
  await site.skip(2 * HOUR_MS);
  cutPower(world, hv1);
  powerOn(world, hv1);
  await site.skip(10 * MINUTE_MS);
  expect(site.lostDisks()).toEqual([]);
}

it('has these steps from the record of the erasure on', async () => {
  const site = await open();
  await site.skip(4 * HOUR_MS);
  const keys = (await site.engine.runs.journal(RUN_OF_HV1)).map(({ key }) => key);
  expect(keys.slice(keys.indexOf(STEPS[0]!), keys.indexOf(STEPS.at(-1)!) + 1)).toEqual(STEPS);
});

describe.for(Object.entries(INTERRUPTIONS))('%s', ([, { act, afterwards }]) => {
  it.for([...STEPS, DURING])('erases no disk before %s', async (point) => {
    const site = await open();
    // Such a host never gets beyond its checks.
    if (STEPS.indexOf(point) <= STEPS.indexOf('prove hv1')) site.hv1.reinstallFault = 'stays armed';
    const seen = { backup: [] as Backup, isInterrupted: false };
    async function interrupt(): Promise<void> {
      await site.engine.control[act](RUN_OF_HV1, KIM);
      seen.isInterrupted = true;
    }
    site.beforeStep(/^state of hv1$/, async () => {
      seen.backup = await site.backUpRedis();
      if (point !== DURING) site.beforeStep(new RegExp(`^${point}$`), interrupt);
    });
    const isDue = () =>
      seen.isInterrupted || (point === DURING && site.hv1.disabledReason?.includes('may be erased'));
    for (let turn = 0; turn < 60 && !isDue(); turn += 1) await site.skip(5 * MINUTE_MS);
    if (point === DURING) await interrupt();
    expect(seen.isInterrupted).toBe(true);
    await afterwards?.(site, seen.backup);

    const startedAt = site.world.now;
    await doAsTold(site, {
      isCommandOver: () => point !== DURING || site.world.now > startedAt + 2 * HOUR_MS,
    });
  });
});

it('erases no disk after a command that has outlasted its time', async () => {
  const site = await open(20);
  site.hv1.reinstallFault = 'stays armed';
  await site.skip(HOUR_MS + 10 * MINUTE_MS);
  expect(await site.engine.runs.state(RUN_OF_HV1)).toBe('needs-decision');
  await doAsTold(site, { isCommandOver: () => false });
});
