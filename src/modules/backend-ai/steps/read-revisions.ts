/** Reads the Alembic revisions of Backend.AI: those in a package, and the current one of a database. Changes nothing. */

import { messageOf, PermanentError } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { StepScope } from '../../../core/context.ts';
import { type BackendAiComponent, packageOf } from '../backend-ai.ts';
import { parseCurrentRevision, parseShippedPackage, type ShippedPackage } from '../revisions.ts';
import {
  asManager,
  asOwner,
  type Ctx,
  formatFailure,
  type HostCommand,
  managerOf,
  runShort,
} from './ask-backend-ai.ts';

/**
 * Arguments: the environment of the manager, and a package with its release. Downloads it to a temporary folder and
 * prints what `parseShippedPackage` reads. The migrations are not parsed as Python, because they may need a newer one.
 */
const SHIPPED = `
folder=$(mktemp -d) || exit
trap 'rm -rf "$folder"' EXIT
"$1/bin/pip" download --quiet --disable-pip-version-check --ignore-requires-python --no-deps \\
  --dest "$folder" "$2" >&2 || exit
"$1/bin/python" - "$folder" <<'PYTHON'
import ast, json, pathlib, re, sys, zipfile
def ids(name, text):
    found = re.search(rf"^{name}\\s*(?::[^=\\n]+)?=\\s*([(\\[][^)\\]]*[)\\]]|[^#\\n]+)", text, re.M)
    if not found and name != "depends_on":
        sys.exit(f"{path} does not set {name}")
    value = found and ast.literal_eval(found.group(1).strip())
    return value if isinstance(value, str) else ", ".join(value or [])
[package] = pathlib.Path(sys.argv[1]).iterdir()
with zipfile.ZipFile(package) as files:
    for path in files.namelist():
        if re.search(r"/(manager|coordinator)/models/alembic/versions/(?!__init__)[^/]+\\.py$", path):
            text = files.read(path).decode()
            depends_on = ids("depends_on", text)
            before = (ids("down_revision", text) or "<base>") + (depends_on and f" ({depends_on})")
            title = re.match(r'"""\\s*([ !#-~]*[!#-~])', text)
            print(before, "->", ids("revision", text) + (f", {title.group(1)}" if title else ""))
        elif dump := re.search(r"/alembic/revision_history/(.+)\\.json$", path):
            known = json.loads(files.read(path))["revisions"]
            print("dump", dump.group(1), *(one["revision"] for one in known))
        elif path.endswith(".dist-info/METADATA"):
            print(*re.findall(r"^Requires-Python: .*", files.read(path).decode(), re.M)[:1])
PYTHON`;

/** Reads the packages of a component, each release only once. Permanent error if one cannot be read. */
export function packageReader(
  ctx: Ctx,
  scope: StepScope,
  component: BackendAiComponent,
): (release: string) => Promise<ShippedPackage> {
  const { host, environment } = managerOf(ctx);
  const read = async (release: string): Promise<ShippedPackage> => {
    const name = packageOf(component);
    const argv = asOwner(ctx, ['sh', '-c', SHIPPED, 'shipped', environment, `${name}==${release}`]);
    const answer = await ask(ctx, { host, argv, scope }, parseShippedPackage);
    if (answer.ok) return answer.value;
    throw new PermanentError(
      joinClauses(`the database migrations of ${name} ${release} cannot be read on ${host}`, answer.why),
    );
  };
  const known = new Map<string, Promise<ShippedPackage>>();
  return (release) => known.getOrInsertComputed(release, () => read(release));
}

type Answer<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly why: string };

/** The last argument is the Alembic command for the database, which by default is that of the manager. */
export function askCurrentRevision(
  ctx: Ctx,
  scope: StepScope,
  { host, argv }: Omit<HostCommand, 'scope'> = {
    host: managerOf(ctx).host,
    argv: asManager(ctx, 'alembic', []),
  },
): Promise<Answer<string>> {
  return ask(ctx, { host, argv: [...argv, 'current'], scope }, parseCurrentRevision);
}

/** The current revision of the manager's database. Permanent error if it cannot be read. */
export async function readCurrentRevision(ctx: Ctx, scope: StepScope): Promise<string> {
  const answer = await askCurrentRevision(ctx, scope);
  if (answer.ok) return answer.value;
  throw unreadableError(ctx, answer.why);
}

export function unreadableError(ctx: Ctx, why: string): PermanentError {
  return new PermanentError(
    joinClauses(
      `\`alembic current\` did not show the revision of the database on ${managerOf(ctx).host}`,
      why,
    ),
  );
}

async function ask<T>(ctx: Ctx, command: HostCommand, parse: (text: string) => T): Promise<Answer<T>> {
  const result = await runShort(ctx, command);
  if (result.exit !== 0) return { ok: false, why: formatFailure(result) };
  try {
    return { ok: true, value: parse(result.stdout) };
  } catch (error) {
    return { ok: false, why: messageOf(error) };
  }
}
