/** Stored rows that only mail from outside would create. */
import { DAY_MS } from '../../../../src/common/time/duration.ts';

const inDays = (days: number): string => new Date(Date.now() + days * DAY_MS).toISOString();

export const BOUNCE = {
  state: 'bounced',
  since: inDays(-2),
  why: '550 5.1.1 user unknown',
  source: 'bounce',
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
