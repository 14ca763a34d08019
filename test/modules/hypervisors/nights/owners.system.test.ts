/** Owner consent over several days, with the real clients. */
import { describe, expect, it } from 'vitest';
import type { World } from '../../../../src/simulation/cloud/world.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openRehearsal } from '../../../support/rehearsal.ts';

const DAY_MS = 86_400_000;
const SEED = { hypervisors: 8, servers: 40, domain: 'site.example', seed: 7 };
const HV = 'hv07.site.example';
const SERVER = 'gpu-40';

/** A wait for the owner of the only server that cannot be moved. */
async function wait(wish: Record<string, string>) {
  const rehearsal = await openRehearsal(REBOOT_JOBS, SEED);
  try {
    const { world } = rehearsal.simulator;
    const gpu = Object.values(world.state.servers).find(({ name }) => name === SERVER);
    Object.assign(gpu?.metadata ?? {}, wish);
    await rehearsal.play('reboot-hypervisor', {
      hypervisor: HV,
      wait: true,
      waitPollSeconds: 3600,
      owners: { ask: true, noticeHours: 48, deadlineDays: 5 },
    });
    await rehearsal.pass(6 * DAY_MS);
    const began = world.log.find(({ what }) => what === 'cordoned')?.at ?? Number.NaN;
    const days = (what: string) =>
      world.log.filter((event) => event.what === what).map(({ at }) => Math.floor((at - began) / DAY_MS));
    const whys: Record<string, string> = {};
    for (const subject of [`server ${SERVER}`, `hypervisor ${HV}`]) {
      const { note } = (await rehearsal.engine.runs.why(subject))!;
      whys[subject] = `${note.verdict}: ${note.why}`;
    }
    const states = new Set((await rehearsal.runs()).map(({ state }) => state));
    return { states, whys, booted: days('booted'), uncordoned: days('uncordoned') };
  } finally {
    await rehearsal.close();
  }
}

it('asks the owner once, stops the server two days later as agreed, and starts it again after the reboot', async () => {
  const { states, whys, booted, uncordoned } = await wait({ 'nightshift:drain': 'stop' });

  expect(states).toEqual(new Set(['succeeded']));
  expect(whys[`server ${SERVER}`]).toMatch(/^started again: /);
  expect(whys[`hypervisor ${HV}`]).toMatch(/^done: it rebooted/);
  expect(booted).toEqual([2]);
  expect(uncordoned).toEqual([2]);
});

it('gives the owner five days to answer, then enables the hypervisor without a reboot', async () => {
  const { whys, booted, uncordoned } = await wait({});

  expect(whys[`server ${SERVER}`]).toMatch(
    /^told: Nightshift wrote to bob@beta\.example, and asked for consent/,
  );
  expect(whys[`hypervisor ${HV}`]).toMatch(
    /^given back: the wait ended with gpu-40 still running and no consent to a restart\. /,
  );
  expect(booted).toEqual([]);
  expect(uncordoned).toEqual([5]);
});

it('says in the report of the night that the owner has been asked, if its wait began during that night', async () => {
  const rehearsal = await openRehearsal(REBOOT_JOBS, SEED);
  try {
    const { report } = await rehearsal.play('reboot-hypervisors', {
      limit: 1,
      rings: [],
      owners: { ask: true, gatherMinutes: 0 },
    });

    const items = report?.sections?.find(({ key }) => key === 'blocked')?.items;
    const blocked = items?.find(({ subject }) => subject === HV);
    expect(blocked?.actions).toContainEqual(
      expect.objectContaining({ command: expect.stringContaining(`${SERVER} --answer yes`) }),
    );
  } finally {
    await rehearsal.close();
  }
});

const OTHER = 'hv08.site.example';

/** The other hypervisor with devices is enabled, and Placement tracks them. */
function serve(world: World) {
  world.state.countsDevices = true;
  Object.assign(world.named(OTHER), { disabled: false, disabledReason: null });
}

function serverNamed(world: World, name: string) {
  const found = Object.values(world.state.servers).find((each) => each.name === name);
  if (found === undefined) throw new Error(`there is no server ${name}`);
  return found;
}

