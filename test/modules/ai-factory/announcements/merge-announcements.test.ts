/** Merging announcements: the effect of each, and that neither their order nor duplicates change the result. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Announcement } from '../../../../src/modules/ai-factory/announcements/announcement.ts';
import {
  mergeAnnouncement,
  mergeBundle,
  mergeConfirmation,
  mergeInstalled,
  mergeNotification,
  mergeWait,
  type ReleaseAnnouncement,
  releasesIn,
} from '../../../../src/modules/ai-factory/announcements/merge-announcements.ts';
import type {
  ReleaseRecord,
  ReleaseSource,
} from '../../../../src/modules/ai-factory/releases/release-record.ts';
import { bundleRequestOf } from '../../../../src/modules/ai-factory/releases/release-state.ts';
import { upTo } from '../../../support/property-runs.ts';
import { AT, announced, caseOf, FEED, LIST, obtained, SHA_A, SHA_B, unlinked } from '../support/releases.ts';

const LATER = '2026-11-04T10:00:00.000Z';
const NOW = new Date(LATER);

const withdrawal = announced({
  kind: 'withdrawal',
  messageId: '<w@ai-factory.example>',
  download: false,
  why: '2.4.0 is withdrawn: "it loses data"',
});
const correction = announced({
  kind: 'correction',
  messageId: '<c@ai-factory.example>',
  date: '2026-11-03T15:00:00.000Z',
});
const otherSum = announced({ kind: 'correction', messageId: '<d@ai-factory.example>', sha256: SHA_B });

describe('merging an announcement into a release record', () => {
  it('the first announcement creates a release record whose bundle is due for download', () => {
    const { case: known, change } = mergeAnnouncement(undefined, announced(), LIST, AT);
    expect(change).toBe('new');
    expect(known).toMatchObject({ version: '2.4.0', state: 'announced', since: AT, level: 'minor' });
    expect(bundleRequestOf(known, NOW)).toEqual({
      version: '2.4.0',
      url: 'https://downloads.ai-factory.example/releases/2.4.0/ai-factory-2.4.0.tar.gz',
      sha256: SHA_A,
      saidBy: 'unsigned mail',
      signatureUrls: ['https://downloads.ai-factory.example/releases/2.4.0/ai-factory-2.4.0.tar.gz.asc'],
    });
  });

  it.each<[string, ReleaseAnnouncement, ReleaseSource]>([
    ['read a second time', announced(), LIST],
    ['read from another source', announced(), { name: 'archive', kind: 'mail' }],
    ['read from a digest with another reason', announced({ why: 'it is part of a digest' }), LIST],
    ['cross-posted later under another Message-ID', announced({ messageId: '<x@lists>', date: LATER }), LIST],
    ['repeated by a feed', unlinked({ messageId: '<feed-1>', components: [] }), FEED],
    [
      'contradicted by a withdrawal that appears only in a feed',
      { ...withdrawal, messageId: '<feed-2>' },
      FEED,
    ],
    ['given a different checksum by a feed', announced({ messageId: '<feed-3>', sha256: SHA_B }), FEED],
  ])('an announcement requires no action if it is %s', (_how, again, source) => {
    const known = caseOf(announced());
    const folded = mergeAnnouncement(known, again, source, LATER);
    expect(folded.change).toBe('same');
    expect({ ...folded.case, announcements: [] }).toEqual({ ...known, announcements: [] });
  });

  it('a duplicate or cross-posted announcement does not change the release record', () => {
    const known = caseOf(announced());
    expect(mergeAnnouncement(known, announced(), LIST, LATER).case).toBe(known);
    const crossPost = announced({ messageId: '<x@lists>', date: LATER });
    expect(mergeAnnouncement(known, crossPost, LIST, LATER).case).toBe(known);
  });

  it.each<[string, ReleaseAnnouncement, string, RegExp]>([
    ['a withdrawal', withdrawal, 'withdrawn', /^2.4.0 is withdrawn: "it loses data"$/],
    ['a second, different checksum', otherSum, 'disputed', /aaaaaaaaaaaa… and bbbbbbbbbbbb…/],
  ])('blocks an AI Factory release after %s', (_what, next, state, why) => {
    const folded = mergeAnnouncement(caseOf(announced()), next, LIST, LATER);
    expect(folded).toMatchObject({ change: state, case: { state, since: LATER } });
    expect(folded.why).toMatch(why);
    expect(bundleRequestOf(folded.case, NOW)).toBeUndefined();
  });

  it('a corrected announcement causes the release bundle to be verified again', () => {
    const verified = mergeBundle(caseOf(announced()), obtained(), AT);
    const folded = mergeAnnouncement(verified, correction, LIST, LATER);
    expect(folded).toMatchObject({ change: 'corrected', case: { state: 'announced' } });
    expect(bundleRequestOf(folded.case, NOW)).toMatchObject({ sha256: SHA_A });
    expect(mergeBundle(folded.case, obtained(), LATER).state).toBe('verified');
  });

  it('marks a release as disputed, but keeps its verified bundle, when a different checksum is announced', () => {
    const { sha256: _, ...unsummed } = announced();
    const verified = mergeBundle(caseOf(unsummed), obtained(), AT);
    const folded = mergeAnnouncement(verified, otherSum, LIST, LATER);
    expect(folded.case).toMatchObject({ state: 'disputed', bundle: { state: 'verified', sha256: SHA_A } });
    expect(folded.why).toContain('the verified bundle');
  });

  it('a signed announcement causes an unverified bundle to be verified again', () => {
    const unverified = mergeBundle(caseOf(announced()), obtained({ state: 'unverified' }), AT);
    const signed = announced({ messageId: '<s>', author: { state: 'signed', why: 'PGP' } });
    const folded = mergeAnnouncement(unverified, signed, LIST, LATER);
    expect(folded.case.state).toBe('announced');
    expect(bundleRequestOf(folded.case, NOW)).toMatchObject({ saidBy: 'signed mail' });
  });

  it('an announcement with new information causes a refused bundle to be downloaded again', () => {
    const refused = mergeBundle(caseOf(announced()), obtained({ state: 'refused' }), AT);
    expect(bundleRequestOf(refused, NOW)).toBeUndefined();
    expect(bundleRequestOf(mergeAnnouncement(refused, correction, LIST, LATER).case, NOW)).toMatchObject({
      again: true,
    });
  });

  it('an announcement mail overrides a feed entry about the same release', () => {
    const hint = mergeAnnouncement(undefined, announced({ sha256: SHA_B, security: true }), FEED, AT).case;
    const folded = mergeAnnouncement(hint, announced({ messageId: '<m>' }), LIST, LATER);
    expect(folded.case).toMatchObject({ state: 'announced', security: false });
    expect(bundleRequestOf(folded.case, NOW)).toMatchObject({ sha256: SHA_A });
  });

  it('an unsigned mail can withdraw a release, but its links have lower priority than those of a signed mail', () => {
    const claimed = { author: { state: 'claimed', why: 'nothing proves who wrote it' } } as const;
    const signed = announced({ author: { state: 'signed', why: 'PGP' } });
    const weaker = announced({
      ...claimed,
      messageId: '<z>',
      date: LATER,
      url: 'https://other.example/x.tar.gz',
    });
    const known = caseOf(signed, weaker);
    expect(bundleRequestOf(known, NOW)).toMatchObject({ url: signed.url, saidBy: 'signed mail' });
    const stop = announced({ ...claimed, kind: 'withdrawal', messageId: '<y>' });
    expect(mergeAnnouncement(known, stop, LIST, LATER)).toMatchObject({ change: 'withdrawn' });
  });
});

const SOURCES: readonly ReleaseSource[] = [LIST, { name: 'archive', kind: 'mail' }, FEED];
const arbitrary = fc.record({
  kind: fc.constantFrom('release', 'release', 'withdrawal', 'correction'),
  messageId: fc.constantFrom('<1>', '<2>', '<3>', '<4>', '<5>'),
  date: fc.constantFrom(
    undefined,
    '2026-11-01T00:00:00.000Z',
    '2026-11-02T00:00:00.000Z',
    '2026-11-03T00:00:00.000Z',
  ),
  sha256: fc.constantFrom(undefined, SHA_A, SHA_A, SHA_B),
  security: fc.boolean(),
  components: fc.constantFrom([], ['paas'], ['openstack', 'paas']),
  author: fc.constantFrom('signed', 'list', 'claimed'),
  url: fc.constantFrom(undefined, 'https://a.example/1.tar.gz', 'https://a.example/2.tar.gz?sig=s'),
  source: fc.constantFrom(...SOURCES),
});

describe('merging the same set of mails', () => {
  it('produces the same release record regardless of the order of mails and of duplicates', async () => {
    await fc.assert(
      fc.property(
        fc.array(arbitrary, { minLength: 1, maxLength: 8 }),
        fc.array(fc.nat(), { minLength: 16, maxLength: 16 }),
        (mails, shuffle) => {
          const doubled = [...mails, ...mails]
            .map((mail, i) => ({ mail, place: shuffle[i] ?? 0 }))
            .toSorted((a, b) => a.place - b.place)
            .map(({ mail }) => mail);
          expect(timeless(foldAll(doubled))).toEqual(timeless(foldAll(mails)));
        },
      ),
      { numRuns: upTo(500) },
    );
  });

  it('reading the same mails again does not change the release record', async () => {
    await fc.assert(
      fc.property(fc.array(arbitrary, { minLength: 1, maxLength: 8 }), (mails) => {
        const known = foldAll(mails);
        for (const mail of mails) {
          const folded = fold(known, mail, LATER);
          expect(folded.case).toBe(known);
          expect(folded.change).toBe('same');
        }
      }),
    );
  });
});

type Arbitrary = typeof arbitrary extends fc.Arbitrary<infer T> ? T : never;

function fold(
  known: ReleaseRecord | undefined,
  { source, author, url, sha256, date, ...mail }: Arbitrary,
  at: string,
) {
  const { url: _u, sha256: _s, date: _d, ...plain } = announced();
  const given = {
    ...plain,
    ...mail,
    author: { state: author, why: '' },
    ...(url !== undefined && { url }),
    ...(sha256 !== undefined && { sha256 }),
    ...(date !== undefined && { date }),
  } as ReleaseAnnouncement;
  return mergeAnnouncement(known, given, source, at);
}

function foldAll(mails: readonly Arbitrary[]): ReleaseRecord {
  let known: ReleaseRecord | undefined;
  for (const [i, mail] of mails.entries()) {
    known = fold(known, mail, new Date(Date.parse(AT) + i * 60_000).toISOString()).case;
  }
  return known!;
}

/** Without the time and source of each announcement. */
function timeless({ announcements, ...known }: ReleaseRecord) {
  return {
    ...known,
    since: '',
    announcements: announcements.map(({ at: _a, source, ...one }) => ({ ...one, kindOfSource: source.kind })),
  };
}

