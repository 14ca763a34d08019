import { webUrl } from '../../config/schema-parts.ts';
import { defineChannelType } from '../channel-type.ts';
import { type ChatMessage, fitChatMessage, LINK } from '../chat-message.ts';

export default defineChannelType({
  isChat: true,
  schema: (site) =>
    webUrl(site).describe('The URL of a Slack incoming webhook, usually as a secret reference'),
  destination: (url) => url.reveal(),
  request: (url, message) => ({ url: url.reveal(), body: slackMessage(message) }),
});

function slackMessage(message: ChatMessage): object {
  const { subject, text, url } = fitChatMessage(message);
  const plain = (words: string): string =>
    words.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;').replaceAll('```', "'''");
  const lines = [`*${plain(subject)}*`, '```', plain(text), '```', ...(url ? [`<${url}|${LINK}>`] : [])];
  return { text: lines.join('\n'), unfurl_links: false };
}
