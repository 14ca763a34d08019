/** Names of bundle files, and the versions in them. */
import { formatVersion, parseVersion } from '../releases/version.ts';

/** `pattern` has `{version}` in it once: `ai-factory-{version}.tar.gz`. The vendor may spell the version differently. */
export function bundleName(pattern: string, version: string): string {
  return pattern.replace('{version}', () => version);
}

/** The normalized version in a name that matches the whole pattern; undefined for any other name. */
export function versionInName(pattern: string, name: string): string | undefined {
  const [before = '', after = ''] = pattern.split('{version}');
  if (name.length <= before.length + after.length || !name.startsWith(before) || !name.endsWith(after))
    return undefined;
  const version = name.slice(before.length, name.length - after.length);
  const parsed = parseVersion(version);
  // A `v` belongs in the pattern.
  return parsed === undefined || version.startsWith('v') ? undefined : formatVersion(parsed);
}

/** Returns a test for the bundle's name, in any spelling of its version. */
export function isBundleOf(pattern: string, version: string): (name: string) => boolean {
  return (name) => versionInName(pattern, name) === version;
}

/** The last part of the path of a URL; empty if it is missing or cannot be decoded. */
export function fileNameOf(url: URL): string {
  try {
    const name = decodeURIComponent(url.pathname.split('/').at(-1) ?? '');
    return name.includes('/') ? '' : name;
  } catch {
    return '';
  }
}
