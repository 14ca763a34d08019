/** One value in place of a list, and other spellings of fixed words, by every way in. */

import { expect, it } from 'vitest';
import { z } from 'zod';
import { asMeant } from '../../src/common/as-meant.ts';
import { valuesOf } from '../../src/core/actions/job-options.ts';
import { configuredOptionsSchema } from '../../src/core/config/schemas/jobs.ts';
import { parseSite } from '../../src/modules/hypervisors/options/site.ts';

const Texts = z.array(z.string());

it.each<[string, z.ZodType, unknown]>([
  ['several names', Texts, 'hv1,hv2'],
  ['a command line', Texts, 'systemctl restart nova'],
  ['a template', Texts, '{{hosts}}'],
  ['an empty text', Texts, ''],
  ['a text where both are allowed', z.union([Texts, z.string()]), 'hv1'],
  ['what a fallback accepts', Texts.catch([]), 'hv1'],
  ['what another form accepts', z.union([z.strictObject({ a: Texts }), z.object({})]), { a: 'hv1' }],
  ['words that differ only in case', z.enum(['m', 'M']), 'M'],
])('leaves %s as it is', (_, schema, value) => {
  expect(asMeant(schema, value)).toEqual(value);
});

it('reads the options of a job alike in the configuration, in commands and in forms', () => {
  const schema = z.object({ avoid: Texts.default([]), days: z.array(z.enum(['mon', 'tue'])) });
  const meant = { avoid: ['hv1'], days: ['mon', 'tue'] };

  expect(valuesOf({ avoid: ['hv1'], days: ['Mon', 'tuesday'] }, schema)).toEqual(meant);
  expect(configuredOptionsSchema(schema).parse({ avoid: 'hv1', days: ['Mon', 'tuesday'] })).toEqual(meant);
});

it('gives commands that read the raw file the same settings as the daemon', () => {
  const siteWith = (days: unknown, avoid: unknown) =>
    parseSite(
      {
        windows: { w: { open: '1:00', startBy: '2:00', backBy: '3:00', days } },
        jobs: { 'reboot-hypervisors': { window: 'w', options: { avoid } } },
      },
      'UTC',
    );

  expect(siteWith('Mon', 'hv1')).toMatchObject({
    rules: { avoid: ['hv1'] },
    fingerprints: siteWith(['mon'], ['hv1']).fingerprints,
  });
});
