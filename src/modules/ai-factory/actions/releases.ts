/** Operator actions on software releases, shared by the command line and the API. */

import { z } from 'zod';
import { formatDay, formatList } from '../../../common/format.ts';
import { quoteReason } from '../../../common/text/no-reason.ts';
import { asSentence, joinClauses } from '../../../common/text/sentence.ts';
import { type ActionContext, defineAction, Why } from '../../../core/actions/action.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import type { Sheet } from '../../../core/engine/job.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { mergeConfirmation } from '../announcements/merge-announcements.ts';
import { RELEASES, type ReleaseRecord, releaseKey } from '../releases/release-record.ts';
import {
  findRelease,
  nextStepDuringUpdate,
  type ReleaseView,
  ReleaseViewSchema,
  releaseViews,
} from '../releases/release-report.ts';
import { lineOf } from '../releases/version-lines.ts';
import { RELEASE_PLANS } from '../update/plan-format.ts';
import { RELEASE_UPDATES } from '../update/update-progress.ts';

const SHA256 = /^[0-9a-f]{64}$/;

export const ReleaseParams = z.object({
  version: z.string().min(1).max(200).describe(`The release, such as \`2.4.0\` or \`AI Factory 2.4.0\``),
});

export const LIST_RELEASES = defineAction({
  id: 'releases',
  route: ['GET', '/releases', 'List announced releases with their bundles and plans, newest first'],
  result: z.array(ReleaseViewSchema),
  run: (_, { control }) => listReleases(control),
  description:
    'Lists announced releases, newest first. For each release, it shows whether the bundle is verified, the expected downtime of the update, and the next step.',
  epilog: 'To see the details of a release, run: nightshift why release 2.4.0',
  print: printReleases,
});

export const CONFIRM_RELEASE = defineAction({
  id: 'confirmRelease',
  history: 'It concerns a release, which has its own history.',
  route: [
    'POST',
    '/releases/:version/confirm',
    'Confirm the checksum that the bundle of a release is verified against',
  ],
  params: ReleaseParams,
  body: z.strictObject({
    sha256: z.string().regex(SHA256).describe('The SHA-256 checksum of the bundle, as 64 hexadecimal digits'),
    why: Why.describe('Where you got the checksum of the release bundle'),
  }),
  result: ReleaseViewSchema,
  run: confirmRelease,
  description:
    'Records a bundle checksum that you got from a trusted source. Use this if the bundle is unverified, or if announcements give different checksums. The next run of watch-announcements verifies the bundle against your checksum. You cannot change the checksum of a bundle that is already verified.',
  flags: { sha256: { placeholder: 'sum', parse: parseSum } },
  print: ({ product, version, confirmed, state, why }) => [
    `${quoteReason(`The SHA-256 of ${product} ${version} is confirmed as ${confirmed?.sha256}`, confirmed?.why ?? '')}. The release is now ${state}. ${asSentence(why)}`,
  ],
});

/** All known releases, the newest version first. */
export async function listReleases(control: RunControl): Promise<readonly ReleaseView[]> {
  const cases = [...(await control.rows(RELEASES)).values()];
  const plans = await control.rows(RELEASE_PLANS);
  const updates = await control.rows(RELEASE_UPDATES);
  return releaseViews(cases).map((release) => {
    const toDo = nextStepDuringUpdate(release, updates.get(releaseKey(release))) ?? release.toDo;
    const updatePlan = plans.get(releaseKey(release));
    return { ...release, toDo, updatePlan };
  });
}

/**
 * Confirms the checksum of a release. Throws `RefusedError` if the release is unknown or the checksum cannot be
 * right.
 */
async function confirmRelease(
  { version, sha256, why }: Readonly<Record<'version' | 'sha256' | 'why', string>>,
  { control, by, now }: ActionContext,
): Promise<ReleaseView> {
  const release = await needRelease(control, version);
  const confirmed = mergeConfirmation(release, { sha256, by, why, at: now.toISOString() });
  if ('refused' in confirmed)
    throw new RefusedError(
      joinClauses(`the checksum of ${releaseKey(release)} cannot be confirmed`, confirmed.refused),
    );
  await control.setRow(
    { table: RELEASES, key: releaseKey(release), value: confirmed.case },
    { by, why, did: `confirmed the checksum ${sha256.slice(0, 12)}… of release ${releaseKey(release)}` },
  );
  const [shown] = releaseViews([confirmed.case]);
  return shown!;
}

/** Throws `RefusedError` if no such release is known. */
export async function needRelease(control: RunControl, version: string): Promise<ReleaseRecord> {
  const cases = [...(await control.rows(RELEASES)).values()];
  const release = findRelease(version, cases);
  if (release !== undefined) return release;
  const knownVersions = releaseViews(cases).map((view) => view.version);
  throw new RefusedError(
    `release ${JSON.stringify(version)} has not been announced. Known releases: ${formatList(knownVersions, 5)}`,
  );
}

function printReleases(releases: readonly ReleaseView[], { zone }: ActionContext): (string | Sheet)[] {
  if (releases.length === 0)
    return ['No releases are known yet. Run the job watch-announcements to read release announcements.'];
  const products = new Set(releases.map(({ product }) => product));
  const columns = ['release', 'level', 'announced', 'state', 'bundle', 'downtime', 'installed', 'next step'];
  const rows = releases.map((release) => [
    products.size > 1 || lineOf(release) !== undefined
      ? `${release.product} ${release.version}`
      : release.version,
    `${release.level}${release.security ? ', security' : ''}`,
    formatDay(new Date(release.announcedAt), zone),
    release.supersededBy === undefined ? release.state : `${release.state}, superseded`,
    release.bundle?.state ?? null,
    release.plan?.verdict === 'update' ? release.plan.said : null,
    release.acted === undefined ? null : `${release.acted.installed} is installed`,
    release.toDo,
  ]);
  return [
    { columns, rows },
    '',
    `To see the details of a release, run: nightshift why release ${releases[0]?.version}`,
  ];
}

function parseSum(typed: string): string {
  const sum = typed.trim().toLowerCase();
  if (SHA256.test(sum)) return sum;
  throw new Error('Must be 64 hexadecimal digits.');
}
