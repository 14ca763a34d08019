/** Which release is waiting to be installed, for `status`, the console's first page and the morning mail. */

import { capitalised, endSentence } from '../../common/text/sentence.ts';
import { dismissible } from '../../core/console/dismissals.ts';
import type { JobSummary, SummarySource } from '../../core/console/job-summaries.ts';
import type { OperatorNeed } from '../../core/console/needs.ts';
import { describeSources, SIGNS_OF_LIFE } from '../../core/steps/signs-of-life.ts';
import { watchedSource } from './announcements/announcement-source.ts';
import { isSameLine } from './releases/release-order.ts';
import { RELEASES, releaseKey } from './releases/release-record.ts';
import { type ReleaseView, releaseViews } from './releases/release-report.ts';
import { compareVersions } from './releases/version.ts';
import { lineOf } from './releases/version-lines.ts';

const ABOUT = { job: 'watch-announcements', title: 'Releases', path: '/releases' };

export async function summarizeReleases({ rows, config, now }: SummarySource): Promise<JobSummary> {
  const releases = releaseViews([...(await rows(RELEASES)).values()]).filter(
    ({ state, level }) => state !== 'withdrawn' && level !== 'pre-release',
  );
  const uninstalled = releases.filter(({ acted }) => acted === undefined);
  const waiting = uninstalled.filter(({ supersededBy }) => supersededBy === undefined);
  // A release also brings the security fixes of those that it supersedes.
  const withFixes = waiting.filter((release) =>
    uninstalled.some(
      (older) =>
        older.security &&
        (older === release || (older.supersededBy === release.version && isSameLine(release, older))),
    ),
  );
  const names = Object.keys(config.announcements?.sources ?? {});
  const sources = describeSources(names.map(watchedSource), await rows(SIGNS_OF_LIFE), now);
  return {
    ...ABOUT,
    ...describeReleases(chooseFeatured(waiting), releases),
    isBehind: withFixes.length > 0,
    isIdle: waiting.length === 0,
    signsOfLife: sources.sentences,
    needs: [...(withFixes.length === 0 ? [] : [securityNeed(withFixes)]), ...sources.needs],
  };
}

/** The newest release of the platform, or else of one of its components. */
function chooseFeatured(releases: readonly ReleaseView[]): ReleaseView | undefined {
  const ofPlatform = releases.filter((release) => lineOf(release) === undefined);
  return ofPlatform.toSorted((a, b) => compareVersions(b.version, a.version))[0] ?? releases[0];
}

function describeReleases(
  waiting: ReleaseView | undefined,
  releases: readonly ReleaseView[],
): Pick<JobSummary, 'figure' | 'note' | 'text'> {
  if (waiting !== undefined)
    return {
      figure: [waiting.version, waiting.state],
      note: `${releaseKey(waiting)} is not installed yet.`,
      text: `${releaseKey(waiting)} is ${waiting.state}, and not installed yet.`,
    };
  const installed = chooseFeatured(releases)?.acted?.installed;
  if (installed === undefined) {
    const text = 'No release has been announced yet.';
    return { figure: ['None', ''], note: text, text };
  }
  const note = 'No newer release is known.';
  return { figure: [installed, 'installed'], note, text: `${installed} is installed. ${note}` };
}

function securityNeed(releases: readonly ReleaseView[]): OperatorNeed {
  const release = chooseFeatured(releases)!;
  const name = releaseKey(release);
  const need = {
    tone: 'needs',
    headline:
      releases.length === 1
        ? `${name} has security fixes, and is not installed`
        : `${releases.length} releases with security fixes are not installed, such as ${name}`,
    lines: [capitalised(endSentence(release.toDo))],
    otherwise: 'The vulnerabilities stay open, because Nightshift installs no release by itself.',
    since: release.announcedAt,
    command: 'nightshift releases',
    source: ['the releases', ABOUT.path],
  } as const;
  return dismissible(need, 'security releases', releases.map(releaseKey));
}
