/** Reads the stored data about owners and their findings, for `why` and for mail previews. */

import { memoize } from '../../../common/memoize.ts';
import { BREAKERS, whyOpen } from '../../../core/breakers/breakers.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { indexReplies } from '../../openstack/owners/replies.ts';
import { OWNER_REPLIES } from '../../openstack/owners/tables.ts';
import {
  addressKey,
  presentMarks,
  unreachableAddresses,
} from '../../openstack/owners/undeliverable-addresses.ts';
import type { EvaluatedFinding } from '../findings/finding-history.ts';
import { withPeriods } from '../findings/owner-periods.ts';
import { PATCH_NOTICES_BREAKER } from '../notices/mail-breaker.ts';
import { type NextNotice, nextNotice } from '../notices/next-notice.ts';
import { exemptionOf } from '../policy/exempting.ts';
import type { KnownOwner } from '../reports/explain-owner.ts';
import type { OwnedServer, OwnerStatus } from '../reports/owner-status.ts';
import { rowEvaluator } from '../reports/server-status.ts';
import { EXEMPTIONS, PATCH_CASES } from '../tables.ts';
import { type PolicySettings, readPolicy } from './open-findings.ts';
import { readDeliveryRecords } from './read-delivery-records.ts';
import { readNoticeLog } from './read-notice-log.ts';

export interface OwnerRecords {
  /** The latest run of `patch-compliance`, successful or not. */
  readonly latest: { readonly run: string; readonly at: string } | undefined;
  readonly findingsOf: (
    server: Pick<OwnedServer, 'id' | 'projectId' | 'image'>,
    at?: Date,
  ) => readonly EvaluatedFinding[];
  readonly ownerOf: (standing: OwnerStatus) => KnownOwner;
  /** The next notice if nothing changes, or why none is due. */
  readonly nextTo: (standing: OwnerStatus) => NextNotice | { readonly none: string };
}

export async function readOwnerRecords(
  { control, runs }: Pick<Engine, 'control' | 'runs'>,
  { config, now }: { readonly config: PolicySettings; readonly now: Date },
): Promise<OwnerRecords> {
  const [stored, granted, { log: notices, undelivered }, deliveries, breakers, [last]] = await Promise.all([
    control.rows(PATCH_CASES),
    control.rows(EXEMPTIONS),
    readNoticeLog(control, now),
    readDeliveryRecords(control),
    control.rows(BREAKERS),
    runs.list({ job: 'patch-compliance', limit: 1 }),
  ]);
  const cases = withPeriods(stored, notices);
  const repliesOf = indexReplies((await control.rows(OWNER_REPLIES)).values());
  const policy = readPolicy(config);
  const about = { policy, zone: config.timezone, now };
  const exemptions = [...granted.values()].map(exemptionOf);

  const [marks, unreachable] = [presentMarks(deliveries, now), unreachableAddresses(deliveries, now)];

  const evaluatorAt = memoize((at: number) => rowEvaluator({ ...about, exemptions, now: new Date(at) }));
  const findingsOf: OwnerRecords['findingsOf'] = (server, at = now) => {
    const row = cases.get(server.id);
    return row === undefined ? [] : evaluatorAt(at.getTime())(row, server);
  };
  const findMailRecords = ({ email }: OwnerStatus) => ({
    notices: notices.get(mailKey(email)),
    mark: marks.get(addressKey(email)),
  });
  const broken = whyOpen(Object.fromEntries(breakers), PATCH_NOTICES_BREAKER, about.zone);
  const nextTo: OwnerRecords['nextTo'] = (standing) => {
    const owner = {
      standing,
      findingsOf,
      repliesOf,
      notices: notices.get(mailKey(standing.email)),
      unreachable: unreachable.get(addressKey(standing.email)),
      broken,
    };
    return nextNotice(owner, { ...about, askedAt: last?.createdAt ?? standing.at });
  };
  return {
    latest: last && { run: last.id, at: last.createdAt },
    findingsOf,
    nextTo,
    ownerOf(standing) {
      const next = nextTo(standing);
      const why = undelivered.get(mailKey(standing.email))?.why;
      return {
        standing: why === undefined ? standing : { ...standing, held: { verdict: 'not reached', why } },
        ...findMailRecords(standing),
        next: 'none' in next ? undefined : { at: next.at, kind: next.facts.kind },
      };
    },
  };
}
