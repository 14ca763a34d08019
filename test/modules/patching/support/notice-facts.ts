/** The facts from which patch notices are written. */
import type { NoticeRound, PatchNotice } from '../../../../src/modules/patching/notices/notice-types.ts';
import { noticeData } from '../../../../src/modules/patching/notices/patch-notice-view.ts';
import { NoticeSite } from './notices.ts';
import { FIRST_POLL, policy, servers } from './polls.ts';

interface NoticeInput {
  readonly site: NoticeSite;
  readonly one: Parameters<NoticeSite['see']>[0];
  readonly more?: Partial<NoticeRound>;
}

export function factsAt({ site, one, more = {} }: NoticeInput) {
  const { owners, contacts } = site.see(one, more);
  const round = { ...roundOf(site), now: new Date(one.takenAt), ...more };
  const facts = noticeData(round, { askedAt: one.takenAt, projects: { alpha: 'Alpha' } });
  return [...owners, ...contacts]
    .flatMap((each): PatchNotice[] => ('send' in each ? [each.send] : []))
    .map(facts);
}

export function siteOf(more: Record<string, unknown> = {}, names = ['web']) {
  const rules = [
    { match: {}, grace: '7d' },
    { match: { notReportingFor: '7d' }, grace: '7d' },
  ];
  return new NoticeSite({ servers: servers(...names), policy: policy({ rules, ...more }) });
}

export function roundOf({ site, log }: NoticeSite): NoticeRound {
  return {
    owned: [],
    log,
    policy: site.policy,
    zone: 'UTC',
    now: FIRST_POLL,
    contacts: {},
    unreachable: new Map(),
    maxOwnersPerDay: 100,
  };
}
