/** Forms of the settings page: connection check, test mail, and ending a session. */

import { messageOf } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { END_SESSIONS } from '../../actions/sessions.ts';
import type { Config } from '../../config/read-config.ts';
import type { Connection } from '../../connections/check.ts';
import { type ConsoleForms, perform, subjectOf } from './form.ts';

interface ConnectionCheck {
  readonly at: Date;
  /** Missing while the check is running. */
  readonly results?: readonly Connection[];
}

/** A result holds for this daemon with these settings, so it is kept in memory and dropped by a reload. */
const checks = new WeakMap<Config, ConnectionCheck>();

export function lastConnectionCheck(config: Config): ConnectionCheck | undefined {
  return checks.get(config);
}

export const SETTINGS_FORMS: ConsoleForms = {
  'check-connections': {
    open: ({ config, now }) => ({
      title: 'Check all connections?',
      details: 'The check changes nothing and sends no mail.',
      button: 'Check connections',
      async submit() {
        void checkUnlessRunning(config, now);
        return { text: 'The check has started. Its results appear under Connections.', next: '/settings' };
      },
    }),
  },
  'test-mail': {
    open: ({ config, by }) => ({
      title: 'Send a test mail?',
      facts: [`Recipients: ${formatList(config.operators.mail)}`],
      button: 'Send the mail',
      async submit() {
        const { sendTestMail } = await import('../../connections/test-mail.ts');
        const { result, detail, fix } = await sendTestMail(config, by);
        return result === 'ok'
          ? { text: detail }
          : { tone: 'failed', text: joinClauses('The test mail failed', detail, fix) };
      },
    }),
  },
  'end-session': {
    open: (visit) => ({
      title: 'End this session?',
      button: 'End session',
      async submit() {
        await perform(visit, END_SESSIONS, { params: { who: subjectOf(visit, 'id') } });
        return { text: 'The session has ended.' };
      },
    }),
  },
};

/** Never rejects. It can take longer than a request may. */
async function checkUnlessRunning(config: Config, at: Date): Promise<void> {
  if (checks.has(config) && checks.get(config)?.results === undefined) return;
  checks.set(config, { at });
  try {
    const { checkConnections } = await import('../../connections/all.ts');
    checks.set(config, { at, results: await checkConnections(config) });
  } catch (error) {
    checks.set(config, { at, results: [{ name: 'check', result: 'failed', detail: messageOf(error) }] });
  }
}
