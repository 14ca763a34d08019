/** An outage from its plan to its end, as the console, `status`, `why` and `drains` show it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { parse } from 'yaml';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { openServer } from '../../../../src/core/http/server.ts';
import { formatText } from '../../../../src/core/reports/text.ts';
import { engineSource } from '../../../../src/modules/hypervisors/outlook/fleet/engine-source.ts';
import { readMaintenances } from '../../../../src/modules/hypervisors/tables/read-holds.ts';
import { switchPower } from '../../../../src/simulation/demo/electrician.ts';
import { ConsoleClient, type FetchedPage } from '../../../core/console/support/client.ts';
import { OPERATE, TOKENS } from '../../../core/http/support/server.ts';
import { on, openRackSite } from '../../../support/campaigns/rack-site.ts';

const PLAN = {
  from: '2027-01-16 05:00',
  until: '2027-01-16 18:00',
  reason: 'The power is cut',
  stopServers: 'true',
};
const PAGES = ['/', '/hypervisors', '/maintenances', '/maintenances/rack-a', '/hypervisors/hv3'];

async function openConsole() {
  const site = await openRackSite({ more: { http: { listen: '127.0.0.1:0', ...parse(TOKENS) } } });
  const { world, engine } = site;
  // Redis dates the end of a preview by the real clock, and an old preview cannot be started.
  vi.useFakeTimers({ toFake: ['Date'], now: Math.min(Date.now(), world.now) });
  const errors: unknown[] = [];
  const log = { info: () => {}, warn: () => {}, error: (...entry: unknown[]) => void errors.push(entry) };
  const limits = { silenceMs: 60_000, answerMs: 60_000, pollMs: 10, recheckMs: 60_000 };
  const server = await openServer({ engine, config: site.asOperator().config, log, limits });
  onTestFinished(async () => {
    vi.useRealTimers();
    await server.close();
    expect(errors).toEqual([]);
  });

  const open = async (path: string) => (await ConsoleClient.signedIn(server.url, OPERATE)).open(path);
  const api = async (path: string, body?: object) => {
    const headers = { authorization: `Bearer ${OPERATE}`, 'content-type': 'application/json' };
    const init = body && { method: 'POST', body: JSON.stringify(body) };
    const answer = await fetch(`${server.url}/api/v1${path}`, { headers, ...init });
    return { status: answer.status, json: (await answer.json()) as { drains: Record<string, string>[] } };
  };
  const rows = () => readMaintenances(engineSource(engine, new Date(world.now)));
  /** Runs work only while simulated time passes. */
  async function whileWorking(request: Promise<FetchedPage>): Promise<FetchedPage> {
    const answered = request.then(Boolean, Boolean);
    do await site.skip(1000);
    while (!(await Promise.race([answered, sleep(50, false)])));
    await site.skip(MINUTE_MS);
    return open((await request).path);
  }
  async function start(preview: FetchedPage): Promise<void> {
    const confirmation = await preview.press('Start…');
    expect(confirmation.text).toMatch(/Plan the outage of rack-a\?.*Go off.*db-1/);
    await whileWorking(confirmation.press('Plan the outage'));
  }
  await engine.create({
    job: 'reboot-hypervisors',
    options: {},
    trigger: { kind: 'cli', by: 'kim' },
    acting: false,
  });
  await site.skip(5 * MINUTE_MS);
  const form = await (await open('/hypervisors?aggregate=rack-a')).follow('Plan an outage…');
  const preview = await whileWorking(form.press('Preview', PLAN));

  return {
    ...site,
    open,
    api,
    rows,
    preview,
    start,
    whileWorking,
    async reach(day: number, time: string): Promise<void> {
      await site.passUntil(on(day, time));
      vi.setSystemTime(world.now);
    },
    /** Everything that an operator can read about hv3, by its place. */
    async readAll(): Promise<Record<string, string>> {
      const pages = await Promise.all(PAGES.map(async (path) => [path, (await open(path)).text]));
      const { sections } = await site.status();
      const items = sections.flatMap(({ items = [], summary = items }) => summary);
      const status = items.map(({ text }) => formatText(text, 'UTC')).join(' ');
      return {
        ...Object.fromEntries(pages),
        status,
        why: JSON.stringify((await api('/why/hypervisor/hv3')).json),
      };
    },
    stages: async () =>
      (await api('/drains')).json.drains.map(
        ({ hypervisor, stage }: Record<string, string>) => `${hypervisor} ${stage}`,
      ),
  };
}

function expectEverywhere(texts: Record<string, string>, wanted: RegExp, unwanted: RegExp): void {
  for (const [place, text] of Object.entries(texts)) {
    expect.soft(text, place).toMatch(wanted);
    expect.soft(text, place).not.toMatch(unwanted);
  }
}

