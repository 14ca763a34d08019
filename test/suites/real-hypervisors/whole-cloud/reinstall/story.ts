/**
 * A scheduled campaign empties a machine, and has it reinstalled. The site's command only files a request and waits, because
 * its user may not create disks. The test is the provisioning service behind it.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { cloud, disabled, standing } from '../../../lab/support/cloud.ts';
import { campaignOn, lastRunOn, OPTIONS, type Site } from '../../../lab/support/daemon-site.ts';
import { waitUntil } from '../../../lab/support/diary.ts';
import { labDir } from '../../../lab/support/lab.ts';
import { ALICE } from '../../../lab/support/owners.ts';
import { runAsRoot } from '../../support/hosts.ts';
import { openArchive } from '../archive.ts';
import { type Guest, openGuests } from '../guests.ts';
import {
  commission,
  HV1,
  HV2,
  MACHINES,
  powerOff,
  powerOn,
  readFacts,
  replaceDisk,
  setUpCloudSite,
} from '../machines.ts';

const [REQUESTS, DONE] = [join(labDir, 'net1/requests'), join(labDir, 'net1/done')];
const COMMAND = `echo "$0" >>${REQUESTS}; until [ -e ${DONE} ]; do sleep 1; done`;
const REINSTALL = {
  from: 'debian 12',
  to: 'debian 12.1',
  on: 'net1',
  run: ['sh', '-c', COMMAND, '{{ machine }}'],
};

interface Interruption {
  /** The command is waiting, and the machine still has its old disk. */
  duringCommand(site: Site): Promise<void>;
  /** Resolves with the run that has returned the machine. */
  afterCommand(site: Site): Promise<string>;
}

export function playReinstallation(interruption?: Interruption): void {
  let archive: Awaited<ReturnType<typeof openArchive>>;
  let guests: Awaited<ReturnType<typeof openGuests>>;
  let site: Site;
  let web: Guest;
  let before: Awaited<ReturnType<typeof cloud.service>>;
  let domainsWhenErased: string;
  let lastRun: string;

  beforeAll(async () => {
    archive = await openArchive();
    archive.publish('what is installed');
    guests = await openGuests();
    await Promise.all(MACHINES.map(commission));
    await runAsRoot(HV1, 'touch /root/old-disk');
    before = await cloud.service(HV1);
    web = await guests.create(ALICE, 'web', HV1);
    site = await setUpCloudSite({ [`${OPTIONS}.hosts`]: [HV1], [`${OPTIONS}.reinstall`]: REINSTALL });
    await site.startDaemon();

    await waitUntil('the command has started', () => existsSync(REQUESTS));
    domainsWhenErased = await runAsRoot(HV1, 'virsh list --all --uuid');
    await interruption?.duringCommand(site);
    await powerOff(HV1);
    await replaceDisk(HV1);
    await waitUntil(`Nova misses ${HV1}`, async () => !(await cloud.service(HV1)).up);
    powerOn(HV1);
    await commission(HV1);
    writeFileSync(DONE, '');
    if (interruption === undefined) await campaignOn(site, HV1);
    lastRun = (await interruption?.afterCommand(site)) ?? lastRunOn(site, HV1);
  }, 1.5 * HOUR_MS);

  afterAll(async () => {
    await site?.close();
    guests?.close();
    archive?.close();
  });

  it('the machine is erased once, after its guest has left without a restart', async () => {
    expect([readFileSync(REQUESTS, 'utf8'), domainsWhenErased.trim()]).toEqual([`${HV1}\n`, '']);
    expect([await standing(), web.boots.length]).toEqual([{ web: `ACTIVE on ${HV2}` }, 1]);
  });

  it('the machine runs from a new disk, and has been rebooted once more', async () => {
    expect(await site.show(lastRun)).toMatchObject({ state: 'succeeded' });
    expect(await runAsRoot(HV1, 'ls /root')).not.toContain('old-disk');
    expect(await readFacts(HV1)).toMatchObject({ boots: 2, installations: 0 });
  });

  it('the machine keeps its compute service, and is in service again', async () => {
    const { id, hypervisorId } = before;

    expect(await cloud.service(HV1)).toMatchObject({ id, hypervisorId, up: true });
    expect([await disabled(), await site.openBreakers(), site.handback()]).toEqual([{}, [], []]);
  });

  it('the machine takes guests again', async () => {
    const { id } = await guests.create(ALICE, 'db', HV1);

    expect((await readFacts(HV1)).guests).toEqual([id]);
  });
}
