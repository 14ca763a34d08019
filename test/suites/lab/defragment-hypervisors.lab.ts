/** Defragmentation on a real OpenStack: hypervisors are emptied as rehearsed, reserved, and rebooted without further migrations. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { serverName } from '../../../src/common/names.ts';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { parseFleet } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { type RehearsedNight, rehearseNight } from './defragment-rehearsed.ts';
import { hostsBySection, plannedHosts, runCampaign } from './support/campaign.ts';
import { cloud, createGroup, createServers, disabled, standing } from './support/cloud.ts';
import {
  bootIdOf,
  domainsOn,
  HYPERVISORS,
  kernelOf,
  NEW_KERNEL,
  resetLab,
  setMigrations,
} from './support/lab.ts';
import { type Said, Site } from './support/site.ts';
import { watch } from './support/watch.ts';

const [HV01, HV02, HV03, HV04, HV05] = HYPERVISORS;
const ALL = [...HYPERVISORS];
const GO = ['run', 'defragment-hypervisors', '--go', '--option', 'keepEmpty=0'];
const RESERVED =
  /^nightshift defragment-hypervisors~\S+: kept empty for reboot-hypervisors until \d\d:\d\d UTC$/;

/** According to the API alone: only stopped servers and their allocations, and no migrations. */
async function emptyOnes(): Promise<string[]> {
  const seen = await Promise.all(ALL.map((name) => cloud.occupancy(name)));
  return seen.flatMap(({ hypervisor, servers, allocations, migrations }) =>
    servers.every(({ status }) => status === 'SHUTOFF') &&
    allocations.every(({ consumer }) => servers.some(({ id }) => id === consumer)) &&
    migrations.length === 0
      ? [hypervisor]
      : [],
  );
}

