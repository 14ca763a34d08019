/** The exact mails to operators about releases, each of which is sent once. */

import { beforeAll, describe, expect, it } from 'vitest';
import { operatorMail } from '../../../../src/core/reports/operator-mail.ts';
import { renderReport } from '../../../../src/core/reports/render-text.ts';
import {
  mergeAnnouncement,
  mergeBundle,
  mergeNotification,
  mergeWait,
} from '../../../../src/modules/ai-factory/announcements/merge-announcements.ts';
import { readDowntimeMatrix } from '../../../../src/modules/ai-factory/clients/read-downtime-matrix.ts';
import {
  type DueMail,
  notificationDue,
} from '../../../../src/modules/ai-factory/releases/release-notifications.ts';
import type { ReleaseRecord } from '../../../../src/modules/ai-factory/releases/release-record.ts';
import { describeRelease } from '../../../../src/modules/ai-factory/releases/release-story.ts';
import type { DowntimeMatrix } from '../../../../src/modules/ai-factory/update/downtime-matrix.ts';
import { planUpdate } from '../../../../src/modules/ai-factory/update/update-plan.ts';
import type { Guide } from '../../../../src/modules/ai-factory/update/upgrade-guide.ts';
import { sectionItems } from '../../../support/report-sections.ts';
import {
  AT,
  announced,
  caseOf,
  FEED,
  INVENTORY,
  LIST,
  obtained,
  SHA_A,
  SHA_B,
  unlinked,
  withMentionsAdded,
} from '../support/releases.ts';

let matrix: DowntimeMatrix;
beforeAll(async () => {
  const file = new URL('../../../../config/ai-factory/downtime-matrix.yaml', import.meta.url);
  matrix = await readDowntimeMatrix(file.pathname);
});

const DROP_IN: Guide = { state: 'read', url: 'https://x.example', text: 'No manual steps are required.' };
const DAY_MS = 86_400_000;

interface DueOptions {
  readonly cases?: readonly ReleaseRecord[];
  readonly guide?: Guide;
  readonly installed?: string | undefined;
  readonly now?: string;
}

function due(
  release: ReleaseRecord,
  { cases = [release], guide = DROP_IN, now = AT, ...options }: DueOptions = {},
) {
  const installed = 'installed' in options ? options.installed : '2.3.9';
  const inventory =
    installed === undefined ? undefined : { ...INVENTORY, installed: { 'AI Factory': installed } };
  const plan = planUpdate({ release, cases, matrix, inventory, guide, names: [] });
  const mail = notificationDue({
    release,
    cases,
    plan,
    installed,
    now: new Date(now),
    remindAt: (last) => new Date(last.getTime() + 3 * DAY_MS),
  });
  return mail && { ...mail, ...operatorMail({ operators: [] }, mail.subject, mail.report, mail.details) };
}

function told(release: ReleaseRecord, mail: DueMail | undefined, at = AT): ReleaseRecord {
  if (mail === undefined) throw new Error('no mail was due');
  return mergeNotification(release, mail.what, at);
}

const verified = mergeBundle(caseOf(announced()), obtained(), AT);
const delivered = { host: 'bastion', path: '/srv/bundles/ai-factory-2.4.0.tar.gz', at: AT };
const guided = 'https://downloads.ai-factory.example/upgrade-guide/2.4.0';

