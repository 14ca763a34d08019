/** Migration plans over Backend.AI's real release history miss no database revision. */
import { describe, expect, it } from 'vitest';
import { migrationMethodFor } from '../../../src/modules/backend-ai/database.ts';
import { planMigrations, REQUIRED_DOWNGRADES } from '../../../src/modules/backend-ai/entries.ts';
import { releaseLineOf } from '../../../src/modules/backend-ai/releases.ts';
import { headsOf, type ShippedMigrations } from '../../../src/modules/backend-ai/revisions.ts';
import { type Hop, planUpgradePath } from '../../../src/modules/backend-ai/upgrade-path.ts';
import { realRevisions } from './support/backend-ai-revisions.ts';

const RELEASES = realRevisions();
const published = [...RELEASES.keys()];
const shipped = (release: string): ShippedMigrations => RELEASES.get(release)!;
const headOf = (release: string): string => headsOf(shipped(release).revisions)[0]!;
const index = { published, shippedBy: async (release: string) => shipped(release) };

const plan = (hops: readonly Hop[], { shortest = false } = {}) =>
  planMigrations(hops, { ...index, current: headOf(hops[0]!.from), shortest });

function pathOf(from: string, to: string, shortest = false, releases = published): readonly Hop[] {
  const path = planUpgradePath({ from, to }, releases, { shortest });
  if ('refused' in path) throw new Error(path.refused);
  return path.hops;
}

/** A database as managed by Alembic: applies the revisions between its version mark and the target, each only once. */
class Database {
  readonly applied: Set<string>;
  at: string;

  constructor(release: string) {
    this.applied = new Set(shipped(release).revisions.map(({ id }) => id));
    this.at = headOf(release);
  }

  upgrade(release: string, to = headOf(release)): void {
    const past = between(release, this.at);
    for (const id of between(release, to)) if (!past.has(id)) this.#apply(id);
    this.at = to;
  }

  addMissing(release: string, dump: string): void {
    const { revisions, dumps } = shipped(release);
    for (const { id } of revisions) if (!dumps[dump]!.includes(id)) this.#apply(id);
    this.at = headOf(release);
  }

  downgrade(release: string, to: string): void {
    const kept = between(release, to);
    for (const id of between(release, this.at)) if (!kept.has(id)) this.applied.delete(id);
    this.at = to;
  }

  #apply(id: string): void {
    if (this.applied.has(id)) throw new Error(`DuplicateColumn: ${id}`);
    this.applied.add(id);
  }
}

/** A revision and all its ancestors, as known to a release. */
function between(release: string, last: string): ReadonlySet<string> {
  const follows = new Map(shipped(release).revisions.map((one) => [one.id, one.follows]));
  if (!follows.has(last)) throw new Error(`Can't locate revision identified by '${last}'`);
  const found = new Set([last]);
  for (const id of found) for (const parent of follows.get(id)!) found.add(parent);
  return found;
}

describe('planning Backend.AI database migrations', () => {
  it.each<[string, boolean, number, readonly string[]]>([
    ['release by release', false, 130, ['24.12.0', '26.7.0']],
    ['through the last release of each series', true, 28, ['24.12.1', '26.7.0']],
  ])(
    'applies every database revision when it upgrades from 23.03.12 to 26.8.1 %s',
    async (_, shortest, count, back) => {
      const entries = await plan(pathOf('23.03.12', '26.8.1', shortest), { shortest });

      if ('refused' in entries) throw new Error(entries.refused);
      const { hops, takesBack } = entries;
      expect([hops.length, takesBack]).toEqual([count, back]);
      const database = new Database('23.03.12');
      for (const { from, to } of hops) {
        if (takesBack.includes(to)) database.downgrade(from, REQUIRED_DOWNGRADES[releaseLineOf(to)]!.to);
        const way = await migrationMethodFor({ from, to }, database.at, index);
        if (way.kind === 'none') throw new Error(`${to} is refused after the stop`);
        if (way.kind === 'gap') {
          const { at } = database;
          database.at = way.gap.after;
          database.upgrade(to, way.gap.last);
          database.at = at;
        }
        if (way.kind === 'dump') database.addMissing(to, way.dump);
        else database.upgrade(to);
        const lacks = shipped(to).revisions.filter(({ id }) => !database.applied.has(id));
        expect({ to, lacks }).toEqual({ to, lacks: [] });
      }
    },
  );

  it('finds that 2 of 135 real upgrades cannot migrate the database, and that 2 others need a downgrade first', async () => {
    const hops = pathOf(
      '23.03.12',
      '26.8.1',
      false,
      published.filter((release) => release !== '26.1.0'),
    );
    const ends = await Promise.all(hops.map((hop) => plan([hop])));

    expect(hops).toHaveLength(135);
    expect(ends.flatMap((end) => ('refused' in end ? end.refused : []))).toEqual([
      expect.stringMatching(
        /^the 23\.09\.11 database is missing 6 Alembic revisions .* --option release=24\.03\.2$/,
      ),
      expect.stringMatching(
        /^the 24\.03\.11 database is missing 4 Alembic revisions .* --option release=24\.09\.4$/,
      ),
    ]);
    expect(ends.flatMap((end) => ('refused' in end ? [] : end.takesBack))).toEqual(['24.12.0', '26.7.0']);
  });

  it('passes over 26.1.0, whose package has no migrations', async () => {
    expect(await plan(pathOf('25.19.2', '26.2.5'))).toEqual({
      hops: [{ from: '25.19.2', to: '26.2.5', major: true }],
      takesBack: [],
      passedOver: ['26.1.0'],
    });
  });

  it('refuses to end at a release whose package has no migrations', async () => {
    expect(await plan(pathOf('25.19.1', '26.1.0'))).toEqual({
      refused: expect.stringMatching(/^the published package of 26\.1\.0 has no .* release=25\.19\.2 /),
    });
  });

  it('lets a site continue that was left at 26.7.0 after the downgrade', async () => {
    expect(await plan(pathOf('26.7.0', '26.8.1'))).toMatchObject({ hops: [{ to: '26.8.1' }], takesBack: [] });
    expect(await migrationMethodFor({ from: '26.7.0', to: '26.8.1' }, headOf('26.7.0'), index)).toEqual({
      kind: 'gap',
      gap: { after: 'c7e1a9d4f6b2', last: 'bd1bf0524350' },
    });
  });

  it('refuses the upgrade if no later release can migrate the database', async () => {
    const revisions = [...shipped('26.8.1').revisions, { id: 'fix', follows: [headOf('26.8.1')] }];
    const next = { from: '26.8.1', to: '26.9.0', major: true };
    const shippedBy = async (release: string) =>
      release === '26.9.0' ? shipped('26.8.1') : { revisions, dumps: {} };

    expect(await planMigrations([next], { current: 'fix', published, shippedBy, shortest: false })).toEqual({
      refused:
        'the 26.8.1 database has 1 Alembic revision that 26.9.0 does not recognize (fix), and no later 26.9 release can migrate the database either. Ask the Backend.AI developers, or wait for a release that can migrate it. To upgrade as far as possible, use --option release=26.8.1',
    });
  });
});
