/** Whether a night that a released version has begun, and what waited beside it, is finished by this one. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { listBreakers, resetBreaker } from '../../src/core/actions/breakers.ts';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { listClaims } from '../../src/modules/hypervisors/actions/claims.ts';
import { listAddresses } from '../../src/modules/patching/actions/addresses.ts';
import { listExemptions } from '../../src/modules/patching/actions/exemptions.ts';
import { eventually, openTestBed, type TestBed } from '../support/engine.ts';
import { whatWentWrong } from '../support/night-check.ts';
import { type CloudSite, openCloudSite } from './cloud-site.ts';
import { type Installation, OPERATORS, openInstallation } from './installation.ts';
import { openMortalEngine } from './mortal-engine.ts';
import {
  answerUntil,
  expectMailsOnce,
  HOUR_MS,
  KIM,
  LAST_OF_FORMAT_1,
  type Loaded,
  listRetired,
  load,
  REPLAYED,
  releasesWith,
  tendRetiredRuns,
  unfinished,
} from './next-release.ts';
import { TONIGHT } from './play-cloud.ts';

const WEDNESDAY_NOON = Date.UTC(2026, 10, 25, 12);
const NEXT_CAMPAIGN = 'reboot-hypervisors~20261125T221500Z';
const THURSDAY_NOON = Date.UTC(2026, 10, 26, 12);

describe.each(releasesWith('cloud'))('a campaign that was under way when %s was stored', (release) => {
  let testBed: TestBed;
  let site: CloudSite;
  let installation: Installation;
  let before: Loaded;
  const isReplayed = REPLAYED.includes(release);

  beforeAll(async () => {
    testBed = await openTestBed();
    before = await load(testBed, release, 'cloud');
    site = await openCloudSite(before.site);
    // The cloud goes on while no daemon lives.
    site.world.advance(site.world.now + HOUR_MS / 6);
    // The site's own jobs are gone from its folder: their runs finish the definition that they began with.
    installation = await openInstallation(testBed, site, await ownJobs());
    await tendRetiredRuns(installation, testBed.stateDir);
    await decideAndAgree();
    await answerUntil(installation, WEDNESDAY_NOON);
    const { engine } = installation;
    expect((await listBreakers(engine.control)).map(({ name, state }) => [name, state])).toEqual([
      ['patch-notices', 'open'],
    ]);
    await resetBreaker(engine.control, { name: 'patch-notices', ...KIM }, new Date(site.world.now));
    await answerUntil(installation, WEDNESDAY_NOON + 10.25 * HOUR_MS);
    await installation.engine.create({
      job: 'reboot-hypervisors',
      id: NEXT_CAMPAIGN,
      options: { hosts: ['hv12'], owners: { ask: true } },
      trigger: { kind: 'cli', by: 'kim' },
      acting: true,
    });
    await answerUntil(installation, THURSDAY_NOON);
  });
  afterAll(async () => {
    await installation?.engine.close();
    await testBed.close();
    await site?.close();
  });

  /** The keys were made again, and the owners of servers with a GPU have them stopped. */
  async function decideAndAgree(): Promise<void> {
    const { control } = installation.engine;
    await control.decide('rotate-keys~20261123T120000Z', { step: 'rotate', happened: 'yes', ...KIM });
    const run = 'reboot-hypervisors~20261123T220500Z~hv12';
    for (const { id } of site.world.listedOn('hv12'))
      await control.approve(run, { key: `stop ${id}`, answer: 'yes', ...KIM }, { isStillAsking: true });
  }

  it('retires the campaign of an earlier release, continues its hypervisors if they can be replayed, and completes all other runs', async () => {
    expect(await unfinished(installation, before)).toEqual([]);
    const retired = await listRetired(installation);
    if (isReplayed)
      expect(retired).toEqual(release === LAST_OF_FORMAT_1 ? ['reboot-hypervisors cancelled'] : []);
    else expect(retired).toContain('reboot-hypervisor cancelled');
    const disabled = Object.values(site.world.state.hypervisors).filter((one) => one.disabled);
    expect(disabled).toMatchObject([{ name: 'hv11', disabledReason: 'disk swap, ask Kim' }]);
  });

  it('ends the run that waited for a reservation, and leaves the reserved hypervisor to the daemon', async () => {
    const { runs } = installation.engine;
    const all = await Promise.all((await runs.ids('return-reserved')).map((id) => runs.get(id)));
    const returning = all.filter((run) => run?.notes.some(({ subject }) => subject === 'hypervisor hv01'));
    expect(returning.map((run) => [run?.parent, run?.notes[0]?.verdict])).toEqual([
      [undefined, 'given back'],
    ]);
  });

  it('repeats no finished step and harms no server when continuing a campaign from an earlier release', () => {
    const { log, acts, world } = site;
    const seen = { log, state: world.state, notes: [], report: undefined, handback: [], outAtOnce: 1 };
    expect(whatWentWrong(seen)).toEqual([]);
    const booted = log.flatMap((each) => (each.what === 'booted' ? [each.hypervisor] : []));
    expect(booted.toSorted()).toEqual(isReplayed ? ['hv02', 'hv06', 'hv12'] : ['hv02', 'hv12']);
    expect(acts).toEqual(['rotate-keys hv04', 'restart-agents hv04', 'restart-agents hv05']);
  });

  it('repeats no migration, and continues the drain of the previous release', () => {
    const asked = site.log.flatMap((each) =>
      each.what === 'migration asked' && each.from === 'hv06' ? [each.server] : [],
    );
    expect(asked).toEqual([...new Set(asked)]);
    if (isReplayed) expect(asked.length).toBeGreaterThan(1);
  });

  it('sends each mail exactly once after an upgrade, including the mails that were queued', () => {
    expect(before.mails.unsent.length).toBeGreaterThan(0);
    expectMailsOnce(installation, before);
  });

  it('after an upgrade, sends no patch notice to server owners while the circuit breaker is open, or to owners who are exempt or whose address has bounced', () => {
    const owners = installation.mails.filter(({ to }) => !OPERATORS.includes(to[0]!));
    expect(
      owners.map(({ to, headers }) => [...to, headers['X-Nightshift-Run']].join(' ')).toSorted(),
    ).toEqual([
      // The wait that the release left has ended, and the servers of alice and frank are running again.
      `alice@alpha.example ${NEXT_CAMPAIGN}`,
      'dave@delta.example patch-compliance~20261126T090000Z',
      `frank@zeta.example ${NEXT_CAMPAIGN}`,
    ]);
  });

  it('after an upgrade, starts exactly one run for each scheduled time', async () => {
    const history = await installation.engine.cron.history();
    expect(history.map(({ at, job, run, leftOut }) => `${at} ${run === undefined ? leftOut : job}`)).toEqual([
      '2026-11-26T10:00:00.000Z read-bounces',
      '2026-11-26T09:00:00.000Z patch-compliance',
      '2026-11-25T22:35:00.000Z audit-cloud',
      '2026-11-25T10:00:00.000Z read-bounces',
      '2026-11-25T09:00:00.000Z patch-compliance',
      '2026-11-24T22:35:00.000Z audit-cloud',
      '2026-11-24T10:00:00.000Z read-bounces',
      '2026-11-24T09:00:00.000Z patch-compliance',
      '2026-11-23T22:35:00.000Z audit-cloud',
    ]);
  });

  it("an upgrade keeps the operators' stored decisions and the request that started the campaign", async () => {
    const { engine } = installation;
    const now = new Date(site.world.now);
    expect((await listClaims(engine.control, now.getTime())).map(({ hypervisor }) => hypervisor)).toEqual([
      'hv03',
    ]);
    expect((await listExemptions(engine.control, now)).map(({ key }) => key)).toEqual(['cve CVE-2026-1003']);
    const bounced = [...(await listAddresses(engine.control, new Date()))].map(({ address }) => address);
    expect(bounced.toSorted()).toEqual(['bob@beta.example', 'carol@gamma.example', 'heidi@theta.example']);
    expect(await engine.runOf(TONIGHT)).toBe('reboot-hypervisors~20261124T223000Z');
  });
  it('a daemon can execute new runs after completing the runs of an earlier release', async () => {
    await installation.engine.close();
    // A busy machine would lose a short lease again and again.
    const { engine } = await openMortalEngine(testBed, site, { jobs: await ownJobs(), leaseMs: HOUR_MS });
    await engine.start();
    const trigger = { kind: 'cli', by: 'kim' } as const;
    const id = await engine.create({ job: 'shadow-report', options: {}, trigger, acting: false });
    await eventually('the end of the run', async () => (await engine.runs.get(id))?.endedAt);
    const { state, error } = (await engine.runs.get(id))!;
    expect({ state, error }).toEqual({ state: 'succeeded', error: undefined });
    await engine.close();
  });
});