describe('the text of a release notification', () => {
  it('says what has verified a bundle that has no signature', () => {
    const { signedBy: _, ...unsigned } = obtained({ why: 'its checksum matches. This is not a signature' });

    expect(due(mergeBundle(caseOf(announced()), unsigned, AT))?.text).toContain(
      'Its checksum matches. This is not a signature.',
    );
  });

  it('the notification says that the bundle is verified, and gives the downtime and the command that starts the update', () => {
    const release = mergeBundle(caseOf(announced({ upgradeGuide: guided })), obtained({ delivered }), AT);
    const mail = due(release);
    expect(mail).toMatchObject({
      what: 'verified aaaaaaaaaaaa',
      subject: '[nightshift] AI Factory 2.4.0 is ready to install (no downtime)',
    });
    expect(mail?.text).toMatchInlineSnapshot(`
      "AI Factory 2.4.0 is a minor release, and its bundle is verified.

      It was announced on Tue 3 Nov 2026 09:01 UTC. The installed version is 2.3.9.

      It updates PaaS (iaas-console, observability) and Guest images, with no downtime.

      Read first
        Release notes  https://downloads.ai-factory.example/docs/release-notes-2.4.0.html
        Upgrade guide  https://downloads.ai-factory.example/upgrade-guide/2.4.0

      Notes
        2.4 is a new release series. The plan assumes that OpenStack does not change.

      The upgrade guide says that no manual steps are required.

      To preview the update (add --go to run it):  nightshift run update-ai-factory --option release=2.4.0

      See the details:  nightshift why release 2.4.0
      "
    `);
  });

  it('the details of a release say where its verified bundle is, and who has signed it', () => {
    const release = mergeBundle(caseOf(announced()), obtained({ delivered }), AT);
    const report = describeRelease(release, { cases: [release], plan: undefined });

    expect(renderReport(report, { zone: 'UTC' }).join('\n')).toMatch(
      /Folder +\/srv\/bundles\/2.4.0.*SHA-256 +a{64}.*Signed by +PGP.*Copied to +bastion:\/srv\/bundles/s,
    );
  });

  it('the notification for a major release lists who to notify, what to read and why approval is needed', () => {
    const major = announced({
      version: '3.0.0',
      level: 'major',
      maintenanceWindow: true,
      components: ['openstack', 'management-cluster', 'guest-images', 'node-os'],
    });
    const release = mergeBundle(
      withMentionsAdded(caseOf(major)),
      obtained({ version: '3.0.0', path: '/srv/bundles/3.0.0' }),
      AT,
    );
    const cases = [release, caseOf(announced({ version: '2.4.3', security: true, upgradeGuide: guided }))];
    const mail = due(release, { cases, guide: { state: 'none' } });
    expect(mail?.subject).toBe('[nightshift] AI Factory 3.0.0 is ready to install (with downtime)');
    expect(mail?.text).toMatchInlineSnapshot(`
      "AI Factory 3.0.0 is a major release, and its bundle is verified.

      It was announced on Tue 3 Nov 2026 09:01 UTC. The installed version is 2.3.9.

      Why an operator must approve this update
        No upgrade guide is known for 3.0.0, so manual steps may be required.
        The update skips 2.4.3, whose upgrade guides must also be read.

      These components will be updated, in this order
        #  component                           downtime
        1  OpenStack                           maintenance window, 1 h to 2 h
        2  Management cluster                  management plane only, duration unknown
        3  PaaS (iaas-console, observability)  no downtime
        4  Guest images                        no downtime
        5  Node OS                             one node at a time: 6 nodes, about 4 h 30 min in total
        In total  maintenance window of 1 h to 2 h, then one node down at a time

      Who is notified
        tenants (tenants@example.org), 5 working days before: services restart, and the API is briefly unavailable
        operators, 1 day before: iaas-console and observability are briefly unavailable
        tenants (tenants@example.org), 5 working days before: instances are moved off each node

      Read first
        Release notes           https://downloads.ai-factory.example/docs/release-notes-3.0.0.html
        Upgrade guide of 2.4.3  https://downloads.ai-factory.example/upgrade-guide/2.4.0

      To preview the update and see which prerequisites are missing:  nightshift run update-ai-factory --option release=3.0.0

      See the details:  nightshift why release 3.0.0
      "
    `);
  });

  it('the notification says what to do about an unverified bundle, and what is unknown without an inventory', () => {
    const { signedBy: _, ...unsigned } = obtained({
      state: 'unverified',
      why: 'its checksum comes from an unsigned mail',
    });
    const release = mergeBundle(caseOf(announced({ security: true })), unsigned, AT);
    const mail = due(release, { installed: undefined });
    expect(mail?.subject).toBe('[nightshift] Security: AI Factory 2.4.0 needs attention: it is not verified');
    expect(mail?.text).toContain('The installed version is unknown.');
    expect(sectionItems(mail?.report, 'to-do')).toEqual([expect.stringContaining('second source')]);
    expect(mail?.text).toContain(`nightshift release confirm 2.4.0 --sha256 ${SHA_A} --reason '…'\n`);
    expect(sectionItems(mail?.report, 'approval')).toContainEqual(expect.stringContaining('unsigned mail'));
    expect(sectionItems(mail?.report, 'assumptions')).toContainEqual(
      expect.stringContaining('announcements.inventory'),
    );
  });

  it("the notification for a bundle with an unknown signature says where to get the vendor's key", () => {
    const why = 'SHA256SUMS is signed with the PGP key 0123456789ABCDEF, which is not a trusted key';
    const refused = obtained({ state: 'refused', reason: 'signature', why });

    expect(due(mergeBundle(caseOf(announced()), refused, AT))?.text.replaceAll(/\s+/g, ' ')).toContain(
      "Do not use this bundle yet. If your channel file lacks the vendor's key, get that key from the vendor",
    );
  });

  it('the notification for a refused bundle says that no update is planned', () => {
    const {
      path: _p,
      archive: _a,
      signedBy: _s,
      ...left
    } = obtained({
      state: 'refused',
      why: 'its checksum is another one than the announcement names',
      sha256: SHA_B,
    });
    const mail = due(mergeBundle(caseOf(announced()), left, AT));
    expect(mail).toMatchObject({
      what: 'refused bbbbbbbbbbbb',
      subject: '[nightshift] AI Factory 2.4.0 needs attention: its bundle was refused',
    });
    expect(mail?.text).toMatchInlineSnapshot(`
      "AI Factory 2.4.0 is a minor release, but its bundle was refused.

      It was announced on Tue 3 Nov 2026 09:01 UTC. The installed version is 2.3.9.

      What to do
        Do not use this bundle, and contact the vendor.

      The bundle was refused
        Its checksum is another one than the announcement names.
        SHA-256  bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb

      No update to this release is planned.

      See the details:  nightshift why release 2.4.0
      "
    `);
  });

  it('the notification for a withdrawal says where the bundle is stored', () => {
    const withdrawal = announced({
      kind: 'withdrawal',
      messageId: '<241w@ai-factory.example>',
      why: 'it says that 2.4.0 is withdrawn',
      author: { state: 'claimed', why: 'nothing in the mail proves who wrote it' },
    });
    const release = mergeAnnouncement(told(verified, due(verified)), withdrawal, LIST, AT).case;
    const mail = due(release);
    expect(mail).toMatchObject({
      what: 'withdrawn',
      subject: '[nightshift] AI Factory 2.4.0 was withdrawn: do not install it',
    });
    expect(mail?.text).toMatchInlineSnapshot(`
      "AI Factory 2.4.0 has been withdrawn.

      Do not install this release. Nightshift no longer plans an update to it.

      The withdrawal
        It says that 2.4.0 is withdrawn. The message <241w@ai-factory.example> of Tue 3 Nov 2026 09:01 UTC says so. Nothing in the mail proves who wrote it.

      Its bundle is still stored and can be deleted: /srv/bundles/2.4.0/ai-factory-2.4.0

      See the details:  nightshift why release 2.4.0
      "
    `);
    expect(due(release, { installed: '2.4.0' })?.subject).toBe(
      '[nightshift] AI Factory 2.4.0 was withdrawn, but is installed at your site',
    );
    expect(due(caseOf(withdrawal))?.text).toMatch(/^AI Factory 2\.4\.0 has been withdrawn/);
  });

  it('the notification about conflicting checksums lists both checksums and where they came from', () => {
    const other = announced({
      kind: 'correction',
      messageId: '<242c@ai-factory.example>',
      date: '2026-11-09T15:00:00.000Z',
      sha256: SHA_B,
    });
    const mail = due(caseOf(announced(), other));
    expect(mail).toMatchObject({
      what: 'disputed aaaaaaaaaaaa bbbbbbbbbbbb',
      subject: '[nightshift] AI Factory 2.4.0 needs attention: its checksums conflict',
    });
    expect(mail?.text).toMatchInlineSnapshot(`
      "AI Factory 2.4.0 has conflicting checksums.

      Nightshift will not download the bundle or plan an update until an operator confirms the correct checksum.

      What to do
        Contact the vendor through a channel that you trust and ask which checksum is correct; do not reply to either mail.
          Confirm the checksum when you know that it is correct:  nightshift release confirm 2.4.0 --sha256 SHA-256 --reason '…'

      The checksums
        aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa  The message <2.4.0@ai-factory.example> of Tue 3 Nov 2026 09:01 UTC says so. It came over the list.
        bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb  The message <242c@ai-factory.example> of Mon 9 Nov 2026 15:00 UTC says so. It came over the list.

      See the details:  nightshift why release 2.4.0
      "
    `);
  });

  it('a notification contains no secrets from links and no control characters from mails', () => {
    const release = mergeBundle(
      caseOf(
        announced({
          notes: 'https://downloads.ai-factory.example/n.html?sig=SECRET',
          messageId: '<a\u001b[2J\u202e@b>',
          kind: 'correction',
        }),
      ),
      obtained({ why: 'it is good\u0007\nBcc: x' }),
      AT,
    );
    const { text = '' } = due(release) ?? {};
    expect(text).toContain('https://downloads.ai-factory.example/n.html?…');
    expect(text).not.toContain('SECRET');
    expect(text).not.toMatch(/(?!\n)\p{Cc}|\u202e/u);
    expect(text).not.toContain('\nBcc');
  });
});

