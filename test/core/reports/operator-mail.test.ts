/** A mail to operators puts what they have to act on before everything but its introduction. */
import { expect, it } from 'vitest';
import { deliveryOf } from '../../../src/core/channels/notification-delivery.ts';
import type { Config } from '../../../src/core/config/read-config.ts';
import type { OutgoingMail } from '../../../src/core/engine/outbox.ts';
import { operatorMail } from '../../../src/core/reports/operator-mail.ts';
import { createSheet } from '../../../src/core/reports/sheet.ts';

it.each(['text', 'html'] as const)('has the decisions first in its %s part', (part) => {
  const mail = operatorMail({ operators: ['ops@example.org'], runId: 'word6' }, 'Subject', {
    headline: 'word0',
    sheet: createSheet({ name: 'name' }, [['word4']]),
    sections: [
      { key: 'summary', text: 'word1' },
      { key: 'done', state: 'done', items: [{ text: 'word5' }] },
      { key: 'failed', state: 'failed', items: [{ text: 'word2' }] },
      { key: 'decide', state: 'needs you', items: [{ text: 'word3' }] },
    ],
  });

  expect(mail[part]?.match(/(?<=word)\d/g)?.join('')).toBe('0123456');
});

it('wraps the prose of the text part at 72 columns, but no command or link', () => {
  const command = `nightshift approve run~1 --answer yes --reason '${'because of this '.repeat(6)}'`;
  const [quoted, link] = [
    `\`etcdctl put ${'a long value '.repeat(8)}\``,
    `https://example.org/${'a'.repeat(80)}`,
  ];
  const prose = 'These words are ordinary. '.repeat(8).trim();
  const { text, wrappedText } = operatorMail({ operators: [] }, 'Subject', {
    headline: prose,
    sections: [
      { key: 'a', items: [{ subject: 'hv07', text: prose, actions: [{ label: 'Agree', command }] }] },
      { key: 'b', items: [{ text: `Run ${quoted} first, read ${link} and then run: ${command}` }] },
    ],
  });

  const long = wrappedText.split('\n').filter(({ length }) => length > 72);
  expect(long.map((line) => line.trim())).toEqual([command, quoted, link, command]);
  expect(wrappedText.split(/\s+/)).toEqual(text.split(/\s+/));
  expect(text).toContain(prose);
});

it('delivers the wrapped text, and ends with one link to the page that the mail is about', async () => {
  const site = { operators: ['ops@example.org'], consoleUrl: 'https://ns.example.org', runId: 'a~1' };
  const details = { label: 'See the release', command: 'nightshift why release 2', path: '/releases' };
  const mail = operatorMail(site, 'Subject', { headline: 'A word. '.repeat(20), sections: [] }, details);
  const config = { http: { publicUrl: site.consoleUrl }, operators: { mail: site.operators } } as Config;
  const sent: OutgoingMail[] = [];
  const deliver = deliveryOf(config, async (one) => void sent.push(one), new AbortController().signal);

  await deliver({ ...mail, messageId: '<1@x>', headers: { 'X-Nightshift-Run': site.runId } }, []);

  const [{ text, html }] = sent as [OutgoingMail];
  expect(text).toBe(mail.wrappedText);
  expect(text).not.toContain(details.command);
  for (const part of [text, html])
    expect(part?.match(/https:[^\s"]+/g)).toEqual([`${site.consoleUrl}/releases`]);
});
