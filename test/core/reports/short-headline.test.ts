/** A long headline is cut after three sentences, and loses none. */
import { expect, it } from 'vitest';
import { withShortHeadline } from '../../../src/core/reports/short-headline.ts';

const headline = 'hv1.example.org runs 6.1.0. 2 are due. hv3 is unknown.';
const sections = [{ key: 'scope', text: 'The rule covers the kernel.' }];

it('leaves three sentences alone, although names and versions have dots', () => {
  expect(withShortHeadline({ headline, sections })).toEqual({ headline, sections });
});

it('puts further sentences before the other sections', () => {
  const text = 'hv4 is down. hv5 is disabled.';

  expect(withShortHeadline({ headline: `${headline} ${text}`, code: 'open', sections })).toEqual({
    headline,
    code: 'open',
    sections: [{ key: 'details', text }, ...sections],
  });
});
