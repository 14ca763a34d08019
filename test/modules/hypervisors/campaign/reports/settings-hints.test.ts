/** The hints of a dry run about slow settings. */
import { expect, it } from 'vitest';
import { settingsHints } from '../../../../../src/modules/hypervisors/campaign/reports/settings-hints.ts';

it.each([
  [{ ready: 20, unwaited: 4, limit: 5, maxWaiting: 1 }, []],
  [
    { ready: 54, unwaited: 0, limit: 5, maxWaiting: 1 },
    [/^With limit=5, these 54 hypervisors need at least 11 runs\./],
  ],
  [{ ready: 54, unwaited: 20, limit: 60, maxWaiting: 1 }, [/^With maxWaiting=1, the 20 hypervisors whose/]],
  [{ ready: 0, unwaited: 20, limit: 5, maxWaiting: 0 }, []],
])(
  'points out the settings that slow down a reboot campaign, given %j',
  ({ ready, unwaited, ...options }, hints) => {
    const later = Array.from({ length: ready }, (_, i) => `hv${i}`);

    expect(settingsHints({ order: [], waits: [], held: [], later, unwaited }, options)).toEqual(
      hints.map((hint) => expect.stringMatching(hint)),
    );
  },
);
