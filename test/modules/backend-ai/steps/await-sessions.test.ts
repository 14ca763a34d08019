/** The last check before Backend.AI is stopped, which may come hours after the wait for its sessions. */
import { expect, it } from 'vitest';
import { WEEKDAYS } from '../../../../src/common/time/window.ts';
import { hasNewSessions } from '../../../../src/modules/backend-ai/steps/await-sessions.ts';

type Arguments = Parameters<typeof hasNewSessions>;

const times = { open: '22:00', startBy: '04:00', backBy: '05:00', days: WEEKDAYS, except: [] };
const ctx = { window: { name: 'nightly', zone: 'UTC', times }, options: { minorMinutes: 90 } };
const drain = { hop: { major: false }, skipWaitKey: 'skip' };

it.each([
  ['03:00', false],
  ['03:45', expect.stringContaining('would not finish within the maintenance window')],
])('decides at %s whether an upgrade of 90 minutes still fits into the window', async (time, expected) => {
  const scope = { now: () => new Date(`2026-11-25T${time}Z`), answer: async () => ({ answer: 'yes' }) };

  const checked = hasNewSessions(...([ctx, scope, drain] as unknown as Arguments));

  expect(await checked.catch((error: Error) => error.message)).toEqual(expected);
});
