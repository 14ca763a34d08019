/** Sixty days on a real Pakiti in which most servers update themselves. The figures are checked against the machines. */
import { expect, it, onTestFinished } from 'vitest';
import { BREAKERS } from '../../../src/core/breakers/breakers.ts';
import { readPatchReport } from '../../../src/modules/patching/actions/read-patch-report.ts';
import { openPakiti } from '../../../src/modules/patching/feeds/pakiti/feed.ts';
import { look, PatchedSite, rowsOf } from '../../modules/patching/support/patching.ts';
import { dayAfter } from '../../modules/patching/support/polls.ts';
import { openTestBed } from '../../support/engine.ts';
import { CVE, type Machine } from './pakiti/machines.ts';
import { HAS_PAKITI, type RealPakiti, startRealPakiti } from './pakiti/server.ts';

/** The day on which each CVE is published. */
const PUBLISHED = { [CVE.openssl]: 0, [CVE.sudo]: 9, [CVE.bash]: 23, [CVE.curl]: 24, [CVE.git]: 50 };
/** How many days each server takes to install a fix. The slow ones come first in Pakiti's list. */
const DELAYS = [20, 9, 6, 4, 2, 2, 2, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1];
const DAYS_TO_FIX = 14;
/** In an extra poll on this day, PHP ends the list at the second host. All hosts have the same CVE then. */
const CUT_DAY = 50;

const MACHINES = DELAYS.map((_, n): Machine => {
  const name = `vm${n + 10}`;
  return {
    id: name,
    name,
    hostname: `${name}.novalocal`,
    address: `192.0.2.${n + 1}`,
    owner: 'alice',
    system: 'debian',
    isReporting: true,
    holes: new Set(),
    reports: [],
  };
});

/** The figures that operators should see. A fix counts once the poll of the next day has confirmed it. */
function truthOn(day: number) {
  const found = Object.values(PUBLISHED)
    .filter((published) => published <= day)
    .flatMap((published) => DELAYS.map((delay, server) => ({ server, published, delay })));
  const open = found.filter(({ published, delay }) => published + delay >= day);
  const times = found.flatMap((one) => (open.includes(one) ? [] : one.delay)).toSorted((a, b) => a - b);
  const middle = (times.length - 1) / 2;
  return {
    servers: new Set(open.map(({ server }) => server)).size,
    found: found.length,
    open: open.length,
    overdue: open.filter(({ published }) => day - published > DAYS_TO_FIX).length,
    patched: times.length,
    patchedLate: times.filter((days) => days > DAYS_TO_FIX).length,
    closedOtherwise: 0,
    medianDays: times.length === 0 ? null : (times[Math.floor(middle)]! + times[Math.ceil(middle)]!) / 2,
    maxDays: times.at(-1) ?? null,
  };
}

async function sendReports(pakiti: RealPakiti, day: number): Promise<void> {
  for (const [n, machine] of MACHINES.entries()) {
    const holes = Object.entries(PUBLISHED).flatMap(([cve, published]) =>
      day < published + DELAYS[n]! ? cve : [],
    );
    await pakiti.report({ ...machine, holes: new Set(holes) }, dayAfter(day - 3 / 24));
  }
  const known = Object.keys(PUBLISHED).filter((cve) => PUBLISHED[cve]! <= day);
  await pakiti.setTags(new Map(known.map((cve) => [cve, 'High'])), dayAfter(0));
}

it.skipIf(!HAS_PAKITI)(
  'operators get the right counts and times to patch on each of 60 days (needs PAKITI_SERVER, PHP and MariaDB)',
  { timeout: 900_000 },
  async () => {
    await using pakiti = await startRealPakiti();
    const testBed = await openTestBed();
    onTestFinished(() => testBed.close());
    const site = new PatchedSite('counts', ...MACHINES.map(({ id }) => id));
    site.source = openPakiti('pakiti', { url: pakiti.url, timezone: 'UTC', now: () => site.now });
    const daemon = await site.process(testBed, { speed: 20 });
    const { control } = daemon.engine;

    for (let day = 0; day < 60; day += 1) {
      site.now = dayAfter(day);
      await sendReports(pakiti, day);
      const { report } = await look(daemon);

      const context = { control, now: site.now, config: { jobs: {}, timezone: 'UTC' } };
      const { total } = await readPatchReport({ period: '90d' }, context);
      const shown = /(\d+) ha(?:s|ve) open findings/.exec(report!.lines!.join(' '))?.[1] ?? 0;
      expect.soft({ ...total, servers: Number(shown) }, `day ${day}`).toMatchObject(truthOn(day));
      expect.soft(await rowsOf(daemon, BREAKERS.name), `day ${day}`).toEqual({});
      if (day === CUT_DAY) await expectCutToBeNoticed();
    }

    async function expectCutToBeNoticed(): Promise<void> {
      await pakiti.sql(
        "create table Saved select id, lastReportId from Host; update Host set lastReportId = null where hostname like 'vm11%'",
      );
      site.now = dayAfter(CUT_DAY + 0.1);
      expect.soft((await look(daemon)).report?.lines?.join(' ')).toContain('the list is cut off');
      await pakiti.sql('update Host join Saved using (id) set Host.lastReportId = Saved.lastReportId');
    }
  },
);
