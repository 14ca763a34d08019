import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import type { Clients } from '../../../../../src/core/context.ts';
import { fingerprintRings } from '../../../../../src/modules/hypervisors/harm/trial/find-trial.ts';
import { inspectTrials } from '../../../../../src/modules/hypervisors/harm/trial/steps/inspect-trials.ts';
import type { WatchedBoot } from '../../../../../src/modules/hypervisors/tables/watched-machines.ts';
import { server } from '../../../../support/builders.ts';
import { hoursAgo, NOW, watched } from '../../support/watched-machines.ts';

const RULES = { rings: [{ hypervisors: 2 }, 'all' as const], ringDays: 3 };

/** `guests` says how many hours ago each server on the host was created. */
async function look(name: string, boot: Partial<WatchedBoot>, guests: number[], now = NOW) {
  const changes = await inspectTrials({ optionsOf: () => RULES } as unknown as Clients, {
    boots: new Map([[name, watched(boot).boot!]]),
    servers: guests.map((hours) => ({ ...server('web', name), createdAt: hoursAgo(hours) })),
    watchList: new Map(),
    readHosts: async () => new Map(),
    now,
  });
  return changes.map(({ change }) => change);
}

it('counts the guests of an empty host until they were last seen', async () => {
  const boot = { guestsSince: hoursAgo(30) };
  await look('seen', boot, [30], hoursAgo(25));

  expect(await look('seen', boot, [])).toEqual([
    { earlierGuests: [{ from: hoursAgo(30), until: hoursAgo(25) }] },
  ]);
});

it.for<[string, number, number]>([
  ['from its creation', 2, 2],
  ['from now, if it is older than the last guest', 25, 0],
])('counts the new guest of an emptied host %s', async ([, createdHours, hours]) => {
  const earlierGuests = [{ from: hoursAgo(30), until: hoursAgo(20) }];

  expect(await look('refilled', { earlierGuests }, [createdHours])).toEqual([
    { guestsSince: hoursAgo(hours) },
  ]);
});

it.for<[string, string | undefined, number[]]>([
  ['follows an edit of the rings', fingerprintRings({ ...RULES, ringDays: 1 }), [3 * DAY_MS]],
  ['stays as a campaign has set it while the site changes nothing', fingerprintRings(RULES), []],
  ['stays as an earlier release has stored it', undefined, []],
])('a trial %s', async ([, siteRings, expected]) => {
  const changes = await look('edited', { siteRings, trial: { hosts: 2, guestsMs: DAY_MS } }, []);

  expect(changes.map(({ trial }) => trial?.guestsMs)).toEqual(expected);
});
