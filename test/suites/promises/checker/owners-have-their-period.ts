/** Promise 3: an owner has her whole period to patch a server, from the day on which her first notice has left. */
import { memoizeWeakly } from '../../../../src/common/memoize.ts';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { FIRST_SCAN, PERIOD_DAYS } from '../events/first-notices.ts';
import type { Site } from '../site/site.ts';
import { mentions } from '../wording.ts';
import { type Case, type Checks, stamp } from './check.ts';

interface AboutServer {
  readonly server: { readonly id: string; readonly name: string };
}

const END_OF_WORK_MS = 17 * HOUR_MS;

/** They wait for the next judgement. */
const casesOf = memoizeWeakly<Site, Record<'late' | 'told', Case[]>>(() => ({ late: [], told: [] }));

export const OWNERS_HAVE_THEIR_PERIOD: Checks = {
  *'no owner is called late before she has had her period'({ site }) {
    yield* casesOf(site).late.splice(0);
  },
  *'the first notice names the end of her period, and that date stays'({ site }) {
    yield* casesOf(site).told.splice(0);
  },
};

export async function readOwnersPeriods(site: Site): Promise<void> {
  const { late, told } = casesOf(site);
  const { findings } = await site.readJson<{ findings: (AboutServer & { state: string; due: string })[] }>(
    '/findings',
  );
  const report = await site.readJson<{ late: AboutServer[] }>('/patch-report?period=90d');
  for (const { server, state, due } of findings) {
    const [first, ...later] = noticesAbout(site, server.id);
    const end =
      first === undefined ? Infinity : first.at - (first.at % DAY_MS) + PERIOD_DAYS * DAY_MS + END_OF_WORK_MS;
    const isCalledLate =
      state === 'overdue' ||
      report.late.some((row) => row.server.id === server.id) ||
      [first, ...later].some((mail) => /overdue/i.test(mail?.subject ?? ''));
    if (isCalledLate)
      late.push({
        isKept: end <= site.world.now,
        fault: `${server.name} is called late before its owner's period has ended`,
      });
    if (first === undefined) continue;
    // As in `Fri 4 Dec`.
    const day = stamp(end)
      .replace(/ 0(\d) /, ' $1 ')
      .slice(0, -6);
    told.push({
      isKept: first.subject.includes(day) && Date.parse(due) === end,
      fault: `The period for ${server.name} ends on ${stamp(end)}, but it is due on ${due}, and its notice said "${first.subject}"`,
    });
  }
}

/** A server that is off gets no notice, so a mail about its owner's other servers does not begin its period. */
function noticesAbout({ relay, world, history, ownerOf }: Site, id: string) {
  const { from } = history.all.find(({ what }) => what === FIRST_SCAN)!;
  const server = world.server(id)!;
  const { email } = ownerOf(server);
  return relay.mails
    .filter(
      ({ to, at, messageId = '' }) =>
        to === email && at >= from && messageId.startsWith('<patch-compliance.'),
    )
    .filter(({ text }) => server.vmState !== 'stopped' || mentions(text, id));
}
