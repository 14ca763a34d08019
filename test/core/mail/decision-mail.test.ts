/** A mail that asks for a decision starts with the question, and offers each answer as a command and as a link. */
import { expect, it } from 'vitest';
import { decisionMail, questionMail } from '../../../src/core/mail/decision-mail.ts';

const SITE = { operators: ['ops@example.org'], consoleUrl: 'https://nightshift.example.org' };
const run = 'upgrade~20261124T223000Z';

function linksIn(html = ''): [string, Record<string, string>][] {
  return [...html.matchAll(/href="([^"]*)"/g)].map(([, href = '']) => {
    const { pathname, searchParams } = new URL(href.replaceAll(/&(amp|#38);/g, '&'));
    return [pathname, Object.fromEntries(searchParams)];
  });
}

it('asks a question in the subject, explains it in the body, and links to both answers', () => {
  const question = 'May the cluster be upgraded? It will be down for 20 min.';
  const key = 'go & upgrade';

  const mail = questionMail({
    ...SITE,
    run,
    key,
    question,
    about: ['web1'],
    withinMs: 3_600_000,
    otherwise: 'no',
  });

  expect(mail?.subject).toBe('[nightshift] upgrade asks: May the cluster be upgraded?');
  expect(mail?.text).toMatchInlineSnapshot(`
    "May the cluster be upgraded?

    It will be down for 20 min.

    Decide
      upgrade is waiting for your answer. If nobody answers within 1 h, the answer is no.
        Answer yes:  nightshift approve upgrade~20261124T223000Z 'go & upgrade' --answer yes
        Answer no:   nightshift approve upgrade~20261124T223000Z 'go & upgrade' --answer no

    This affects
      web1

    See the details:  https://nightshift.example.org/runs/upgrade~20261124T223000Z
    "
  `);
  expect(linksIn(mail?.html)).toEqual([
    ['/do/answer', { run, key, answer: 'yes' }],
    ['/do/answer', { run, key, answer: 'no' }],
    [`/runs/${run}`, {}],
  ]);
});

it('says what is known about a step whose outcome is unknown, and links to each decision', () => {
  const mail = decisionMail({ ...SITE, run, step: 'reboot hv07', evidence: 'the host does not answer' });

  expect(mail?.text).toMatchInlineSnapshot(`
    "Did the step "reboot hv07" of upgrade happen?

    Nightshift started the step but does not know whether it completed. It will not retry the step while that is unknown.

    Decide
      The host does not answer.
        It happened:         nightshift decide upgrade~20261124T223000Z --step 'reboot hv07' --happened yes
        Run it again:        nightshift decide upgrade~20261124T223000Z --step 'reboot hv07' --happened no
        Count it as failed:  nightshift decide upgrade~20261124T223000Z --step 'reboot hv07' --happened failed
        Cancel the run:      nightshift cancel upgrade~20261124T223000Z

    See the details:  https://nightshift.example.org/runs/upgrade~20261124T223000Z
    "
  `);
  expect(linksIn(mail?.html).slice(0, 4)).toEqual([
    ...['yes', 'no', 'failed'].map((happened) => ['/do/decide', { run, happened }]),
    ['/do/stop', { run }],
  ]);
});

it('puts the details of a question in front of its answers', () => {
  const details = [{ subject: 'Step 1', text: 'Make a backup.' }];
  const mail = questionMail({
    ...SITE,
    run,
    key: 'go',
    question: 'Done?',
    details,
    withinMs: 1,
    otherwise: 'no',
  });

  expect(mail?.text).toMatch(/Make a backup.*--answer yes/s);
});
