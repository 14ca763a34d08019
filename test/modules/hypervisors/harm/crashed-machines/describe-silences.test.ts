/** The all-clear says which machines it is about, because others may still be silent. */
import { expect, it } from 'vitest';
import type { MachineSilence } from '../../../../../src/modules/hypervisors/harm/crashed-machines/crashes.ts';
import {
  endOfSilenceMail,
  silenceMail,
} from '../../../../../src/modules/hypervisors/harm/crashed-machines/describe-silences.ts';

it.each([1, 3, 34, 700])('names each of %i machines once, up to fifty', (length) => {
  const names = Array.from({ length }, (_, i) => `hv${100 + i}`);
  const ended = names.map((name) => ({ name, at: 0, endedAt: 60_000 }) as MachineSilence);

  const { text } = endOfSilenceMail({ operators: ['ops@example.org'], zone: 'UTC' }, ended, {
    closed: [],
    areOthersSilent: true,
  });

  expect(text.match(/hv\d+/g)).toEqual(names.slice(0, 50));
});

it('a host that joins a reported outage gets one sentence', () => {
  const [first, further] = ['hv1', 'hv2'].map((name) => ({ name, at: 0, isShared: true }) as MachineSilence);

  const { text } = silenceMail({ operators: [] }, [further!], {
    incidents: { key: 'attention' },
    known: [first!],
  });

  expect(text).toBe('The fault that Nightshift has reported also affects hv2.\n');
});
