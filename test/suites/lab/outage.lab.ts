/**
 * A rack of two hypervisors loses its power, and gets it back after the planned end. One command plans that. The daemon
 * looks once a minute, so the story takes about nine. Each test plays the next part.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { factsOf } from './support/archive.ts';
import { act, cloud, createServers, disabled, readOnlyAction, standing } from './support/cloud.ts';
import type { Site } from './support/daemon-site.ts';
import { waitUntil } from './support/diary.ts';
import { atMachine, domainsOn, HAS_NAMESPACES, serviceHost, setHostFault, until } from './support/lab.ts';
import { ALICE, BOB } from './support/owners.ts';
import { FIRST, PAIR, SECOND, setUpPair } from './support/pair.ts';

const OUTAGE = ['drain', 'rack-b', '--from', '2m', '--until', '7m', '--reason', 'The power is cut'];
const FLAGS = ['--stop-servers', '--ignore-limits', '--outside-window'];
const RUNNING = {
  web: `ACTIVE on ${FIRST}`,
  db: `ACTIVE on ${SECOND}`,
  vault: `ACTIVE on ${SECOND}`,
  idle: `SHUTOFF on ${FIRST}`,
};
const SHUT_DOWN = { ...RUNNING, web: `SHUTOFF on ${FIRST}`, db: `SHUTOFF on ${SECOND}` };

let site: Site;
let hasFailed = false;
/** None may leave the rack's zone. `vault` is locked, so the cut kills it. */
let servers: Record<keyof typeof RUNNING, string>;

describe.runIf(HAS_NAMESPACES)('an outage of two hypervisors', () => {
  beforeAll(async () => {
    ({ site } = await setUpPair({ 'jobs.reboot-hypervisors.schedule': undefined }));
    servers = await createServers({
      web: { on: FIRST, by: ALICE, zone: 'az2' },
      db: { on: SECOND, by: ALICE, zone: 'az2' },
      vault: { on: SECOND, by: BOB, zone: 'az2' },
      idle: { on: FIRST, by: ALICE, zone: 'az2', is: 'SHUTOFF' },
    });
    await act(servers.vault, 'lock', 'ACTIVE', null, BOB);
    await site.startDaemon();
  });
  beforeEach(({ skip, onTestFailed }) => {
    skip(hasFailed, 'An earlier part of the story has failed.');
    onTestFailed(() => void (hasFailed = true));
  });
  afterAll(() => site?.close());

  it('changes nothing in the preview', async () => {
    await site.nightshift(...OUTAGE, ...FLAGS);

    expect([await site.stages(), await disabled(), await standing()]).toEqual([{}, {}, RUNNING]);
  });

  it('shuts the servers down, and calls only the host without a guest ready', async () => {
    await site.nightshift(...OUTAGE, ...FLAGS, '--go');
    await reach({ [FIRST]: 'ready', [SECOND]: 'not-ready' });

    expect(await standing()).toEqual(SHUT_DOWN);
    expect(PAIR.map((name) => domainsOn(name).running)).toEqual([[], [servers.vault]]);
    expect(Object.keys(await disabled()).toSorted()).toEqual(PAIR.map(serviceHost));
  });

  it('starts and enables nothing at the planned end, while both compute services are down', async () => {
    for (const name of PAIR) setHostFault(name, 'off');
    await waitUntil('Nova misses both hosts', async () => {
      const services = await cloud.serviceStates(PAIR);
      return PAIR.every((name) => services.get(name)?.up === false);
    });
    await reach({ [FIRST]: 'returning', [SECOND]: 'returning' });

    // Nova would accept a start, and leave the server in the task `powering-on`.
    expect(await standing()).toEqual(SHUT_DOWN);
    expect(Object.keys(await disabled()).toSorted()).toEqual(PAIR.map(serviceHost));
  });

  it('starts every server that ran once the power is back, also the one that the cut has killed', async () => {
    const poweredAt = Date.now();
    await Promise.all(PAIR.map((name) => atMachine(name, 'on')));
    await reach({});

    expect(await standing()).toEqual(RUNNING);
    expect(PAIR.map((name) => domainsOn(name).running.toSorted())).toEqual([
      [servers.web],
      [servers.db, servers.vault].toSorted(),
    ]);
    for (const id of [servers.web, servers.db, servers.vault])
      expect((await readOnlyAction(id, 'start')).requestedAt).toBeGreaterThan(poweredAt);
    expect(PAIR.map((name) => factsOf(name).boots)).toEqual([1, 1]);
    expect([await disabled(), await site.openBreakers()]).toEqual([{}, []]);
    await until(() => expect(site.handback()).toEqual([]));
  });

  it('has sent each owner two mails', async () => {
    const count = () => [ALICE, BOB].map(({ email }) => site.mailsTo(email).length);
    await waitUntil('the owners have heard of the end', () => count().every((mails) => mails >= 2));

    expect(count()).toEqual([2, 2]);
  });
});

async function reach(stages: Record<string, string>): Promise<void> {
  await until(async () => expect(await site.stages()).toEqual(stages));
}
