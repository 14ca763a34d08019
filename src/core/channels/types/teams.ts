import { webUrl } from '../../config/schema-parts.ts';
import { defineChannelType } from '../channel-type.ts';
import { type ChatMessage, fitChatMessage, LINK } from '../chat-message.ts';

export default defineChannelType({
  isChat: true,
  schema: (site) =>
    webUrl(site).describe('The webhook URL of a Microsoft Teams workflow, usually as a secret reference'),
  destination: (url) => url.reveal(),
  request: (url, message) => ({ url: url.reveal(), body: teamsMessage(message) }),
});

/** An Adaptive Card for a workflow's webhook. Unlike a TextBlock, a TextRun is not Markdown. */
function teamsMessage(message: ChatMessage): object {
  const { subject, text, url } = fitChatMessage(message);
  const block = (run: object, spacing: string): object => ({
    type: 'RichTextBlock',
    spacing,
    inlines: [{ type: 'TextRun', ...run }],
  });
  const lines = text
    .split('\n')
    .flatMap((line, i, all) =>
      line === '' ? [] : [block({ text: line, fontType: 'Monospace' }, all[i - 1] ? 'None' : 'Default')],
    );
  const content = {
    type: 'AdaptiveCard',
    version: '1.2',
    msteams: { width: 'Full' },
    body: [block({ text: subject, weight: 'Bolder' }, 'Default'), ...lines],
    ...(url && { actions: [{ type: 'Action.OpenUrl', title: LINK, url }] }),
  };
  return {
    type: 'message',
    attachments: [{ contentType: 'application/vnd.microsoft.card.adaptive', content }],
  };
}