describe('a server with a device and the preference "cold"', () => {
  async function play(gone: readonly string[]) {
    const rehearsal = await openRehearsal(REBOOT_JOBS, SEED);
    try {
      const { world } = rehearsal.simulator;
      serve(world);
      for (const name of gone) world.remove(serverNamed(world, name));
      const gpu = serverNamed(world, SERVER);
      Object.assign(gpu.metadata, { 'nightshift:drain': 'cold' });
      const options = {
        hypervisor: HV,
        wait: true,
        waitPollSeconds: 3600,
        waitDays: 1,
        allow: { cold: true },
        owners: false,
      };
      const { state } = await rehearsal.play('reboot-hypervisor', options);
      await rehearsal.pass(1.1 * DAY_MS);
      const note = (await rehearsal.engine.runs.why(`hypervisor ${HV}`))?.note;
      const moves = world.log.flatMap((each) =>
        each.what === 'moved' && each.server === gpu.id ? [`${each.from} to ${each.to}`] : [],
      );
      return { state, said: `${note?.verdict}: ${note?.why}`, moves };
    } finally {
      await rehearsal.close();
    }
  }

  it('cold-migrates a server to the hypervisor that has a free device', async () => {
    const { state, said, moves } = await play(['gpu-39']);

    expect(moves).toEqual([`${HV} to ${OTHER}`]);
    expect([state, said]).toEqual(['succeeded', expect.stringMatching(/^done: it rebooted/)]);
  });

  it('waits without moving a server with a passthrough device while all devices are in use', async () => {
    const { said, moves } = await play([]);

    expect(moves).toEqual([]);
    expect(said).toMatch(/^given back: the wait ended with 1 server still running\. The server gpu-40 /);
    expect(said).toContain('No device of class CUSTOM_PCI_10DE_20B5 is free elsewhere (0 of 2)');
  });
});

it('waits for other hypervisors after the wait for one hypervisor has timed out', async () => {
  const rehearsal = await openRehearsal(REBOOT_JOBS, SEED);
  try {
    serve(rehearsal.simulator.world);
    const patience = { waitPollSeconds: 3600, waitDays: 1 };
    await rehearsal.play('reboot-hypervisor', { hypervisor: HV, wait: true, ...patience });
    await rehearsal.pass(1.1 * DAY_MS);

    const campaign = await rehearsal.play('reboot-hypervisors', { hosts: [HV, OTHER], ...patience });

    const waits = campaign.report?.sections?.find(({ key }) => key === 'waits');
    expect(waits?.items).toMatchObject([{ code: 'wait-started', facts: { hypervisors: [OTHER] } }]);
  } finally {
    await rehearsal.close();
  }
});

it("sends an owner one request and one reminder, even if several hypervisors are waiting for that owner's servers", async () => {
  const rehearsal = await openRehearsal(REBOOT_JOBS, SEED);
  try {
    const { world } = rehearsal.simulator;
    serve(world);
    const { userId, projectId } = serverNamed(world, SERVER);
    Object.assign(serverNamed(world, 'gpu-38'), { userId, projectId });
    const owners = { ask: true, deadlineDays: 3 };
    const patience = { maxWaiting: 2, waitPollSeconds: 7200 };
    const campaign = await rehearsal.play('reboot-hypervisors', {
      hosts: [HV, OTHER],
      ...patience,
      owners,
    });
    expect(campaign.report?.headline).toBe('2 hypervisors needed a reboot. 2 are blocked.');
    await rehearsal.pass(3.2 * DAY_MS);

    const days = (await rehearsal.mails()).filter(({ to }) => to[0] === 'bob@beta.example');
    expect(days.map(({ subject }) => subject)).toEqual([
      expect.stringMatching(/^May we restart 2 of your servers/),
      expect.stringMatching(/^Reminder: May we restart 2 of your servers/),
      'The restart of 2 of your servers is postponed',
    ]);
    for (const { text } of days.slice(0, 2))
      for (const name of [SERVER, 'gpu-38']) expect(text).toContain(name);
    expect(world.log.filter(({ what }) => what === 'booted')).toEqual([]);
  } finally {
    await rehearsal.close();
  }
});
