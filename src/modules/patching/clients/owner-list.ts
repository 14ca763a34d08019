/** Reads the present findings of one owner, for her page. Only the link of a patch notice shows them. */
import type { Engine } from '../../../core/engine/engine.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { type ListRequest, type OwnerList, serversBehindLink } from '../../openstack/owners/owner-list.ts';
import { indexReplies, isDisowned } from '../../openstack/owners/replies.ts';
import { OWNER_REPLIES } from '../../openstack/owners/tables.ts';
import type { PolicySettings } from '../actions/open-findings.ts';
import { isGone } from '../findings/finding-history.ts';
import { withPeriodsOf } from '../findings/owner-periods.ts';
import { ownersDeadline } from '../notices/daily-limit.ts';
import { noticeClock } from '../notices/notice-clock.ts';
import { afterDelivery } from '../notices/notice-delivery.ts';
import { findNoticeTimes, NO_ROW, type NoticeRow } from '../notices/notice-log.ts';
import { describeMeasures } from '../notices/patch-notice-view.ts';
import { exemptionOf } from '../policy/exempting.ts';
import { type Policy, PolicySchema } from '../policy/policy.ts';
import {
  describeFindingList,
  describeRequests,
  mentionRequests,
  type ServerOnPage,
} from '../reports/finding-list.ts';
import type { OwnedServer } from '../reports/owner-status.ts';
import { rowEvaluator } from '../reports/server-status.ts';
import {
  EXEMPTIONS,
  PATCH_CASES,
  PATCH_NOTICES,
  PATCH_OWNERS,
  PATCH_RECEIPTS,
  PATCH_SERVERS,
} from '../tables.ts';

const NO_MAINTENANCE = { sections: [], openRestarts: new Map(), outages: new Map() };

export default async function readOwnerList(
  { control }: Engine,
  address: string,
  request: ListRequest,
): Promise<OwnerList> {
  const { question } = request.mail;
  const status = await control.row(PATCH_OWNERS, mailKey(address));
  const repliesOf = indexReplies((await control.rows(OWNER_REPLIES)).values());
  const owned = (status?.servers ?? []).filter(({ id }) => !isDisowned(repliesOf(id, status)));
  const config = request.config as PolicySettings | undefined;
  const policy = PolicySchema.parse(config?.jobs['patch-compliance']?.options.policy ?? {});
  const servers = await readFindings(control, address, owned, { ...request, policy });
  const mayShow = serversBehindLink(question);
  const { shown = [], hidden = [] } = Object.groupBy(servers, ({ id }) => (mayShow(id) ? 'shown' : 'hidden'));
  if (question.topic !== 'patch') {
    const sections = question.showsEvents ? describeRequests(shown, request) : [];
    return { ...NO_MAINTENANCE, sections, summary: mentionRequests(servers, request, sections) };
  }
  const { summary, ...findings } = describeFindingList(shown, request, describeMeasures(policy.escalation));
  return { ...NO_MAINTENANCE, findings, summary: [...summary, ...mentionRequests(hidden, request)] };
}

async function readFindings(
  control: RunControl,
  address: string,
  owned: readonly OwnedServer[],
  request: ListRequest & { readonly policy: Policy },
): Promise<ServerOnPage[]> {
  const [now, { zone, policy }] = [new Date(request.now), request];
  const exemptions = [...(await control.rows(EXEMPTIONS)).values()].map(exemptionOf);
  const evaluate = rowEvaluator({ policy, exemptions, zone, now });
  const clock = noticeClock(policy, zone, now);
  const row = await readDeliveredNotices(control, mailKey(address), now);
  return Promise.all(
    owned.map(async (server) => {
      const history = withPeriodsOf(
        (await control.row(PATCH_CASES, server.id)) ?? { cases: [] },
        row.told[server.id] ?? {},
      );
      const findings = evaluate(history, server).map((finding, index) => {
        const told = findNoticeTimes(row, server.id, finding);
        const askedBy = ownersDeadline(finding, { row, server: server.id }, clock);
        return { ...finding, askedBy, notifiedAt: told?.at, isGone: isGone(history.cases[index]!) };
      });
      return { ...(await control.row(PATCH_SERVERS, server.id)), ...server, findings };
    }),
  );
}

async function readDeliveredNotices(control: RunControl, key: string, now: Date): Promise<NoticeRow> {
  const row = (await control.row(PATCH_NOTICES, key)) ?? NO_ROW;
  const receipt = await control.row(PATCH_RECEIPTS, key);
  return receipt ? afterDelivery(new Map([[key, row]]), new Map([[key, receipt]]), now).log.get(key)! : row;
}
