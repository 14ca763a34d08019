/**
 * A campaign continues after its daemon is killed: during a drain, before and after a reboot request, and during
 * verification. A single campaign goes through all of these, each on another hypervisor.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { hostsBySection } from './support/campaign.ts';
import { cloud, createServers, disabled, migrationOf, standing } from './support/cloud.ts';
import {
  bootIdOf,
  fileOf,
  HYPERVISORS,
  kernelOf,
  NEW_KERNEL,
  resetLab,
  setMigrations,
  until,
} from './support/lab.ts';
import { kindOf, ofKind } from './support/mail-kinds.ts';
import { commandsIn, type Daemon, runOf, Site } from './support/site.ts';
import { type Watch, watch } from './support/watch.ts';

const [HV01, HV02, HV03, HV04] = HYPERVISORS;
const TARGETS = [HV01, HV02, HV03, HV04];
const OWN = '"$LAB_DIR/hosts/$LAB_HOST"';

/** A hypervisor with one of these files waits at that point. */
const BEFORE_LISTING = 'hold-listing';
const BEFORE_REBOOT = 'hold-reboot';
/** The request that meets this file writes into it, waits, and then has no effect. */
const ON_THE_WAY = 'lose-request';
const LOSE_REQUEST = `file=${OWN}/${ON_THE_WAY}; if [ -e "$file" ]; then echo lost >"$file"; while [ -e "$file" ]; do sleep 0.1; done; exit; fi`;

let site: Site;
let servers: Record<'web-1' | 'web-2' | 'web-3' | 'web-4', string>;
let watching: Watch;
let daemon: Daemon;
let campaign: string;

beforeAll(async () => {
  resetLab();
  servers = await createServers({
    'web-1': { on: HV01 },
    'web-2': { on: HV02 },
    'web-3': { on: HV03 },
    'web-4': { on: HV04 },
  });
  setMigrations({ [servers['web-1']]: 3 });
  hold(HV02, BEFORE_LISTING);
  hold(HV02, ON_THE_WAY);
  hold(HV03, BEFORE_REBOOT);
  site = new Site({
    options: {
      stopWithinSeconds: 8,
      // The fleet check lists the guests too. Only the last check before the reboot finds none.
      listDomains: `while [ -e ${OWN}/${BEFORE_LISTING} ] && [ -z "$(virsh list --name)" ]; do sleep 0.1; done; virsh list --name`,
      // Every other request adds a line, even one that arrives too late.
      reboot: `${LOSE_REQUEST}; echo asked >> ${OWN}/reboots; while [ -e ${OWN}/${BEFORE_REBOOT} ]; do sleep 0.1; done; systemctl reboot`,
    },
  });
  watching = await watch();
  daemon = await site.daemon();
  campaign = await site.start('--option', `hosts=${TARGETS.join(',')}`);
});
afterAll(async () => {
  for (const name of TARGETS)
    for (const file of [BEFORE_LISTING, ON_THE_WAY, BEFORE_REBOOT]) goOn(name, file);
  await watching.stop();
  await site.close();
});

/** The hypervisor's own run. */
function run(hypervisor: string): string {
  return runOf(campaign, hypervisor);
}

function hold(hypervisor: string, file: string): void {
  writeFileSync(fileOf(hypervisor, file), '');
}

function goOn(hypervisor: string, file: string): void {
  rmSync(fileOf(hypervisor, file), { force: true });
}

/** Number of reboot requests to the host. */
function requests(hypervisor: string): number {
  const file = fileOf(hypervisor, 'reboots');
  return existsSync(file) ? readFileSync(file, 'utf8').split('\n').length - 1 : 0;
}

/** Kills the daemon and starts another one. Resolves once that has taken over the hypervisor's run. */
async function takeOver(hypervisor: string, during: string, meanwhile = () => {}): Promise<void> {
  const { claims } = await site.show(run(hypervisor));
  await daemon.kill();
  meanwhile();
  const since = performance.now();
  daemon = await site.daemon();
  await until(async () => expect((await site.show(run(hypervisor))).claims).toBeGreaterThan(claims));
  const seconds = ((performance.now() - since) / 1000).toFixed(1);
  process.stdout.write(`killed ${during}: taken over after ${seconds} s\n`);
}

