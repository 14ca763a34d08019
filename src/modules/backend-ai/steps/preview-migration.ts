/** Checks whether the database of a Backend.AI cluster can be migrated, before anything is stopped. Changes nothing. */

import { PermanentError } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { StepScope } from '../../../core/context.ts';
import { type BackendAiComponent, packageOf } from '../backend-ai.ts';
import {
  likelyDumps,
  migrationMethodFor,
  parseShippedMigrations,
  type ShippedMigrations,
} from '../database.ts';
import { REQUIRED_DOWNGRADES, whyNotMigratable } from '../entries.ts';
import { lineOf } from '../releases.ts';
import type { Hop } from '../upgrade-path.ts';
import { asOwner, type Ctx, formatFailure, managerOf, runShort } from './ask-backend-ai.ts';

/**
 * Arguments: the environment of the manager, and a package with its release. Downloads it to a temporary folder and
 * prints its revisions in the format of `alembic history`, the histories of older releases, and the Python that it needs.
 */
const SHIPPED = `
folder=$(mktemp -d) || exit
trap 'rm -rf "$folder"' EXIT
"$1/bin/pip" download --quiet --disable-pip-version-check --ignore-requires-python --no-deps \\
  --dest "$folder" "$2" >&2 || exit
"$1/bin/python" - "$folder" <<'PYTHON'
import ast, json, pathlib, re, sys, zipfile
def value(name, text):
    found = re.search(rf"^{name}\\s*(?::[^=\\n]+)?=\\s*(\\([^)]*\\)|[^#\\n]+)", text, re.M)
    return found and ast.literal_eval(found.group(1).strip())
[package] = pathlib.Path(sys.argv[1]).iterdir()
with zipfile.ZipFile(package) as files:
    for path in files.namelist():
        if re.search(r"/(manager|coordinator)/models/alembic/versions/[^/]+\\.py$", path):
            text = files.read(path).decode()
            follows, revision = value("down_revision", text), value("revision", text)
            if revision:
                follows = [follows] if isinstance(follows, str) else follows
                print(", ".join(follows or ["<base>"]), "->", revision)
        elif dump := re.search(r"/alembic/revision_history/(.+)\\.json$", path):
            known = json.loads(files.read(path))["revisions"]
            print("dump", dump.group(1), *(one["revision"] for one in known))
        elif path.endswith(".dist-info/METADATA"):
            print(*re.findall(r"^Requires-Python: .*", files.read(path).decode(), re.M))
PYTHON`;

interface ShippedPackage extends ShippedMigrations {
  readonly python: string | undefined;
}

async function askShipped(
  ctx: Ctx,
  scope: StepScope,
  release: string,
  component: BackendAiComponent = 'manager',
): Promise<ShippedPackage> {
  const { host, environment } = managerOf(ctx);
  const argv = asOwner(ctx, [
    'sh',
    '-c',
    SHIPPED,
    'shipped',
    environment,
    `${packageOf(component)}==${release}`,
  ]);
  const answer = await runShort(ctx, { host, argv, scope });
  const shipped = parseShippedMigrations(answer.stdout);
  const python = /^Requires-Python: (.*)$/m.exec(answer.stdout)?.[1];
  if (answer.exit === 0 && shipped.revisions.length > 0) return { ...shipped, python };
  const why =
    answer.exit === 0
      ? `the package ${packageOf(component)} has no Alembic revisions in the expected folder`
      : formatFailure(answer);
  throw new PermanentError(
    joinClauses(
      `Backend.AI was not stopped, because Nightshift could not check on ${host} whether the database can be migrated to ${release}`,
      why,
    ),
  );
}

/** Reads the packages of a component, each release only once. Permanent error if one cannot be read. */
export function packageReader(
  ctx: Ctx,
  scope: StepScope,
  component: BackendAiComponent,
): (release: string) => Promise<ShippedPackage> {
  const known = new Map<string, Promise<ShippedPackage>>();
  return (release) => {
    const shipped = known.get(release) ?? askShipped(ctx, scope, release, component);
    known.set(release, shipped);
    return shipped;
  };
}

/**
 * Permanent error if a database with the history `had` cannot be migrated to the next release. `willDowngrade`: a person
 * will still downgrade it, as `REQUIRED_DOWNGRADES` says for its line.
 */
export async function assertMigratable(
  ctx: Ctx,
  scope: StepScope,
  {
    hop,
    published,
    had,
    willDowngrade,
  }: {
    readonly hop: Hop;
    readonly published: readonly string[];
    readonly had: readonly string[];
    readonly willDowngrade: boolean;
  },
): Promise<void> {
  const back = willDowngrade ? had.indexOf(REQUIRED_DOWNGRADES[lineOf(hop.to)]?.to ?? '') : -1;
  const shipped = await askShipped(ctx, scope, hop.to);
  const way = migrationMethodFor(shipped, had.slice(Math.max(back, 0)), likelyDumps(hop.from, published));
  const why = whyNotMigratable(hop, way);
  if (why !== undefined) throw new PermanentError(joinClauses(`${hop.to} was not installed`, why));
}
