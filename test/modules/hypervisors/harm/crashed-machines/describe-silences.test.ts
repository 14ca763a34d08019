/** The all-clear says which machines it is about, because others may still be silent. */
import { expect, it } from 'vitest';
import type { MachineSilence } from '../../../../../src/modules/hypervisors/harm/crashed-machines/crashes.ts';
import { endOfSilenceMail } from '../../../../../src/modules/hypervisors/harm/crashed-machines/describe-silences.ts';

it.each([1, 3, 34, 700])('names each of %i machines once, up to fifty', (length) => {
  const names = Array.from({ length }, (_, i) => `hv${100 + i}`);
  const ended = names.map((name) => ({ name, at: 0, endedAt: 60_000 }) as MachineSilence);

  const { text } = endOfSilenceMail({ operators: ['ops@example.org'], zone: 'UTC' }, ended, []);

  expect(text.match(/hv\d+/g)).toEqual(names.slice(0, 50));
});