describe('when release notifications are sent', () => {
  it('sends a notification once, and sends another only after the release changes', () => {
    const once = told(verified, due(verified));
    expect(due(once)).toBeUndefined();
    const corrected = mergeAnnouncement(
      once,
      announced({ kind: 'correction', messageId: '<c>' }),
      LIST,
      AT,
    ).case;
    expect(due(corrected)).toBeUndefined();
    const evaluated = mergeBundle(corrected, obtained(), AT);
    expect(due(evaluated)).toMatchObject({
      what: 'corrected 1',
      subject: '[nightshift] AI Factory 2.4.0 was corrected: check its plan again',
    });
    expect(due(told(evaluated, due(evaluated)))).toBeUndefined();
  });

  it('notifies operators of a missing bundle after two hours, and again when the bundle is available', () => {
    const wait = {
      why: 'downloads.ai-factory.example does not have it yet',
      until: '2026-11-03T11:20:00.000Z',
    };
    const waiting = mergeWait(caseOf(announced()), wait, AT);
    expect(due(waiting, { now: '2026-11-03T11:04:00.000Z' })).toBeUndefined();
    const late = due(waiting, { now: '2026-11-03T11:06:00.000Z' });
    expect(late).toMatchObject({
      what: 'waiting',
      subject: '[nightshift] AI Factory 2.4.0 has no bundle yet, nothing to do',
    });
    expect(late?.text).toMatchInlineSnapshot(`
      "AI Factory 2.4.0 is a minor release, but its bundle is not available yet.

      It was announced on Tue 3 Nov 2026 09:01 UTC. The installed version is 2.3.9.

      Waiting
        downloads.ai-factory.example does not have it yet.
        Nightshift will try again on Tue 3 Nov 2026 11:20 UTC. You will get another mail when the bundle is available.

      See the details:  nightshift why release 2.4.0
      "
    `);
    const here = mergeBundle(told(waiting, late), obtained(), AT);
    expect(due(here)).toMatchObject({ what: 'verified aaaaaaaaaaaa' });
  });

  it('notifies operators of a node OS release immediately, but of a release from the news feed only if no announcement mail follows', () => {
    const nodeOs = caseOf(unlinked({ version: '2.4.1', nodeOs: true, components: ['node-os'] }));
    expect(due(nodeOs)).toMatchObject({
      what: 'announced',
      subject: '[nightshift] AI Factory 2.4.1 was announced (with downtime)',
    });
    const hint = mergeAnnouncement(undefined, unlinked({ nodeOs: true }), FEED, AT).case;
    expect(due(hint)).toBeUndefined();
    expect(due(hint, { now: '2026-11-03T12:00:00.000Z' })).toMatchObject({ what: 'announced' });
  });

  it.each<[string, () => DueMail | undefined]>([
    ['is older than the installed version', () => due(verified, { installed: '2.5.0' })],
    [
      'is installed',
      () => due(told(verified, due(verified)), { installed: '2.4.0', now: '2026-12-03T00:00:00Z' }),
    ],
    [
      'is superseded when an archive is read for the first time',
      () => {
        const old = caseOf(announced({ kind: 'withdrawal' }), announced());
        return due(old, {
          cases: [old, mergeBundle(caseOf(announced({ version: '2.4.1' })), obtained(), AT)],
        });
      },
    ],
    ['has not been downloaded yet', () => due(caseOf(announced()))],
  ])('sends no notification if the release %s', (_what, ask) => {
    expect(ask()).toBeUndefined();
  });

  it('sends a notification even if there is a newer release whose bundle is not available yet', () => {
    const newer = mergeWait(caseOf(announced({ version: '2.4.1' })), { why: 'x', until: AT }, AT);
    expect(due(verified, { cases: [verified, newer] })).toMatchObject({ what: 'verified aaaaaaaaaaaa' });
  });

  it('sends reminders for a security release until the inventory lists it as installed', () => {
    const release = mergeBundle(caseOf(announced({ security: true })), obtained(), AT);
    const once = told(release, due(release));
    expect(due(once, { now: '2026-11-06T09:04:00.000Z' })).toBeUndefined();
    const first = due(once, { now: '2026-11-06T09:05:00.000Z' });
    expect(first).toMatchObject({
      what: 'reminder 1',
      subject: '[nightshift] Security: AI Factory 2.4.0 is still not installed after 3 days',
    });
    expect(first?.text).toContain(
      '2.4.0 fixes vulnerabilities in the installed version, and has not been installed yet.',
    );
    const twice = told(once, first, '2026-11-06T09:05:00.000Z');
    expect(due(twice, { now: '2026-11-08T09:05:00.000Z' })).toBeUndefined();
    expect(due(twice, { now: '2026-11-09T09:05:00.000Z' })).toMatchObject({ what: 'reminder 2' });
    expect(due(twice, { now: '2026-11-09T09:05:00.000Z', installed: '2.4.0' })).toBeUndefined();
    expect(due(twice, { now: '2026-11-09T09:05:00.000Z', installed: undefined })).toBeUndefined();
  });

  it('sends reminders for a release that includes a skipped security release', () => {
    const skipped = caseOf(announced({ version: '2.3.10', security: true }));
    const once = told(verified, due(verified));
    const cases = [once, skipped];
    expect(due(once, { cases, now: '2026-11-09T09:05:00.000Z' })).toMatchObject({ what: 'reminder 1' });
    expect(
      due(mergeNotification(skipped, 'verified x', AT), { cases, now: '2026-11-19T09:05:00.000Z' }),
    ).toBeUndefined();
  });
});
