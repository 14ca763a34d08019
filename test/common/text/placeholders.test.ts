import { expect, it } from 'vitest';
import { fillPlaceholders, placeholderNames } from '../../../src/common/text/placeholders.ts';

it.each([
  ['ping {{ host }} {{host}}', { host: 'hv01' }, 'ping hv01 hv01'],
  ['{{ host }} {{ other }}', { host: '', other: undefined }, ' {{ other }}'],
  ['{{ constructor }} {{.State}}', {}, '{{ constructor }} {{.State}}'],
  ['{{ a }} {{ b }}', { a: '{{ b }}', b: '$&' }, '{{ b }} $&'],
  ['{{{ a }}}', { a: '1' }, '{1}'],
])('fills in the placeholders of the text %j with %j', (text, values, filled) => {
  expect(fillPlaceholders(text, values)).toBe(filled);
});

it('lists the names of the placeholders in a text, ignoring incomplete ones', () => {
  expect(placeholderNames('{{ a }} {{b.c}} {{ open')).toEqual(['a', 'b.c']);
});
