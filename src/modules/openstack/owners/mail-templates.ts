/** The mail that tells the customers of a cloud about maintenance, with an example. */
import type { MailTemplates } from '../../../core/mail/owner-mail.ts';
import type { ListMailData } from './owner-list.ts';
import { type ServiceNoticeData, ServiceNoticeSchema } from './service-notice.ts';

declare module '../../../core/mail/owner-mail.ts' {
  interface TemplateData {
    readonly 'server-list': ListMailData;
    readonly 'service-notice': ServiceNoticeData;
  }
}

const EMPTY_LIST: Omit<ListMailData, keyof ServiceNoticeData> = {
  sections: [],
  effects: '',
  withLink: '',
  withoutLink: { text: '', commands: [] },
  closing: [],
};

export default {
  'service-notice': {
    schema: ServiceNoticeSchema,
    fallback: (notice) => ({ name: 'server-list', data: { ...EMPTY_LIST, ...notice } }),
    examples: {
      complete: {
        subject: 'Cloud maintenance is complete',
        paragraphs: [['The maintenance that we announced for Tue 24 Nov 2026 22:00 UTC is complete.']],
      },
    },
  },
} satisfies Partial<MailTemplates>;
