/** Parsers for what pip prints about Backend.AI releases. pip writes 24.3.5 for 24.03.5. */
import { byName } from '../../common/names.ts';

/** The name of a release as in its Git tag, which has a leading zero in the month up to 24.12. */
export function releaseName(text: string): string {
  return text.trim().replace(/^(1\d|2[0-4])\.(\d)\./, '$1.0$2.');
}

/** Parses `pip index versions`. */
export function readPublished(text: string): readonly string[] {
  return (/^Available versions: (.*)$/m.exec(text)?.[1] ?? '').split(', ').filter(Boolean).map(releaseName);
}

/** Parses `pip show` for a package, followed by `pip list --format=freeze`. Packages of other versions are released separately. */
export function readInstalled(
  text: string,
  name: string,
): { readonly release: string | null; readonly packages: readonly string[] } {
  const version = /^Version: (.*)$/m.exec(text)?.[1];
  if (version === undefined) return { release: null, packages: [name] };
  const listed = [...text.matchAll(/^(backend\.ai-\S+)==(.*)$/gm)].filter(([, , other]) => other === version);
  return {
    release: releaseName(version),
    packages: [...new Set([name, ...listed.map(([, other]) => other!)])],
  };
}

/** The Python version that a release needs, if `pip install` rejected it for that reason: `==3.12.*`. */
export function otherPythonFor(release: string, said: string): string | undefined {
  const passedOver = [...said.matchAll(/(\S+) Requires-Python ([^;\n]+)/g)];
  const needed = passedOver.find(([, version]) => releaseName(version!) === release)?.[2];
  // If the index does not say it, pip reads it from the package.
  return needed ?? /requires a different Python: \S+ not in '(.+?)'/.exec(said)?.[1];
}

export function isAtLeast(release: string, other: string): boolean {
  return byName(release, other) >= 0;
}

/** `24.03` of 24.03.5. */
export function releaseLineOf(release: string): string {
  return release.slice(0, release.lastIndexOf('.'));
}
