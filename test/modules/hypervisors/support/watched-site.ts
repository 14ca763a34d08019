/** A site with a standing rule, a real schedule and the daemon's watch over its deadlines, in virtual time. */
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { SHOW_STATUS } from '../../../../src/core/actions/status.ts';
import { deadlineWatch } from '../../../../src/modules/hypervisors/watch/watch-deadlines.ts';
import { keepWatch } from '../../../../src/modules/hypervisors/watch/watch-loop.ts';
import { type Edit, openConfiguredSite } from '../../../support/campaigns/configured-site.ts';
import { OPERATOR, smallFleet } from '../../../support/campaigns/patch-site.ts';

export const NIGHTLY = { open: '22:00', startBy: '04:00', backBy: '05:00' };
export const KIM = { by: 'kim', why: 'change freeze' };

const TICK_MS = 4 * HOUR_MS;

/** It starts at noon on Monday 11 January 2027. Campaigns run from Monday to Thursday at 22:30. */
export async function openWatchedSite(edit: Edit = {}, fleet = smallFleet({ hypervisors: 2, each: 1 })) {
  const top = {
    dryRun: false,
    patchWithin: '14d',
    operators: { mail: [OPERATOR] },
    windows: { nightly: NIGHTLY },
  };
  const job = { window: 'nightly', schedule: '30 22 * * mon-thu' };
  const options = {
    install: 'needed',
    limit: 10,
    pollMs: 60_000,
    owners: { ask: true, otherwise: 'restart' },
  };
  const site = await openConfiguredSite(
    { top: { ...top, ...edit.top }, job: { ...job, ...edit.job }, options: { ...options, ...edit.options } },
    fleet,
    { followsSchedule: true },
  );
  // GPU servers do not end by themselves.
  site.world.state.events.length = 0;
  /** What operators have received, each with the day of the month on which it was sent. */
  const operatorMails: { day: number; subject: string; text: string }[] = [];

  return {
    ...site,
    operatorMails,
    offer(kernel: string): void {
      for (const host of site.hosts)
        host.packages = { ...host.packages, mirror: { ...host.packages?.mirror, kernel } };
    },
    async passDays(days: number): Promise<void> {
      for (const end = site.world.now + days * DAY_MS; site.world.now < end;) {
        await keepWatch(site.background(), deadlineWatch).work();
        const day = new Date(site.world.now).getUTCDate();
        await site.pass(Math.min(TICK_MS, end - site.world.now));
        const mails = (await site.mails()).filter(({ to }) => to.includes(OPERATOR));
        for (const { subject, text } of mails.slice(operatorMails.length))
          operatorMails.push({ day, subject, text });
      }
    },
    checks: () => site.engine.runs.latest('watch-deadline', 100),
    /** The lines of `nightshift status` by their labels, and the commands that its items suggest. */
    async status() {
      const { facts, needs } = await SHOW_STATUS.run({}, site.context());
      const lines = Object.fromEntries(facts.map(({ label, text }) => [label, text]));
      return { lines, commands: needs.map(({ command }) => command) };
    },
  };
}
