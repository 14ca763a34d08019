/**
 * A kernel is published, and the guests' firmware is broken on the ring host. The story needs one reboot and four starts,
 * of which two halt at their first instruction. Nothing configures the test server.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { WATCHED_MACHINES } from '../../../../../src/modules/hypervisors/tables/watched-machines.ts';
import { cloud, disabled } from '../../../lab/support/cloud.ts';
import { endOf, lastRunOn, OPTIONS, type Site } from '../../../lab/support/daemon-site.ts';
import { waitUntil } from '../../../lab/support/diary.ts';
import { runAsRoot } from '../../support/hosts.ts';
import { createFlavor, createImage } from '../../support/tenants.ts';
import { type Offer, openArchive } from '../archive.ts';
import { KERNEL_OPTIONS } from '../guests.ts';
import { commission, HV1, HV2, MACHINES, readFacts, setUpCloudSite } from '../machines.ts';

const FIRMWARE = '/usr/share/seabios/bios-256k.bin';
/** Each byte becomes the instruction that halts the processor. */
const BREAK_FIRMWARE = `cp ${FIRMWARE} /root/firmware; head -c 262144 /dev/zero | tr '\\0' '\\364' >${FIRMWARE}; sync`;

let archive: Awaited<ReturnType<typeof openArchive>>;
let site: Site;
let offer: Offer;

beforeAll(async () => {
  archive = await openArchive();
  archive.publish('what is installed');
  // A test server gets no smaller flavor, but its kernel need not prepare all that memory.
  createImage({ os_command_line: `${KERNEL_OPTIONS} mem=64M` });
  await createFlavor(1024);
  await Promise.all(MACHINES.map(commission));
  await runAsRoot(HV1, BREAK_FIRMWARE);
  // The other machine is there only for the comparison.
  site = await setUpCloudSite({ [`${OPTIONS}.hosts`]: [HV1] });
  offer = archive.publish('a new kernel');
  await site.startDaemon();

  await waitUntil(`a run has begun on ${HV1}`, () => lastRunOn(site, HV1) !== '');
  await endOf(site, lastRunOn(site, HV1));
}, 1.5 * HOUR_MS);

afterAll(async () => {
  await site?.close();
  archive?.close();
});

function listStarts(): string[] {
  const lines = site.logOf(site.runsOn(HV1)[0] ?? '').map(({ message }) => message);
  return lines.flatMap((line) => /^test server on (.+)$/.exec(line)?.[1] ?? []);
}

it('the test server fails twice on the broken host and boots on the good one, which stops the kernel', async () => {
  expect(listStarts()).toEqual([`${HV1}: not booted`, `${HV2}: booted`, `${HV1}: not booted`]);
  expect(await site.openBreakers()).toEqual([`kernel ${offer.kernel}`]);
  expect(Object.keys(await disabled())).toHaveLength(1);
  expect(await cloud.testServers()).toEqual([]);
  for (const machine of MACHINES) expect((await readFacts(machine)).guests).toEqual([]);
});

it('the test server boots on the updated host once its firmware is repaired, which ends the stop', async () => {
  await runAsRoot(HV1, `cp /root/firmware ${FIRMWARE}`);

  await site.nightshift('resume', HV1);
  const hasSucceeded = async () => (await site.show(site.runsOn(HV1)[0] ?? '')).state === 'succeeded';
  await waitUntil('the run has succeeded', hasSucceeded, { mayFail: true });

  expect(listStarts().slice(3)).toEqual([`${HV1}: booted`]);
  expect((await site.row(WATCHED_MACHINES, HV1))?.boot).toMatchObject({ kernel: offer.kernel });
  expect([await site.openBreakers(), await disabled(), await cloud.testServers()]).toEqual([[], {}, []]);
  expect(site.handback()).toEqual([]);
});