it('continues to monitor a running migration after the daemon was killed during a drain', async () => {
  await site.logged(run(HV01), new RegExp(`^migrate ${servers['web-1']} off ${HV01}`), 'begins');
  const { id } = await migrationOf(servers['web-1']);

  await takeOver(HV01, 'in a drain');

  await site.logged(run(HV01), `uncordon ${HV01}`, 'done');
  expect(await cloud.migrations(servers['web-1'])).toMatchObject([{ id, status: 'completed' }]);
  expect(watching.seen().rebooted).toEqual([HV01]);
});

it('goes on without a question if the daemon was killed during the last checks before a reboot', async () => {
  await site.logged(run(HV02), `reboot ${HV02}`, 'begins');

  await takeOver(HV02, 'in a reboot, before the request', () => goOn(HV02, BEFORE_LISTING));

  await until(() => expect(readFileSync(fileOf(HV02, ON_THE_WAY), 'utf8')).toContain('lost'));
});

it('asks an operator if the daemon was killed during the request and the host has not rebooted', async () => {
  await takeOver(HV02, 'in a reboot, during the request', () => goOn(HV02, ON_THE_WAY));

  await site.reached(run(HV02), 'needs-decision');
  expect(requests(HV02)).toBe(0);
  expect(watching.seen().rebooted).not.toContain(HV02);
  expect(await disabled()).toMatchObject({ hv02: expect.stringContaining(run(HV02)) });
  expect((await site.nightshift('log', '-f', run(HV02))).exit).toBe(3);
});

it('a run whose reboot has an unknown outcome continues after an operator runs the command from the mail', async () => {
  const mail = await until(() => {
    const [found] = ofKind('decide', site.mails());
    expect(found).toBeDefined();
    return found;
  });
  const [command] = commandsIn(mail?.text ?? '', /--happened no$/);

  const { exit } = await site.type(command);

  expect(exit).toBe(0);
  await site.logged(run(HV02), `uncordon ${HV02}`, 'done');
  expect(requests(HV02)).toBe(1);
});

it('detects that the reboot happened if the daemon was killed just after requesting it', async () => {
  await until(() => expect(requests(HV03)).toBe(1));

  await takeOver(HV03, 'in a reboot, after the request', () => goOn(HV03, BEFORE_REBOOT));

  await site.logged(run(HV03), `uncordon ${HV03}`, 'done');
  expect(requests(HV03)).toBe(1);
});

it('repeats the post-reboot checks if the daemon was killed during verification', async () => {
  const before = bootIdOf(HV04);
  await site.logged(run(HV04), `reboot ${HV04}`, 'done');
  await until(() => expect(bootIdOf(HV04)).not.toBe(before));

  await takeOver(HV04, 'in a proof');

  const { notes } = await site.reached(campaign, 'succeeded');
  expect(notes.map(({ subject, verdict }) => `${subject} ${verdict}`).toSorted()).toEqual(
    TARGETS.map((name) => `hypervisor ${name} done`),
  );
});

it('reboots each hypervisor exactly once, one at a time, without interrupting any server', async () => {
  const { rebooted, cutOff, mostOut } = await watching.stop();

  expect(rebooted.toSorted()).toEqual(TARGETS);
  expect(TARGETS.map(requests)).toEqual(TARGETS.map(() => 1));
  expect(cutOff).toEqual([]);
  expect(mostOut).toBe(1);
  expect(TARGETS.map(kernelOf)).toEqual(TARGETS.map(() => NEW_KERNEL));
  expect(await disabled()).toEqual({});
});

it('migrates a server away from any given hypervisor only once, and loses no server', async () => {
  for (const [name, id] of Object.entries(servers)) {
    const moves = (await cloud.migrations(id)).map(({ status, from }) => `${name} off ${from} ${status}`);
    expect(new Set(moves).size).toBe(moves.length);
    expect(moves.filter((move) => !move.endsWith(' completed'))).toEqual([]);
  }
  expect(Object.values(await standing()).map((said) => said.split(' ')[0])).toEqual(Array(4).fill('ACTIVE'));
});

it('mails one report at the end of a reboot campaign, despite daemon crashes', async () => {
  await until(() => expect(site.mails().map(kindOf).toSorted()).toEqual(['decide', 'report']));
  expect(hostsBySection(await site.show(campaign))).toEqual({ rebooted: TARGETS });
});
