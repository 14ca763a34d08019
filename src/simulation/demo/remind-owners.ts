/** Runs the patch job on the visitor's list, and shows the mails that it has written. */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatCount } from '../../common/format.ts';
import { byName } from '../../common/names.ts';
import { stripControlChars } from '../../common/text/strip-control-chars.ts';
import { startRun } from '../../core/actions/start-run.ts';
import { isOver } from '../../core/engine/runs/runs.ts';
import type { Installation } from '../../core/installation/installation.ts';
import { readMails, type SavedMail } from './mails.ts';
import { COMPLIANCE_JOB } from './site.ts';

const POLL_MS = 100;
/** The visitor may have added a channel that never answers. */
const DELIVERY_MS = 60_000;
const MAILS_SHOWN = 2;

/** Returns the lines to print: the first mails, and the result of the run. */
export async function remindOwners(installation: Installation, stop: AbortSignal): Promise<string[]> {
  const { engine, config } = installation;
  const { id } = await startRun(
    { engine, config, requester: 'local' },
    { job: COMPLIANCE_JOB, options: {}, trigger: { kind: 'cli', by: 'the demo' }, go: true, via: 'cli' },
  );
  await waitUntil(async () => (await engine.runs.briefs([id])).every(({ state }) => isOver(state)), stop);
  await engine.sendMails();
  const patience = AbortSignal.timeout(DELIVERY_MS);
  await waitUntil(async () => patience.aborted || (await engine.stats()).mailsWaiting === 0, stop);
  const mails = config.mail && 'folder' in config.mail ? await readMails(config.mail.folder) : [];
  const notices = mails.filter(({ messageId }) => messageId.startsWith(`<${COMPLIANCE_JOB}.`));
  const run = await engine.runs.get(id);
  return [...formatMails(notices), '', run?.error ?? run?.report?.headline ?? ''];
}

async function waitUntil(isDone: () => Promise<boolean>, stop: AbortSignal): Promise<void> {
  while (!stop.aborted && !(await isDone())) await sleep(POLL_MS);
}

function formatMails(mails: readonly SavedMail[]): string[] {
  const shown = mails.toSorted((a, b) => byName(a.to, b.to)).slice(0, MAILS_SHOWN);
  const others = mails.length - shown.length;
  return [
    ...shown.flatMap(({ to, subject, text }) =>
      ['', `To: ${to}`, `Subject: ${subject}`, '', ...text.trimEnd().split('\n')].map(stripControlChars),
    ),
    ...(others > 0 ? ['', `${formatCount(others, 'further mail is', 'further mails are')} not shown.`] : []),
  ];
}