describe('five hypervisors with one server each', () => {
  let site: Site;
  let servers: Record<'web-1' | 'web-2' | 'asleep' | 'db-1' | 'db-2' | 'batch' | 'heavy' | 'gpu', string>;
  let night: Said;
  let rehearsed: RehearsedNight;
  beforeAll(async () => {
    resetLab();
    const group = await createGroup('quorum');
    servers = await createServers({
      'web-1': { on: HV01 },
      asleep: { on: HV01, is: 'SHUTOFF' },
      'web-2': { on: HV02 },
      'db-1': { on: HV02, group },
      'db-2': { on: HV04, group },
      batch: { on: HV03 },
      heavy: { on: HV04 },
      gpu: { on: HV05, flavor: 'g1.gpu' },
    });
    setMigrations({ [servers.batch]: 'fail' });
    site = new Site();
  });
  afterAll(() => site.close());

  it('a dry run of the defragmentation changes nothing, and shows what it would do', async () => {
    const before = await standing();

    const { exit, out } = await site.nightshift(
      '--json',
      'run',
      'defragment-hypervisors',
      '--option',
      'keepEmpty=0',
    );

    const run: RunRecord = JSON.parse(out);
    expect([exit, run.acting]).toEqual([0, false]);
    expect(plannedHosts(run)).toContain(HV01);
    // Only the headline tells that the plan is optimal.
    expect(run.report?.headline).toContain('No plan within your limits');
    expect(await standing()).toEqual(before);
    expect(await disabled()).toEqual({});
  });

  it('rehearses the defragmentation on an export of the cloud', async () => {
    const file = join(site.dir, 'fleet.json');
    const { exit } = await site.nightshift('fleet', 'export', '--names', '--out', file);
    expect(exit).toBe(0);
    const fleet = parseFleet(readFileSync(file, 'utf8'), file);

    rehearsed = await rehearseNight(fleet, {
      options: { keepEmpty: 0 },
      faults: [{ what: 'fail', when: { server: servers.batch } }],
    });

    expect(rehearsed.emptied.length).toBeGreaterThanOrEqual(2);
    const forecast = await site.nightshift(
      '--json',
      'rehearse',
      '--fleet',
      file,
      '--nights',
      '1',
      '--faults',
      'none',
    );
    // The site has no schedule, so the only warning names the example whose settings are used.
    const withoutProgress = forecast.err.replaceAll(/^night 1: \d of 5 rebooted\n/gm, '');
    expect([forecast.exit, withoutProgress]).toEqual([0, expect.stringMatching(/^.*example\.yaml\.\n$/)]);
    expect(JSON.parse(forecast.out)).toMatchObject({ courses: [{ needed: 5 }] });
  });

  it('a defragmentation empties all hypervisors except those with a server that cannot be migrated or whose migration fails', async () => {
    night = await site.nightshift('--json', ...GO);

    expect(night).toMatchObject({ exit: 0, err: '' });
    const empty = await emptyOnes();
    expect(empty.length).toBeGreaterThanOrEqual(2);
    expect(empty).toContain(HV01);
    expect(empty).not.toContain(HV03);
    expect(empty).not.toContain(HV05);
    expect(hostsBySection(JSON.parse(night.out)).emptied).toEqual(empty);
    for (const name of empty) expect(domainsOn(name).running).toEqual([]);
  });

  it('a real defragmentation empties the same hypervisors as its rehearsal, with the same number of migrations', async () => {
    const ids = Object.values(servers);
    const migrations = await Promise.all(ids.map((id) => cloud.migrations(id)));
    const went = migrations.map((all) => all.filter(({ status }) => status === 'completed').length);
    const moved = ids.flatMap((id, i) => Array<string>(went[i] ?? 0).fill(id));
    const nameOf = (id: string): string => Object.entries(servers).find(([, each]) => each === id)?.[0] ?? id;
    const said = (some: readonly string[]): string => some.map(nameOf).toSorted().join(', ');
    console.log(`rehearsed: ${said(rehearsed.moved)}; ${rehearsed.gib} GiB in ${rehearsed.seconds} s`);
    console.log(`went: ${said(moved)}`);

    expect(rehearsed.emptied.toSorted()).toEqual(await emptyOnes());
    expect(rehearsed.moved).toHaveLength(moved.length);
    const sizes = await Promise.all(moved.map(async (id) => (await cloud.server(id))?.size.ramMb ?? 0));
    expect(Math.round(sizes.reduce((sum, mb) => sum + mb, 0) / 1024)).toBe(rehearsed.gib);
  });

  it('a defragmentation loses no server, and never puts two members of an anti-affinity group on one hypervisor', async () => {
    const { asleep, ...others } = await standing();

    expect(asleep).toBe(`SHUTOFF on ${HV01}`);
    expect(Object.values(others).map((said) => said.split(' ')[0])).toEqual(Array(7).fill('ACTIVE'));
    expect(others['db-1']).not.toBe(others['db-2']);
    expect(others['batch']).toBe(`ACTIVE on ${HV03}`);
    expect((await cloud.migrations(servers.batch)).map(({ status }) => status)).toEqual(['failed']);
    expect(await cloud.migrations(servers.gpu)).toEqual([]);
    const { report }: RunRecord = JSON.parse(night.out);
    expect(report?.sections?.find(({ key }) => key === 'failed')?.items).toMatchObject([
      { subject: serverName({ name: 'batch', id: servers.batch }) },
    ]);
  });

  it('a defragmentation keeps the empty hypervisors disabled, with a reason that says why and until when', async () => {
    const out = await disabled();

    expect(Object.keys(out).toSorted()).toEqual((await emptyOnes()).map((name) => name.split('.')[0]));
    for (const reason of Object.values(out)) expect(reason).toMatch(RESERVED);
    expect(site.handback()).toHaveLength(Object.keys(out).length);
  });

  it('a second defragmentation migrates no further servers', async () => {
    const before = await standing();

    const { exit } = await site.nightshift(...GO);

    expect(exit).toBe(0);
    expect(await standing()).toEqual(before);
  });

  it('after a defragmentation, the empty hypervisors are rebooted first and need no migrations', async () => {
    const empty = await emptyOnes();
    const before = await standing();
    const boots = empty.map(bootIdOf);
    const watching = await watch();

    const hosts = `hosts=${empty.join(',')}`;
    const said = await runCampaign(site, '--go', '--option', hosts);

    const { rebooted, cutOff } = await watching.stop();
    expect(said).toMatchObject({ exit: 0, err: '' });
    expect(hostsBySection(said.run).rebooted).toEqual(empty);
    expect(rebooted.toSorted()).toEqual(empty);
    expect(empty.map(bootIdOf).filter((boot) => boots.includes(boot))).toEqual([]);
    expect(empty.map(kernelOf)).toEqual(empty.map(() => NEW_KERNEL));
    expect(await standing()).toEqual(before);
    expect(await disabled()).toEqual({});
    expect(site.handback()).toEqual([]);
    expect(cutOff).toEqual([]);
  });
});
