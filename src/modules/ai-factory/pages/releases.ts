/** Announced releases, led by the newest that is not installed: its bundle, its downtime and what is left to do. */

import { formatList } from '../../../common/format.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { confirmButton, jobButton, whoMay } from '../../../core/console/parts/actions.ts';
import {
  badge,
  buttons,
  capitalised,
  card,
  definitions,
  empty,
  heading,
  link,
  linkButton,
  table,
  withDetail,
} from '../../../core/console/parts/blocks.ts';
import { type Html, type HtmlContent, html } from '../../../core/console/parts/html.ts';
import type { Tone } from '../../../core/console/parts/icons.ts';
import { paged } from '../../../core/console/parts/lists.ts';
import { richText } from '../../../core/console/parts/report-lines.ts';
import { subjectPath } from '../../../core/console/parts/run-lists.ts';
import { when } from '../../../core/console/parts/times.ts';
import type { ConsolePage, Visit } from '../../../core/console/visit.ts';
import { listReleases } from '../actions/releases.ts';
import { type ReleaseState, releaseKey } from '../releases/release-record.ts';
import type { ReleaseView } from '../releases/release-report.ts';
import { hasBundle } from '../releases/release-state.ts';

const TONES: Readonly<Record<ReleaseState, Tone>> = {
  announced: 'next',
  waiting: 'waits',
  verified: 'done',
  unverified: 'needs',
  disputed: 'needs',
  refused: 'failed',
  withdrawn: 'held',
};

export async function releasesPage(visit: Visit): Promise<ConsolePage> {
  const releases = await listReleases(visit.control);
  const pending = releases.filter(
    ({ acted, supersededBy, state }) => !acted && !supersededBy && state !== 'withdrawn',
  );
  const newest = [...Map.groupBy(pending, ({ product }) => product).values()].flatMap(featured);
  const row = (release: ReleaseView): HtmlContent[] => [
    withDetail(link(pathOf(release), releaseKey(release)), kindOf(release)),
    stateOf(release),
    when(release.announcedAt, visit),
    richText(asSentence(capitalised(release.toDo))),
    buttons(pending.includes(release) && updateButton(visit, release), checksumButton(visit, release)),
  ];
  const list =
    releases.length === 0
      ? empty(
          'No releases have been announced yet.',
          'The job watch-announcements reads announcements and verifies their bundles.',
        )
      : card(
          'All releases',
          paged(visit, 'from', releases, (some) =>
            table(['Release', 'State', 'Announced', 'Next step', 'Actions'], some.map(row)),
          ),
        );
  return {
    title: 'Releases',
    body: [heading('Releases'), newest.map((release) => releaseCard(visit, release)), list],
  };
}

/** The newest release, which may be only promised, and the one that a site would otherwise install. Takes newest first. */
function featured(releases: readonly ReleaseView[]): readonly ReleaseView[] {
  const installable = releases.find(({ state }) => state === 'verified') ?? releases[1];
  return releases.filter((one, i) => i === 0 || one === installable);
}

function releaseCard(visit: Visit, release: ReleaseView): Html {
  const { why, plan, cves, toDo } = release;
  const update = plan?.verdict === 'update' && plan;
  const facts = definitions('pairs', {
    State: html`${stateOf(release)} ${asSentence(why)}`,
    Downtime: plan ? update && capitalised(update.said) : 'Not known yet',
    Approval: update && (update.needsApproval ? 'An operator must approve the update.' : 'Not needed'),
    Fixes: cves.length > 0 && formatList(cves, 8),
    'Next step': richText(asSentence(capitalised(toDo))),
  });
  const actions = buttons(
    updateButton(visit, release),
    checksumButton(visit, release),
    linkButton(pathOf(release), 'View details'),
    whoMay(visit),
  );
  return card(
    releaseKey(release),
    html`${facts}<div class="body">${actions}</div>`,
    html`<small>${kindOf(release)}</small>`,
  );
}

function updateButton(visit: Visit, { plan, version }: ReleaseView): HtmlContent {
  return (
    plan?.verdict === 'update' &&
    jobButton(visit, 'update-ai-factory', 'Preview the update', { release: version })
  );
}

function checksumButton(visit: Visit, release: ReleaseView): HtmlContent {
  const isOpen =
    hasBundle(release) && release.state !== 'verified' && release.state !== 'withdrawn' && !release.acted;
  return (
    isOpen &&
    confirmButton(visit, {
      form: 'confirm-release',
      label: 'Confirm checksum',
      subject: { version: releaseKey(release) },
    })
  );
}

function stateOf({ state }: ReleaseView): Html {
  return badge({ tone: TONES[state], word: state });
}

function kindOf({ level, security }: ReleaseView): string {
  return `${capitalised(level)} release${security ? ' with security fixes' : ''}`;
}

function pathOf(release: ReleaseView): string {
  return subjectPath(`release ${releaseKey(release)}`);
}
