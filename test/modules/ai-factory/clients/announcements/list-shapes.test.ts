/** The vendor's words reach operators in every shape that Mailman and Sympa give a mail. */
import { describe, expect, it } from 'vitest';
import type { Channel } from '../../../../../src/modules/ai-factory/announcements/channel.ts';
import { readAnnouncement } from '../../../../../src/modules/ai-factory/announcements/read-announcement.ts';
import { mailReader } from '../../../../../src/modules/ai-factory/clients/announcements/read-mail.ts';
import { bundle, channel, FOOTER, mail, pinned, releaseText, signer, type Wanted } from './mails.ts';

const SUBJECT = '[ai-factory-announce] AI Factory 2.4.9 released';
const WARNING = 'Drain every GPU node first.';
const TEXT = releaseText('2.4.9', WARNING);
const VENDOR = 'release@ai-factory.example';
const SUPPORT = 'support@ai-factory.example';
const POSTING = 'ai-factory-announce@lists.ai-factory.example';
const USERS = 'ai-factory-users@lists.ai-factory.example';
const MUNGED = { From: `Releases via ai-factory-announce <${POSTING}>`, 'Reply-To': VENDOR };
const NEIGHBOR = 'bob@lists.ai-factory.example';
const BOTH_LISTS = { ...channel, lists: [...channel.lists, 'ai-factory-users.lists.ai-factory.example'] };

type Part = { readonly type: string; readonly body: string };

const plain = (body: string): Part => ({ type: 'text/plain; charset=utf-8', body });
const html = (text: string): Part => ({
  type: 'text/html',
  body: text
    .split('\n')
    .map((line) => `<p>${line}</p>`)
    .join(''),
});
const [HEAD, FOOT] = [plain('This list is moderated.'), plain(FOOTER)];
const LOGO = { type: 'image/png', body: 'x' };

function multipart(subtype: string, ...parts: readonly Part[]): Part {
  const boundary = `${subtype}-${parts.reduce((length, { body }) => length + body.length, 0)}`;
  const body = parts.map((part) => `--${boundary}\nContent-Type: ${part.type}\n\n${part.body}\n`).join('');
  return { type: `multipart/${subtype}; boundary="${boundary}"`, body: `${body}--${boundary}--\n` };
}

function inner(part: Part, subject = SUBJECT): Part {
  return { type: 'message/rfc822', body: mail({ subject, ...part }).toString() };
}

async function read(wanted: Wanted, by: Channel = channel) {
  return readAnnouncement(await mailReader(by)({ raw: mail({ subject: SUBJECT, ...wanted }) }), by);
}

describe('an announcement', () => {
  const BOTH = multipart('alternative', plain(TEXT), html(TEXT));

  it.each<[string, Part]>([
    ['HTML with a footer', multipart('mixed', html(TEXT), FOOT)],
    ['HTML between a header and a footer', multipart('mixed', HEAD, html(TEXT), FOOT)],
    ['text with a footer in HTML', multipart('mixed', plain(TEXT), html(FOOTER))],
    ['alternatives with a footer', multipart('mixed', BOTH, FOOT)],
    ['HTML with an image and a footer', multipart('mixed', multipart('related', html(TEXT), LOGO), FOOT)],
    [
      'an empty alternative with a footer',
      multipart('mixed', multipart('alternative', plain(''), html(TEXT)), FOOT),
    ],
    ['an empty alternative with an appended footer', multipart('alternative', FOOT, html(TEXT + FOOTER))],
    ['a wrapped mail', inner(plain(TEXT))],
    ['a wrapped mail whose subject has no prefix', inner(BOTH, 'AI Factory 2.4.9 released')],
    ['a wrapped mail after an explanation', multipart('mixed', HEAD, inner(html(TEXT)))],
    ['a wrapped mail with a footer', multipart('mixed', inner(BOTH), FOOT)],
  ])('is read whole, and once, from %s', async (_, part) => {
    const announcement = await read({ ...part, fields: MUNGED });

    expect(announcement).toMatchObject({ kind: 'release', url: bundle('2.4.9'), refusedLinks: [] });
    expect(announcement.text?.split(WARNING)).toHaveLength(2);
  });

  it('keeps its signature when it is wrapped', async () => {
    const vendor = await signer();
    const signed = await vendor.parts(`Content-Type: text/plain\n\n${TEXT}`);

    expect(
      await read({ ...multipart('mixed', inner(signed), FOOT), fields: MUNGED }, pinned(vendor)),
    ).toMatchObject({
      kind: 'release',
      author: { state: 'signed' },
      text: expect.stringContaining(WARNING),
    });
  });

  it("does not take a mail that the vendor has forwarded for the vendor's words", async () => {
    const forwarded = multipart('mixed', plain('Is this genuine?'), inner(plain(TEXT), 'A download for you'));

    const announcement = await read(forwarded);

    expect(announcement.url).toBeUndefined();
    expect(announcement.text).not.toContain(WARNING);
  });
});

