/**
 * Five weeks with a relay that has a daily quota, namesakes outside the cloud, and scans that cannot log in. Every mail
 * is compared with what is true of the servers, and with what the relay has accepted.
 */
import { utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { OutgoingMail } from '../../../../src/core/engine/outbox.ts';
import { smtpTransport } from '../../../../src/core/mail/smtp-transport.ts';
import { openFileFeed } from '../../../../src/modules/patching/feeds/files/feed.ts';
import { openTestBed } from '../../../support/engine.ts';
import { reply, startSmtp } from '../../../support/smtp.ts';
import { withLinePerClosure } from '../support/closed-findings.ts';
import { look, PatchedSite, rowsOf } from '../support/patching.ts';
import { dayAfter } from '../support/polls.ts';

const [OURS, THEIRS] = ['CVE-2026-1001', 'CVE-2026-9999'];
const LEAD = 'lead@alpha.example';
const NEVER = 99;
/** The day on which each server is patched, and from which its scans fail. */
const SERVERS = [
  { name: 'early', patched: 4, fails: NEVER },
  { name: 'late', patched: 24, fails: NEVER },
  { name: 'gitlab', patched: NEVER, fails: NEVER },
  { name: 'www', patched: -1, fails: NEVER },
  { name: 'locked', patched: NEVER, fails: 2 },
  { name: 'refused', patched: NEVER, fails: NEVER },
  { name: 'slow', patched: NEVER, fails: NEVER },
].map((server, n) => ({ ...server, address: `10.0.0.${n + 1}`, owner: `${server.name}@alpha.example` }));

/** The quota is used up by others for longer than the grace period. */
const quotaOn = (day: number) => (day < 2 ? 2 : day < 17 ? 0 : 8);

function exportOn(day: number): string {
  const at = (hour: number) => `${dayAfter(day).toISOString().slice(0, 10)}T0${hour}:00:00Z`;
  const rows = SERVERS.flatMap(({ name, address, patched, fails }) => {
    const machine = `${name}.cloud.example.org,${address}`;
    const scan = `19506,,None,${machine},${at(5)},Credentialed checks : ${day < fails ? 'yes' : 'no'}`;
    return day < patched && day < fails ? [`300001,${OURS},High,${machine},${at(2)},`, scan] : [scan];
  });
  return [
    'Plugin ID,CVE,Risk,Host,IP Address,Last Found,Plugin Output',
    `300009,${THEIRS},Critical,www.physics.example.org,198.51.100.80,${at(8)},`,
    ...rows,
    `19506,,None,gitlab.it.example.org,198.51.100.81,${at(8)},`,
    '',
  ].join('\n');
}

it.each([
  ['Gmail', 'DATA', '5.4.5 Daily user sending limit exceeded'],
  [
    'Exchange',
    'RCPT',
    "5.1.90 Your message can't be sent because you've reached your daily limit for message recipients",
  ],
])(
  'makes no false statement in five weeks of notices and reports under the sending quota of %s',
  async (_, command, words) => {
    const testBed = await openTestBed();
    const accepted: { day: number; mail: OutgoingMail }[] = [];
    let day = 0;
    const overQuota = () =>
      accepted.filter((one) => one.day === day).length >= quotaOn(day) && reply(550, words);
    const relay = await startSmtp({
      onRcptTo: (_address, _session, done) => done((command === 'RCPT' && overQuota()) || undefined),
      onData(stream, { envelope }, done) {
        const spam =
          envelope.rcptTo[0]?.address.startsWith('refused@') && reply(554, '5.7.1 looks like spam');
        stream.on('end', () => done(overQuota() || spam || undefined)).resume();
      },
    });
    const transport = smtpTransport({ url: `smtp://127.0.0.1:${relay.port}`, from: 'patching@example.org' });
    const redis = testBed.redis.connect();
    onTestFinished(async () => {
      redis.disconnect();
      transport.close();
      await Promise.all([relay.close(), testBed.close()]);
    });
    const site = new PatchedSite('month', ...SERVERS.map(({ name }) => name));
    for (const { name, address, owner } of SERVERS) {
      Object.assign(site.cloud.servers.get(name)!, { userId: name, addresses: [address] });
      site.cloud.users.set(name, owner);
    }
    site.cloud.projectContacts = async () => ({ alpha: { email: LEAD, by: 'project' } });
    const file = join(testBed.stateDir, 'nessus.csv');
    site.source = openFileFeed('pakiti', {
      place: { file },
      timezone: 'UTC',
      complete: true,
      staleMs: Infinity,
      now: () => site.now,
    });
    const process = await site.process(testBed, {
      async deliver(mail, done) {
        await transport.send(mail, done);
        accepted.push({ day, mail });
      },
    });
    const toldBefore = (owner: string, when: number) =>
      accepted.some((one) => one.mail.to.includes(owner) && one.day < when);

    const reports: string[] = [];
    for (; day < 35; day += 1) {
      site.now = dayAfter(day);
      writeFileSync(file, exportOn(day));
      utimesSync(file, site.now, site.now);
      // The pause of the outbox goes by the real clock.
      await redis.del('{month}:outbox:closed');
      const { state, report } = await look(process);
      const lines = report?.lines?.join('\n') ?? '';
      reports.push(lines);

      expect(state).toBe('succeeded');
      const overdue = JSON.stringify(
        report?.sections?.find(({ key }) => key === 'overdue')?.sheet?.rows ?? [],
      );
      for (const { name, owner } of SERVERS)
        if (new RegExp(`\\b${name}\\b`).test(overdue))
          expect(toldBefore(owner, day), `${owner} on day ${day}`).toBe(true);
      const told = SERVERS.filter(({ owner }) => toldBefore(owner, day)).length;
      expect(Number(/(\d+) not due for a reminder/.exec(lines)?.[1] ?? 0)).toBeLessThanOrEqual(told);
      const compliant = SERVERS.filter(({ patched }) => patched <= day).length;
      expect(Number(/(\d+) \w+ examined and/.exec(lines)?.[1] ?? 0)).toBeLessThanOrEqual(compliant);
    }

    const days = Array.from({ length: 35 }, (_day, n) =>
      dayAfter(n).toISOString().slice(0, 10).replaceAll('-', ''),
    );
    const claims = accepted.flatMap(({ mail: { to, subject, text, messageId } }) => {
      const written = days.findIndex((period) => messageId.includes(period));
      expect(text).not.toContain(THEIRS);
      return SERVERS.flatMap(({ name, owner, patched, address }) => {
        const isAbout = text.includes(`${name} (${address})`);
        const said = {
          fixed: new RegExp(`- ${name}, .*: fixed`).test(withLinePerClosure(text)) && {
            isTrue: patched <= written,
          },
          vulnerable: isAbout && text.includes(OURS) && { isTrue: patched > written },
          escalated: isAbout &&
            (to.includes(LEAD) || subject.startsWith('Overdue')) && { isTrue: toldBefore(owner, written) },
        };
        return Object.entries(said).flatMap(([what, claim]) =>
          claim ? [{ what, name, written, ...claim }] : [],
        );
      });
    });
    const named = (what: string) =>
      new Set(claims.filter((claim) => claim.what === what).map(({ name }) => name));
    expect(claims.filter(({ isTrue }) => !isTrue)).toEqual([]);
    expect(named('fixed')).toEqual(new Set(['early', 'late']));
    expect(named('escalated')).toContain('slow');
    expect(named('escalated')).not.toContain('refused');
    expect(reports.at(-1)).toMatch(/refused@alpha\.example .*has not been notified\. .*looks like spam/);
    expect(reports.at(-1)).toContain('www.physics.example.org');
    expect(await rowsOf(process, 'refusals')).toEqual({});
  },
);