describe('the bundle in a release record', () => {
  it('requests a missing bundle again at the recorded retry time until the mirror has it', () => {
    const until = '2026-11-03T09:15:00.000Z';
    const waiting = mergeWait(caseOf(announced()), { why: 'the mirror does not have it yet', until }, AT);
    expect(waiting).toMatchObject({ state: 'waiting', why: 'the mirror does not have it yet' });
    expect(bundleRequestOf(waiting, new Date('2026-11-03T09:14:59Z'))).toBeUndefined();
    expect(bundleRequestOf(waiting, new Date(until))).toMatchObject({ version: '2.4.0' });
    const longer = mergeWait(waiting, { why: 'still not', until: LATER }, until);
    expect(longer.waiting).toEqual({ why: 'still not', since: AT, until: LATER });
    expect(mergeBundle(longer, obtained(), LATER)).not.toHaveProperty('waiting');
  });

  it('records each notification once, and marks a release as installed only while the site runs it', () => {
    const told = mergeNotification(caseOf(announced()), 'verified aaaa', AT);
    expect(mergeNotification(told, 'verified aaaa', LATER)).toBe(told);
    const acted = mergeInstalled(told, '2.5.0', LATER);
    expect(acted.acted).toEqual({ at: LATER, installed: '2.5.0' });
    expect(mergeInstalled(acted, '2.5.0', LATER)).toBe(acted);
    expect(mergeInstalled(acted, '2.3.9', LATER)).toEqual(told);
  });
});