it.each<[string, Wanted['fields'], boolean]>([
  ['Mailman 3, with replies to support', { 'Reply-To': SUPPORT, Cc: VENDOR, 'X-MailFrom': VENDOR }, true],
  ['Mailman, which adds the author to the replies', { 'Reply-To': `${SUPPORT}, ${VENDOR}` }, true],
  ['Mailman, with replies to the list', { 'Reply-To': POSTING, Cc: VENDOR }, true],
  ['Mailman, with replies to another list', { 'Reply-To': USERS, Cc: VENDOR }, true],
  ['Mailman 3, with replies to another list', { 'Reply-To': USERS, Cc: VENDOR, 'X-MailFrom': VENDOR }, true],
  ['nobody, with replies to another list', { 'Reply-To': USERS }, false],
  [
    'a subscriber, with replies to another list',
    { 'Reply-To': USERS, Cc: `${VENDOR}, x@other.example` },
    false,
  ],
  [
    'a subscriber whom the list has recorded',
    { 'Reply-To': USERS, Cc: VENDOR, 'X-MailFrom': 'x@other.example' },
    false,
  ],
  [
    'a subscriber who asks for replies to another list',
    { 'Reply-To': `${USERS}, x@other.example`, Cc: VENDOR },
    false,
  ],
  ['Sympa, with replies to support', { 'Reply-To': SUPPORT, 'X-Original-From': VENDOR }, true],
  ['a subscriber who has the vendor in Cc', { 'Reply-To': 'x@other.example', Cc: VENDOR }, false],
  [
    'a subscriber, with replies to the list',
    { 'Reply-To': POSTING, Cc: `${VENDOR}, x@other.example` },
    false,
  ],
  ['a subscriber who has added a field', { 'Reply-To': 'x@other.example', 'X-MailFrom': VENDOR }, false],
  ['somebody on the host of the list, who has the vendor in Cc', { 'Reply-To': NEIGHBOR, Cc: VENDOR }, false],
  ['somebody on that host, who has added a field', { 'Reply-To': NEIGHBOR, 'X-MailFrom': VENDOR }, false],
  ['somebody on that host, with replies to the vendor', { 'Reply-To': `${VENDOR}, ${NEIGHBOR}` }, false],
  ['support, who has the vendor in Cc', { 'Reply-To': SUPPORT, Cc: VENDOR }, false],
  ['support, with replies to the vendor', { 'X-MailFrom': SUPPORT }, false],
])('finds the author of a mail with the address of the list: %s', async (_, fields, isTrusted) => {
  const { kind, untrusted } = await read({ ...plain(TEXT), fields: { ...MUNGED, ...fields } }, BOTH_LISTS);

  expect([kind, untrusted?.why]).toEqual(
    isTrusted
      ? ['release', undefined]
      : ['ignore', expect.stringContaining('the list has replaced the sender’s address')],
  );
});

it.each([
  [VENDOR, 'add ai-factory-users.lists.ai-factory.example to `lists`'],
  ['x@other.example', 'does not show that its author is listed'],
])('asks for the list in Reply-To only if naming it would help, with %s in Cc', async (Cc, words) => {
  const { kind, untrusted } = await read({ ...plain(TEXT), fields: { ...MUNGED, 'Reply-To': USERS, Cc } });

  expect([kind, untrusted?.why]).toEqual(['ignore', expect.stringContaining(words)]);
});

it('does not take a colleague of the vendor for a list, if the list is in the vendor’s own domain', async () => {
  const list = 'announce@ai-factory.example';
  const fields = { From: list, To: list, 'List-Id': '<announce.ai-factory.example>', Cc: VENDOR };
  const kindWith = async (replyTo: string) =>
    (
      await read(
        { ...plain(TEXT), fields: { ...fields, 'Reply-To': replyTo } },
        { ...channel, lists: ['announce.ai-factory.example'] },
      )
    ).kind;

  expect([await kindWith(VENDOR), await kindWith(SUPPORT)]).toEqual(['release', 'ignore']);
});
