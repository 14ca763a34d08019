/** The predicted next notice matches the one that is sent. */
import { expect, it } from 'vitest';
import { nextNotice, type RememberedOwner } from '../../../../src/modules/patching/notices/next-notice.ts';
import { ownerRow } from '../../../../src/modules/patching/notices/notice-log.ts';
import type { OwnerStatus } from '../../../../src/modules/patching/reports/owner-status.ts';
import { rowEvaluator } from '../../../../src/modules/patching/reports/server-status.ts';
import { ALICE, NoticeSite } from '../support/notices.ts';
import { dayAfter, FIRST_POLL, host, policy, poll, servers } from '../support/polls.ts';

const CVE = 'CVE-2026-1';

function siteOf(more: Record<string, unknown> = {}) {
  const rules = [{ match: {}, grace: '14d', remind: 'weekly' }];
  return new NoticeSite({ servers: servers('web'), policy: policy({ rules, ...more }) });
}

function rememberedOwner(site: NoticeSite, more: Partial<RememberedOwner> = {}): RememberedOwner {
  const standing: OwnerStatus = {
    ...ALICE,
    servers: [{ id: 'web', name: 'web', projectId: 'alpha' }],
    at: FIRST_POLL.toISOString(),
    run: 'a run',
  };
  return {
    standing,
    findingsOf: (server, now) => {
      const row = site.memory.rows.get(server.id);
      const about = { policy: site.site.policy, exemptions: [], zone: 'UTC', now };
      return row === undefined ? [] : rowEvaluator(about)(row, server);
    },
    notices: site.log.get(ownerRow(ALICE)),
    ...more,
  };
}

function nextOf(site: NoticeSite, now: Date, more: Partial<RememberedOwner> = {}) {
  const { policy: terms } = site.site;
  return nextNotice(rememberedOwner(site, more), {
    policy: terms,
    zone: 'UTC',
    now,
    askedAt: now.toISOString(),
  });
}

it('predicts the same notice that the next run sends, until no more notices are due', () => {
  const site = siteOf({
    escalation: [
      { at: 'first', to: ['owner'] },
      { at: '-2d', to: ['owner'] },
      { at: '+0d', to: ['owner'] },
    ],
  });
  site.judge(poll(FIRST_POLL, [host('web', [CVE])]));
  const kinds: string[] = [];
  let now = FIRST_POLL;
  for (let n = 0; n < 5; n += 1) {
    const next = nextOf(site, now);
    if ('none' in next) throw new Error(next.none);
    const early = new Date(next.at.getTime() - 60_000);
    if (early > now) {
      site.judge(poll(early, [host('web', [CVE])]));
      expect(site.decide(early).owners.every((one) => 'hold' in one)).toBe(true);
    }
    site.judge(poll(next.at, [host('web', [CVE])]));
    const [sent] = site.decide(next.at).owners;
    expect(sent).toMatchObject({ send: { kind: next.facts.kind }, why: next.why });
    kinds.push(next.facts.kind);
    now = new Date(next.at.getTime() + 60_000);
  }

  expect(kinds).toEqual(['first', 'reminder', 'reminder', 'escalated', 'reminder']);
});

it('includes finding IDs and dates in the preview, but no packages, because packages are not stored', () => {
  const site = siteOf();
  site.judge(poll(FIRST_POLL, [host('web', [CVE])]));

  const next = nextOf(site, FIRST_POLL);

  expect(next).toMatchObject({
    facts: {
      count: 1,
      servers: [{ name: 'web', os: '', reportedAt: '', findings: [{ id: CVE, package: '' }] }],
    },
  });
});

it.each<[string, Partial<RememberedOwner>, string]>([
  ['mail to the owner cannot be delivered', { unreachable: 'it is full' }, 'cannot be delivered: it is full'],
  ['the circuit breaker is open', { broken: 'too many came back' }, 'too many came back'],
  ['no findings are open', { findingsOf: () => [] }, 'the owner has no open findings'],
])('explains that there is no next notice if %s', (_, more, why) => {
  const site = siteOf();
  site.judge(poll(FIRST_POLL, [host('web', [CVE])]));

  expect(nextOf(site, dayAfter(1), more)).toMatchObject({ none: expect.stringContaining(why) });
});
