/** The known releases as the command line and the API list them, each with its next step. */

import { z } from 'zod';
import { formatList } from '../../../common/format.ts';
import { type RecordOf, Timestamp } from '../../../common/record-type.ts';
import { announcedAt } from '../announcements/statements.ts';
import { UpdatePlanSchema } from '../update/plan-format.ts';
import { confirmCommand, openItems, type UpdateProgress } from '../update/update-progress.ts';
import { whatToDo } from './format-release.ts';
import { supersededBy } from './release-order.ts';
import {
  type AnnouncementFacts,
  type ReleaseRecord,
  ReleaseRecordSchema,
  redactUrl,
  releaseKey,
} from './release-record.ts';
import { compareVersions, plainSpelling } from './version.ts';
import { lineOf } from './version-lines.ts';

/** A release as shown by the CLI and the API, without secrets in its links. */
export const ReleaseViewSchema = ReleaseRecordSchema.extend({
  announcedAt: Timestamp,
  updatePlan: UpdatePlanSchema.optional(),
  supersededBy: z.string().optional().describe('The newer version that supersedes this release'),
  toDo: z.string(),
}).meta({ id: 'Release' });
export type ReleaseView = RecordOf<typeof ReleaseViewSchema>;

/** Sorted by product, newest version first. */
export function releaseViews(cases: readonly ReleaseRecord[]): readonly ReleaseView[] {
  return cases
    .map((release) => shown(release, cases))
    .toSorted((a, b) => a.product.localeCompare(b.product, 'en') || compareVersions(b.version, a.version));
}

/** Finds a release by `2.4.0`, `v2.4.0` or `AI Factory 2.4.0`; that of the platform if several lines have this version. */
export function findRelease(name: string, cases: readonly ReleaseRecord[]): ReleaseRecord | undefined {
  const wanted = plainSpelling(name.trim()).replace(/(?<=^|\s)v(?=\d)/, '');
  return cases
    .toSorted((a, b) => (lineOf(a)?.product ?? '').localeCompare(lineOf(b)?.product ?? '', 'en'))
    .find((one) => [one.version, releaseKey(one)].map(plainSpelling).includes(wanted));
}

function shown(release: ReleaseRecord, cases: readonly ReleaseRecord[]): ReleaseView {
  const newer = supersededBy(release, cases);
  return {
    ...release,
    announcements: release.announcements.map(withoutSecrets),
    announcedAt: announcedAt(release.announcements) ?? release.since,
    ...(newer !== undefined && { supersededBy: newer.version }),
    toDo: nextStepFor(release, newer),
  };
}

/** An installed release still needs attention, even if it is superseded. */
export function nextStepFor(release: ReleaseRecord, newer: ReleaseRecord | undefined): string {
  return newer === undefined || release.acted !== undefined
    ? whatToDo(release)
    : `nothing, because this release is superseded by ${newer.version}`;
}

function withoutSecrets(statement: AnnouncementFacts): AnnouncementFacts {
  const { url, checksumUrl, notes, upgradeGuide, signatureUrls } = statement;
  return {
    ...statement,
    ...(url !== undefined && { url: redactUrl(url) }),
    ...(checksumUrl !== undefined && { checksumUrl: redactUrl(checksumUrl) }),
    ...(notes !== undefined && { notes: redactUrl(notes) }),
    ...(upgradeGuide !== undefined && { upgradeGuide: redactUrl(upgradeGuide) }),
    signatureUrls: signatureUrls.map(redactUrl),
  };
}

/** `The plan includes openstack, and leaves out node-os.` */
export function describeCorrection({ added, removed }: NonNullable<ReleaseRecord['correction']>): string {
  const changes = [
    ...(added.length > 0 ? [`includes ${formatList(added)}`] : []),
    ...(removed.length > 0 ? [`leaves out ${formatList(removed)}`] : []),
  ];
  return `The plan ${changes.join(', and ')}.`;
}

/** Undefined unless the update to the release has started and is not complete. */
export function nextStepDuringUpdate(
  { state, acted }: ReleaseRecord,
  update: UpdateProgress | undefined,
): string | undefined {
  if (state !== 'verified' || update === undefined || update.endedAt !== undefined) return undefined;
  if (acted !== undefined) return undefined;
  if (!update.hasConcluded) return `check the progress of the update: nightshift show ${update.run}`;
  return `finish the open steps of the update, then confirm them: ${confirmCommand(update.version, openItems(update))}`;
}