describe('a checksum that an operator confirmed', () => {
  const said = { sha256: SHA_A, by: 'kim', why: 'asked on the phone', at: LATER };
  const confirmed = (known: ReleaseRecord, over = {}) => {
    const folded = mergeConfirmation(known, { ...said, ...over });
    if ('refused' in folded) throw new Error(folded.refused);
    return folded.case;
  };

  it('an operator can resolve conflicting checksums by confirming one, but a newly announced checksum reopens the conflict', () => {
    const disputed = caseOf(announced(), otherSum);
    const settled = confirmed(disputed);
    expect(settled).toMatchObject({ state: 'announced', confirmed: { over: [SHA_A, SHA_B] } });
    expect(bundleRequestOf(settled, NOW)).toMatchObject({ sha256: SHA_A, saidBy: 'person' });
    expect(mergeBundle(settled, obtained(), LATER).state).toBe('verified');
    expect(mergeAnnouncement(settled, otherSum, FEED, LATER).case.state).toBe('announced');
    const third = announced({ messageId: '<3>', sha256: 'c'.repeat(64) });
    expect(mergeAnnouncement(settled, third, LIST, LATER)).toMatchObject({
      change: 'disputed',
      why: 'the announcements give different checksums: aaaaaaaaaaaa… and cccccccccccc…',
    });
  });

  it('a confirmed checksum causes an unverified or refused bundle to be verified again', () => {
    for (const state of ['unverified', 'refused'] as const) {
      const evaluated = mergeBundle(caseOf(announced()), obtained({ state }), AT);
      expect(bundleRequestOf(confirmed(evaluated), NOW)).toMatchObject({ saidBy: 'person', sha256: SHA_A });
    }
  });

  it('a confirmed checksum cannot override a verified bundle or a withdrawal', () => {
    const verified = mergeBundle(caseOf(announced()), obtained(), AT);
    expect(mergeConfirmation(verified, { ...said, sha256: SHA_B })).toEqual({
      refused: `its bundle is already verified with the checksum ${SHA_A}`,
    });
    expect(mergeConfirmation(caseOf(withdrawal), said)).toEqual({
      refused: expect.stringMatching(/^the release was withdrawn\..*--reinstate/),
    });
  });
});

describe('listing the releases in a mail', () => {
  it('returns the releases in a digest, and no releases for an ignored mail', () => {
    const ignored: Announcement = { ...announced(), kind: 'ignore' };
    const digest: Announcement = {
      ...announced(),
      kind: 'digest',
      contains: [announced(), ignored, withdrawal],
    };
    expect(releasesIn(digest)).toEqual([announced(), withdrawal]);
    expect(releasesIn(ignored)).toEqual([]);
    expect(releasesIn({ ...announced(), version: 'latest' })).toEqual([]);
  });
});
