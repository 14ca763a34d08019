/**
 * Finds, for each release line on an upgrade path, the first release that can migrate the database of a Backend.AI
 * cluster. Runs before anything is stopped.
 *
 * The first release of a line may be unable to migrate a database that has the last fixes of the line before. A later
 * one often can, and a line may be entered at any of its releases.
 */
import { formatCount, formatList } from '../../common/format.ts';
import {
  likelyDumps,
  type MigrationMethod,
  migrationMethodFor,
  type ShippedMigrations,
  wholeHistory,
} from './database.ts';
import { lineOf } from './releases.ts';
import type { Hop } from './upgrade-path.ts';

export type MigrationPlan = {
  /** The upgrade path, with each line entered at a release that can migrate the database. */
  readonly hops: readonly Hop[];
  /** Releases that a person has to downgrade the database for: see `REQUIRED_DOWNGRADES`. */
  readonly takesBack: readonly string[];
};

/**
 * Lines that no release can migrate the database to as it is: the revision that it has to be downgraded to first, and
 * what that does to the data. Taken from the migrations of the last releases before them, 24.09.14 and 26.4.10.
 */
export const REQUIRED_DOWNGRADES: Readonly<Record<string, { readonly to: string; readonly harm: string }>> = {
  '24.12': {
    to: 'e9e574a6e22d',
    harm: 'The downgrade loses no data, but it fails if an endpoint has no image or if the name of a virtual folder is longer than 64 characters',
  },
  '26.7': {
    to: 'c7e1a9d4f6b2',
    harm: 'The downgrade damages data: the fair-share usage figures (table usage_bucket_entries) will be wrong until 26.8 recalculates them from the remaining records',
  },
};

interface DatabaseFacts {
  /** Revisions that the database has now. */
  readonly had: readonly string[];
  readonly published: readonly string[];
  readonly shippedBy: (release: string) => Promise<ShippedMigrations>;
}

/** Checks every upgrade: minor releases have migrations, too. */
export async function planMigrations(
  hops: readonly Hop[],
  known: DatabaseFacts,
): Promise<MigrationPlan | { readonly refused: string }> {
  const { published, shippedBy } = known;
  const takesBack: string[] = [];
  let way = hops;
  for (let i = 0; i < way.length; i += 1) {
    const hop = way[i]!;
    const had = i === 0 ? known.had : wholeHistory((await shippedBy(hop.from)).revisions);
    const wayTo = async (release: string, from = had) =>
      migrationMethodFor(await shippedBy(release), from, likelyDumps(hop.from, published));
    const first = await wayTo(hop.to);
    if (first.by !== 'none') continue;

    const later = hop.major ? laterIn(published, hop.to) : [];
    const entry = await findFirst(later, async (release) => (await wayTo(release)).by !== 'none');
    const passes = way.findIndex(({ to }) => to === entry);
    if (passes > i) {
      way = [...way.slice(0, i), { ...hop, to: entry! }, ...way.slice(passes + 1)];
      continue;
    }
    const back = entry === undefined && hop.major ? REQUIRED_DOWNGRADES[lineOf(hop.to)] : undefined;
    const at = back === undefined ? -1 : had.indexOf(back.to);
    if (at >= 0 && (await wayTo(hop.to, had.slice(at))).by !== 'none') takesBack.push(hop.to);
    else return { refused: formatRefusal(hop, first, entry) };
  }
  return { hops: way, takesBack };
}

/** Why a database cannot be migrated to a release; undefined if it can. */
export function whyNotMigratable({ from, to }: Hop, way: MigrationMethod): string | undefined {
  if (way.by !== 'none') return undefined;
  if ('unknown' in way)
    return `the ${from} database has ${formatCount(way.unknown.length, 'Alembic revision')} that ${to} does not recognize (${formatList(way.unknown, 3)})`;
  return `the ${from} database is missing ${formatCount(way.missing.length, 'Alembic revision')} that ${to} cannot apply (${formatList(way.missing, 3)})`;
}

function formatRefusal(hop: Hop, way: MigrationMethod, entry: string | undefined): string {
  const why = whyNotMigratable(hop, way);
  if (entry !== undefined)
    return `${why}. ${entry} can migrate the database, and you can upgrade to it directly with --option release=${entry}`;
  const line = hop.major
    ? `no later ${lineOf(hop.to)} release can migrate the database either`
    : 'releases cannot be skipped';
  return `${why}, and ${line}. Ask the Backend.AI developers, or wait for a release that can migrate it. To upgrade as far as possible, use --option release=${hop.from}`;
}

/** Later releases of the same line, oldest first. */
function laterIn(published: readonly string[], release: string): readonly string[] {
  const patch = (name: string) => Number(name.slice(name.lastIndexOf('.') + 1));
  return published
    .filter((one) => lineOf(one) === lineOf(release) && patch(one) > patch(release))
    .toSorted((a, b) => patch(a) - patch(b));
}

async function findFirst<T>(items: readonly T[], is: (item: T) => Promise<boolean>): Promise<T | undefined> {
  for (const item of items) if (await is(item)) return item;
  return undefined;
}
