/**
 * Adapts the upgrade path of a Backend.AI cluster to the migrations that the releases really have. Runs before anything
 * is stopped.
 *
 * The first release of a line may be unable to migrate a database that has the last fixes of the line before. A later
 * one often can, and a line may be entered at any of its releases.
 */
import { migrationMethodFor, type NoMigration, type ReleaseIndex, whyNotMigratable } from './database.ts';
import { releaseLineOf } from './releases.ts';
import { headsOf, historyAt } from './revisions.ts';
import { type Hop, planUpgradePath } from './upgrade-path.ts';

export type MigrationPlan = {
  /** The upgrade path, with each line entered at a release that can migrate the database. */
  readonly hops: readonly Hop[];
  /** Releases that a person has to downgrade the database for: see `REQUIRED_DOWNGRADES`. */
  readonly takesBack: readonly string[];
  /** Releases that are left out because their package has no migrations. */
  readonly passedOver: readonly string[];
};

type Refusal = { readonly refused: string };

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

interface DatabaseFacts extends ReleaseIndex {
  /** The revision that the database is at now. */
  readonly current: string;
  readonly shortest: boolean;
}

/** Checks every upgrade: minor releases have migrations, too. */
export async function planMigrations(
  hops: readonly Hop[],
  facts: DatabaseFacts,
): Promise<MigrationPlan | Refusal> {
  const usable = await passOverIncompleteReleases(hops, facts);
  if ('refused' in usable) return usable;
  const takesBack: string[] = [];
  let way = usable.hops;
  for (let i = 0; i < way.length; i += 1) {
    const hop = way[i]!;
    const current = i === 0 ? facts.current : headsOf((await facts.shippedBy(hop.from)).revisions)[0]!;
    const method = await migrationMethodFor(hop, current, facts);
    if (method.kind !== 'none') continue;

    const canMigrate = async (to: string, revision = current) =>
      (await migrationMethodFor({ ...hop, to }, revision, facts)).kind !== 'none';
    const entry = await findFirst(hop.major ? laterIn(facts.published, hop.to) : [], canMigrate);
    const passes = way.findIndex(({ to }) => to === entry);
    if (passes > i) {
      way = [...way.slice(0, i), { ...hop, to: entry! }, ...way.slice(passes + 1)];
      continue;
    }
    const mayDowngrade = entry === undefined && hop.major;
    if (mayDowngrade && (await canMigrate(hop.to, await revisionAfterDowngrade(hop, current, facts))))
      takesBack.push(hop.to);
    else return { refused: formatRefusal(hop, method, entry) };
  }
  return { hops: way, takesBack, passedOver: usable.passedOver };
}

/** The revision of the database once a person has done what `REQUIRED_DOWNGRADES` asks for. */
export async function revisionAfterDowngrade(
  { from, to }: Hop,
  current: string,
  { shippedBy }: ReleaseIndex,
): Promise<string> {
  const had = historyAt(current, (await shippedBy(from)).revisions);
  return had.find((id) => id === REQUIRED_DOWNGRADES[releaseLineOf(to)]?.to) ?? current;
}

/** A package without migrations, such as that of 26.1.0, counts as not published. */
async function passOverIncompleteReleases(
  planned: readonly Hop[],
  { published, shippedBy, shortest }: DatabaseFacts,
): Promise<{ readonly hops: readonly Hop[]; readonly passedOver: readonly string[] } | Refusal> {
  const ends = { from: planned[0]!.from, to: planned.at(-1)!.to };
  const passedOver: string[] = [];
  for (let hops = planned; ;) {
    const hop = await findFirst(hops, async ({ to }) => (await shippedBy(to)).revisions.length === 0);
    if (hop === undefined) return { hops, passedOver };
    if (hop.to === ends.to)
      return {
        refused: `the published package of ${hop.to} has no database migrations. Choose a later release, or use --option release=${hop.from} to upgrade as far as possible`,
      };
    passedOver.push(hop.to);
    const usable = published.filter((release) => !passedOver.includes(release));
    const path = planUpgradePath(ends, usable, { shortest });
    if ('refused' in path) return path;
    hops = path.hops;
  }
}

function formatRefusal(hop: Hop, method: NoMigration, entry: string | undefined): string {
  const why = whyNotMigratable(hop, method);
  if (method.cause === 'foreign')
    return `${why}. Nightshift cannot tell which migrations such a database needs, so upgrade it by hand`;
  if (entry !== undefined)
    return `${why}. ${entry} can migrate the database, and you can upgrade to it directly with --option release=${entry}`;
  const line = hop.major
    ? `no later ${releaseLineOf(hop.to)} release can migrate the database either`
    : 'releases cannot be skipped';
  return `${why}, and ${line}. Ask the Backend.AI developers, or wait for a release that can migrate it. To upgrade as far as possible, use --option release=${hop.from}`;
}

/** Later releases of the same line, oldest first. */
function laterIn(published: readonly string[], release: string): readonly string[] {
  const patch = (name: string) => Number(name.slice(name.lastIndexOf('.') + 1));
  return published
    .filter((one) => releaseLineOf(one) === releaseLineOf(release) && patch(one) > patch(release))
    .toSorted((a, b) => patch(a) - patch(b));
}

async function findFirst<T>(items: readonly T[], is: (item: T) => Promise<boolean>): Promise<T | undefined> {
  for (const item of items) if (await is(item)) return item;
  return undefined;
}