it('every view shows the true state and end of an outage, until its last host is back', {
  timeout: 190_000,
}, async () => {
  const site = await openConsole();
  const { world } = site;
  const CALLED_EMPTY = /[Dd]rained by|has drained|is empty|is ready|No server is running on it/;

  expect(site.preview.text).toMatch(/rack-a \(2 hypervisors\) is out on Sat 16 Jan from 05:00 to 18:00/);
  expect(site.preview.text).not.toMatch(/Start now|window "nightly" is closed/);
  expect(await site.rows()).toEqual([]);
  await site.start(site.preview);
  await site.reach(13, '09:00');
  expectEverywhere(
    await site.readAll(),
    /planned from Sat 16 Jan.* 05:00.* to Sat 16 Jan.* 18:00/,
    CALLED_EMPTY,
  );

  expect((await site.open('/maintenances/rack-a')).text).toMatch(
    /Servers that are left ?4, as of [^.]*22:\d\d/,
  );

  await site.reach(15, '23:00');
  expect(await site.stages()).toEqual(['hv3 draining', 'hv4 draining']);
  expectEverywhere(await site.readAll(), /db-1( and db-2)? will be shut down/, CALLED_EMPTY);

  await site.reach(16, '05:10');
  expect(await site.stages()).toEqual(['hv3 ready', 'hv4 ready']);
  expect((await site.open('/hypervisors')).text).toMatch(/hv3 ?In maintenance ?\d servers? (is|are) off/);
  const change = await (await site.open('/hypervisors/hv3')).follow('Change the end…');
  expect((await change.press('Change the end', { at: ' ' })).status).toBe(422);
  expect((await site.api('/drains/rack-a/end', { at: '' })).status).toBe(422);
  expect(await site.rows()).toMatchObject([{ until: Date.parse('2027-01-16T18:00Z') }]);
  expect(await site.stages()).toEqual(['hv3 ready', 'hv4 ready']);
  await site.whileWorking(change.press('Change the end', { at: '2027-01-16 20:00' }));
  expectEverywhere(
    await site.readAll(),
    /ends on Sat 16 Jan[^.]* 20:00.*db-1 (is|and db-2 are) off/,
    /ends on [^.]*18:00/,
  );
  expect((await site.open('/hypervisors/hv3')).text).toMatch(/db-1.*Shutoff/);

  expect(switchPower(world, await site.rows(), world.now)).toMatchObject([
    { text: 'The demo cuts the power of rack-a.' },
  ]);
  await site.reach(16, '20:00');
  const onlyHv4 = (await site.rows()).map((row) => ({ ...row, hosts: { hv4: row.hosts['hv4']! } }));
  switchPower(world, onlyHv4, world.now);
  await site.pass(20 * MINUTE_MS);
  await site.reach(16, '21:10');
  await site.reach(19, '09:00');
  expect(await site.stages()).toEqual(['hv3 late']);
  expectEverywhere(
    await site.readAll(),
    /was to end on Sat 16 Jan[^.]* 20:00/,
    /No server is running on it|ends on/,
  );
  expect((await site.status()).needs.map(({ headline }) => headline)).toContain(
    'The outage of hv3 needs attention',
  );
  expect((await site.open('/hypervisors/hv4')).text).not.toMatch(/Needs attention \d|End the outage/);

  switchPower(world, await site.rows(), world.now);
  await site.pass(20 * MINUTE_MS);
  const end = await (await site.open('/maintenances/rack-a')).follow('End the outage…');
  expect(end.text).toContain('It will start db-1.');
  await site.whileWorking(end.press('End the outage'));
  await site.pass(30 * MINUTE_MS);
  expect([await site.stages(), site.disabled(), site.events('guest died')]).toEqual([[], [], []]);

  const finished = await (await site.open('/maintenances')).follow('Outage of rack-a');
  expect(finished.text).toMatch(/The outage ended on Tue 19 Jan.*hv3 and hv4 were returned to service\./);
  expect(finished.text).toMatch(/db-1.*Started again.*It was off from .*16 Jan.* to /i);
  expect((await site.open('/maintenances/rack-a')).text).toContain('The outage ended on');
  expect((await site.open('/hypervisors/hv3')).text).toMatch(
    /It returned from the outage of rack-a\. Ended by kim.*disabled it in Nova for the outage.*kim planned the outage of rack-a/,
  );
  expect((await finished.follow('db-1')).text).toMatch(
    /This server is on hv3\.[^.]*It was started again\..*Nightshift shut it down for the outage of rack-a\./,
  );
});

it('an outage gets new dates through a new preview, and can be called off', {
  timeout: 190_000,
}, async () => {
  const site = await openConsole();
  await site.start(site.preview);

  const dates = await (await site.open('/maintenances/rack-a')).follow('Change the dates…');
  const later = { from: '2027-01-23 05:00', until: '2027-01-23 18:00' };
  await site.start(await site.whileWorking(dates.press('Preview', later)));
  expect(await site.rows()).toMatchObject([
    { reason: PLAN.reason, outage: { from: Date.parse('2027-01-23T05:00Z'), stopServers: true } },
  ]);

  await site.reach(13, '09:00');
  const callOff = await (await site.open('/maintenances/rack-a')).follow('Call off…');
  expect(callOff.text).toContain('hv3 and hv4 will not be taken out.');
  expect((await site.open('/nights')).text).toMatch(
    /Coming nights.*Fri 22 Jan.*An outage of rack-a lasts.*db-1/,
  );
  expect((await callOff.press('Call off')).text).not.toMatch(/will be (moved|shut down)|Call off…/);
  await site.skip(MINUTE_MS);
  await site.pass(10 * MINUTE_MS);
  expect(await site.rows()).toEqual([]);
  expect((await site.open('/maintenances')).text).toMatch(
    /Past maintenance.*rack-a.*The outage was called off/,
  );
});

it('the shutdowns of an urgent outage begin when its hosts are disabled, and not before its request', async () => {
  const site = await openConsole();
  await site.drain('rack-a', { from: '20m', until: '2h', ignoreLimits: true, outsideWindow: true });

  const { text } = await site.open('/maintenances/rack-a');

  expect(text).toMatch(/No new servers from(.+?)Shutdowns begin\1Ready/);
});
