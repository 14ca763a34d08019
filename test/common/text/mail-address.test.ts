import addressparser from 'nodemailer/lib/addressparser';
import { expect, it } from 'vitest';
import { isMailAddress } from '../../../src/common/text/mail-address.ts';

function isSendable(text: string): boolean {
  const entries = addressparser(text);
  return entries.length === 1 && Boolean(entries[0]?.address);
}

it.each([
  'root@localhost',
  "o'neil+cloud@example.org",
  'jörg@bücher.example',
  'ann..b.@example.org',
  'ann@example.org.',
  '"ops"@example.org',
  'root@[10.0.0.1]',
  'root@[IPv6:::1]',
])('accepts %j', (text) => {
  expect([isMailAddress(text), isSendable(text)]).toEqual([true, true]);
});

it.each([
  '.ann@example.org',
  'ann@example..org',
  'ann@.example.org',
  '"ann@example.org"',
  'ann,bob@example.org',
  'mailto:ann@example.org',
  'ann\u200b@example.org',
])('refuses %j, to which no mail could be sent', (text) => {
  expect([isMailAddress(text), isSendable(text)]).toEqual([false, false]);
});

it.each(['Xa@e.org', 'aXb@e.org', 'aX@e.org', 'a@Xe.org', 'a@eX.org', 'a@e.X', 'a@e.orgX'])(
  'accepts nothing of the form %s that nodemailer refuses',
  (form) => {
    // Latin letters and accents, punctuation, CJK punctuation, and wide forms.
    const addresses = [0, 0x200, 0x2000, 0x2400, 0x3000, 0xfe00].flatMap((first) =>
      Array.from({ length: 0x200 }, (_, n) => form.replace('X', () => String.fromCodePoint(first + n))),
    );

    expect(addresses.filter((text) => isMailAddress(text) && !isSendable(text))).toEqual([]);
  },
);
