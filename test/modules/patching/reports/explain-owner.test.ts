/** Explanations of which notices an owner received, which notice comes next, or why nothing was sent. */
import { describe, expect, it } from 'vitest';
import type { NoticeRow } from '../../../../src/modules/patching/notices/notice-log.ts';
import {
  explainOwner,
  explainServer,
  type KnownServer,
} from '../../../../src/modules/patching/reports/explain-owner.ts';
import type { OwnerStatus } from '../../../../src/modules/patching/reports/owner-status.ts';
import { FIRST_POLL, host, Memory, policy, poll, servers } from '../support/polls.ts';

const TERMS = policy();
const ZONE = 'Europe/London';
const VIEW = { zone: ZONE, now: new Date('2026-11-20T09:00Z') };
const TOLD: NoticeRow = {
  sent: { first: '20261120' },
  told: { web: { 'CVE-1': { first: '2026-11-20T09:00:00Z', at: '2026-11-20T09:00:00Z' } } },
};
const STANDING: OwnerStatus = {
  email: 'alice@alpha.example',
  by: 'user',
  servers: [{ id: 'web', name: 'web', projectId: 'alpha' }],
  at: '2026-11-20T09:00:00.000Z',
  run: 'patch-compliance~1',
};

/** A server with one finding, due on Fri 4 Dec 2026. */
function web(): KnownServer {
  const memory = new Memory({ servers: servers('web'), policy: TERMS });
  const { servers: evaluated } = memory.see(poll(FIRST_POLL, [host('web', ['CVE-1'])]));
  return { id: 'web', name: 'web', findings: evaluated.get('web')!.findings };
}

describe('the explanation of an owner', () => {
  it('shows when an owner was first notified, and which notice comes next', () => {
    const next = { at: new Date('2026-11-27T09:00:00Z'), kind: 'reminder' } as const;

    expect(explainOwner({ standing: STANDING, notices: TOLD, next }, [web()], VIEW)).toMatchObject({
      subject: 'owner alice@alpha.example',
      verdict: 'told',
      why: '1 open finding, with the earliest deadline on Fri 4 Dec 2026 17:00 GMT',
      since: '2026-11-20T09:00:00Z',
      lines: [
        'The address comes from the Keystone user who created the server.',
        'Nightshift last wrote the owner a first notice on Fri 20 Nov 2026.',
        'If the feed shows findings on any running server of the owner, a reminder is due on Fri 27 Nov 2026 09:00 GMT. The next real run from then on sends it.',
      ],
    });
  });

  it('explains why an owner was not notified', () => {
    const held = { verdict: 'told later', why: 'others are worse' };

    expect(explainOwner({ standing: { ...STANDING, held } }, [web()], VIEW)).toMatchObject({
      ...held,
      lines: [
        'The address comes from the Keystone user who created the server.',
        'The owner has had no notice about an open finding.',
      ],
    });
    expect(explainOwner({ standing: STANDING }, [web()], VIEW)).toMatchObject({ verdict: 'not told' });
    expect(explainOwner({ standing: STANDING }, [], VIEW)).toMatchObject({ verdict: 'nothing asked' });
  });
});

describe('the explanation of a server', () => {
  it('shows the owner of a server and the notices that the owner received', () => {
    expect(explainServer(web(), { standing: STANDING, notices: TOLD }, VIEW)).toMatchObject({
      verdict: 'not patched',
      sheet: {
        rows: [
          [
            'CVE-1',
            'open',
            { at: '2026-11-20T09:00:00Z' },
            { at: '2026-12-04T17:00:00Z' },
            { at: '2026-11-20T09:00:00Z' },
            { at: '2026-11-20T09:00:00Z' },
          ],
        ],
      },
      lines: expect.arrayContaining([
        'The owner is alice@alpha.example, who has been notified about this server.',
      ]),
    });
  });

  it('explains that no notices are sent if a server has no known owner', () => {
    expect(explainServer(web(), undefined, VIEW).lines).toEqual([
      'No notices are sent about this server, because its owner is unknown.',
    ]);
  });
});
