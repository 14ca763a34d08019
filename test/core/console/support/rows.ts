/** Stored rows that only mail from outside would create. */
import { DAY_MS } from '../../../../src/common/time/duration.ts';

const inDays = (days: number): string => new Date(Date.now() + days * DAY_MS).toISOString();

export const BOUNCE = {
  state: 'bounced',
  since: inDays(-2),
  why: '550 5.1.1 user unknown',
  source: 'bounce',
};

/** The finding that `ownerReply` is about. Without it, the request has ended. */
export const ASKED_FINDING = {
  cases: [
    { id: 'CVE-2026-1234', kind: 'advisory', since: inDays(-3), rule: 'x', due: inDays(3), seenBy: ['list'] },
  ],
};

export function ownerReply(id: string) {
  return {
    id,
    at: inDays(-1),
    askedAt: inDays(-2),
    from: 'alice@alpha.example',
    topic: 'patch',
    server: { id: `id-of-${id}`, name: `web-${id}`, deadline: inDays(3), findings: ['CVE-2026-1234'] },
    answer: 'more-time',
    time: inDays(10),
    comment: 'We release on Friday and patch right after.',
  };
}
