/** Owners who do what their mails say, and nothing else. */
import type { DeliveredMail } from '../site/relay.ts';
import type { Site } from '../site/site.ts';
import { type News, readNews, replyPath } from '../wording.ts';
import { runServerCommands } from './openstack-commands.ts';

export async function followOwnersMails(site: Site, mails: readonly DeliveredMail[]): Promise<void> {
  for (const mail of mails) {
    const owner = site.world.state.users.find(({ email }) => email === mail.to);
    if (owner === undefined) continue;
    if (readNews(mail).some(({ kind }) => kind === 'question')) await agreeToRestart(site, mail);
    // A question offers other ways out, which she does not need after her answer.
    const requests = mail.text.split('\n\n').filter((paragraph) => !paragraph.startsWith('Please tell us'));
    await runServerCommands(site, owner, requests.join('\n'));
  }
}

/** Submits the form behind the mail's link. Returns whether the answer has been saved. `day`: not before that night. */
export async function agreeToRestart(site: Site, mail: DeliveredMail, day?: string): Promise<boolean> {
  const path = replyPath(mail);
  if (path === undefined || site.daemon === undefined) return false;
  const from = day === undefined ? '' : `${day}T22:00`;
  const body = new URLSearchParams({ server: 'all', answer: 'may-stop', from });
  const response = await fetch(site.daemon.url + path, { method: 'POST', body });
  await response.arrayBuffer();
  site.trace(`${mail.to} agrees to a restart ${from}: ${response.status}`);
  if (!response.ok) return false;
  // A server that its own drain policy lets us stop has no period of nights, and the form does not offer it.
  const isInForm = ({ kind, times }: News) => kind === 'question' || (kind === 'restart' && times.length > 1);
  for (const { server } of readNews(mail).filter(isInForm))
    site.history.answers.push({
      at: site.world.now,
      by: mail.to,
      server,
      notBefore: day ? Date.parse(`${from}Z`) : 0,
    });
  return true;
}
