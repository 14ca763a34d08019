/** Stories of hosts that fail without harming a guest: they cannot install, they stay up, or every tenth does not boot. */
import { formatCount } from '../../../src/common/format.ts';
import type { RebootFault } from '../../../src/simulation/cloud/faults.ts';
import { Agenda } from '../promises/agenda.ts';
import { logged } from '../promises/checker/check.ts';
import type { Site } from '../promises/site/site.ts';
import type { Outcome } from './cells.ts';
import { judgeItems } from './judge-items.ts';
import {
  isPatched,
  listen,
  openSmallSite,
  passNight,
  publish,
  readStops,
  type Trace,
  type Update,
} from './small-site.ts';
import { WAYS_IN, workEveryNight } from './ways-in.ts';

interface FailureStory {
  /** Default: 6, of one kind and with one guest each. */
  readonly hosts?: number;
  readonly update: Update;
  readonly nights: number;
  /** How many hosts are out of service at the end, and how many others have the update. */
  readonly failed: number;
  readonly patched: number;
  readonly stop?: RegExp;
  prepare(site: Site): void;
}

const BROKEN_PACKAGE = { nights: 2, failed: 2, patched: 0, prepare: spoilInstallations };
const ONE_HOST = { nights: 2, failed: 1, patched: 5 };

const STORIES = {
  'no host can install a kernel': { ...BROKEN_PACKAGE, update: 'a kernel', stop: /^kernel / },
  'no host can install QEMU': { ...BROKEN_PACKAGE, update: 'QEMU alone', stop: /^update qemu/ },
  'no host of a parallel campaign can install a kernel': {
    ...BROKEN_PACKAGE,
    update: 'a kernel',
    stop: /^kernel /,
    prepare(site) {
      WAYS_IN['a parallel campaign'].prepare(site);
      spoilInstallations(site);
    },
  },
  'an own command fails on every host': {
    ...BROKEN_PACKAGE,
    update: 'an own command',
    stop: /^update changes of /,
    prepare: ({ options }) => Object.assign(options, { update: 'false' }),
  },
  'the first host cannot install a kernel': {
    ...ONE_HOST,
    update: 'a kernel',
    prepare(site) {
      listen(site, (event) => {
        if (event.what !== 'cordoned' || logged(site, 'cordoned').length > 1) return;
        Object.assign(site.world.named(event.hypervisor).packages!, { fault: 'installation fails' });
      });
    },
  },
  'the first host ignores its reboot': firstReboot('ignored'),
  'the first host refuses its reboot': firstReboot('denied'),
  'a tenth of all reboots fail': {
    hosts: 34,
    update: 'a kernel',
    nights: 4,
    failed: 3,
    patched: 27,
    stop: /^kernel /,
    prepare: (site) => spoilReboots(site, 'never back', (nth) => nth % 10 === 0),
  },
} satisfies Record<string, FailureStory>;

export const FAILURE_CELLS = (Object.keys(STORIES) as (keyof typeof STORIES)[]).map(
  (failure) => ({ of: 'a story of failed hosts', failure }) as const,
);

function spoilInstallations(site: Site): void {
  for (const host of site.hosts()) host.packages = { ...host.packages, fault: 'installation fails' };
}

function firstReboot(fault: RebootFault): FailureStory {
  const prepare = (site: Site): void => spoilReboots(site, fault, (nth) => nth === 1);
  return { ...ONE_HOST, update: 'a kernel', prepare };
}

function spoilReboots(site: Site, fault: RebootFault, isHit: (nth: number) => boolean): void {
  listen(site, (event) => {
    if (event.what === 'cordoned' && isHit(logged(site, 'cordoned').length))
      site.world.state.faults.reboots[event.hypervisor] = fault;
  });
}

export async function playFailureStory(cell: (typeof FAILURE_CELLS)[number], trace: Trace): Promise<Outcome> {
  const { hosts = 6, stop, ...story }: FailureStory = STORIES[cell.failure];
  await using site = await openSmallSite([{ kind: 'intel', hosts, guestsOnEach: 1 }], 'OVN', trace);
  const agenda = new Agenda(site);
  workEveryNight(site);
  await publish(site, story.update);
  story.prepare(site);
  await site.reload();
  for (let night = 0; night < story.nights; night += 1) await passNight(site, agenda);
  await site.show(['status']);

  const stops = (await readStops(site)).map(({ name }) => name);
  const failed = site.hosts().filter(({ disabled }) => disabled).length;
  const patched = site.hosts().filter(({ name, disabled }) => !disabled && isPatched(site, name)).length;
  const isStoppedRightly = stop ? stops.length === 1 && stop.test(stops[0]!) : stops.length === 0;
  const faults = [
    failed !== story.failed && `${formatCount(story.failed, 'host')} should have failed`,
    patched !== story.patched && `${formatCount(story.patched, 'host')} should have been patched`,
    !isStoppedRightly && `it should have stopped ${stop?.source ?? 'nothing'}`,
  ];
  return {
    cost: `${failed} failed, ${patched} patched`,
    stops,
    faults: [...faults.filter((fault) => fault !== false), ...(await judgeItems(site))],
  };
}
