/** The channel type `matrix`: a room on a Matrix homeserver. */
import { createHash } from 'node:crypto';
import { z } from 'zod';
import { escapeHtml } from '../../../common/text/escape-html.ts';
import { webFault } from '../../config/forms.ts';
import { secret, text } from '../../config/schema-parts.ts';
import { defineChannelType } from '../channel-type.ts';
import { type ChatMessage, fitChatMessage, LINK } from '../chat-message.ts';

const Room = z
  .string()
  .regex(/^!\S+$/, { error: 'must be the id of a room in quotes, as in "!abc:example.org", not an alias' });

export default defineChannelType({
  isChat: true,
  schema: (site) =>
    z
      .strictObject({
        url: text(webFault).describe('The URL of the Matrix homeserver'),
        room: Room.describe(
          'The ID of a Matrix room that the sending account has joined, in quotes, such as "!abc:example.org"',
        ),
        token: secret(site).describe('The access token of the sending account, as a secret reference'),
      })
      .describe('The Matrix room to which notifications are sent'),
  destination: ({ room }) => room,
  request: (matrix, message) => ({
    method: 'PUT',
    url: matrixUrl(matrix, message.id),
    headers: { authorization: `Bearer ${matrix.token.reveal()}` },
    body: matrixMessage(message),
  }),
});

function matrixMessage(message: ChatMessage): object {
  const { subject, text, url } = fitChatMessage(message);
  const link = url ? `<a href="${escapeHtml(url)}">${LINK}</a>` : '';
  return {
    // Clients do not notify people of an `m.notice`.
    msgtype: 'm.text',
    body: [subject, text, ...(url ? [url] : [])].join('\n\n'),
    format: 'org.matrix.custom.html',
    formatted_body: `<strong>${escapeHtml(subject)}</strong><pre>${escapeHtml(text)}</pre>${link}`,
    'm.mentions': {},
  };
}

/** Where to PUT a message. Its id becomes the transaction id, by which the homeserver recognizes a retry. */
function matrixUrl({ url, room }: { readonly url: string; readonly room: string }, id: string): string {
  const transaction = createHash('sha256').update(id).digest('hex');
  return `${url.replace(/\/+$/, '')}/_matrix/client/v3/rooms/${encodeURIComponent(room)}/send/m.room.message/${transaction}`;
}
