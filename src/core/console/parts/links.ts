/** Addresses within the console. */

export type LinkQuery = Readonly<Record<string, string | number | undefined>>;

/** Leaves out parameters that are undefined or empty. */
export function withQuery(path: string, query: LinkQuery): string {
  const given = Object.entries(query).flatMap(([name, value = '']): [string, string][] =>
    value === '' ? [] : [[name, String(value)]],
  );
  return given.length === 0 ? path : `${path}?${new URLSearchParams(given).toString()}`;
}

/** An address that may have a query, with some of its parameters changed. */
export function changeQuery(address: string, changes: LinkQuery): string {
  const [path = '', query] = address.split(/\?(.*)/s);
  return withQuery(path, { ...Object.fromEntries(new URLSearchParams(query)), ...changes });
}

export function pathTo(
  section: 'runs' | 'jobs' | 'hypervisors' | 'servers' | 'nights',
  name: string,
): string {
  return `/${section}/${encodeURIComponent(name.toWellFormed())}`;
}

/** `given` if it is a path of this console, else `fallback`. Browsers read `//host` and `/\host` as other sites. */
export function localPath(given: string | undefined, fallback = '/'): string {
  return given !== undefined && /^\/(?![/\\])[\x21-\x7e]*$/.test(given) ? given : fallback;
}

/** The path of `http.publicUrl`, such as `/nightshift`; empty if it has none. */
export function basePathOf(publicUrl: string | undefined): string {
  return publicUrl === undefined ? '' : new URL(publicUrl).pathname.replace(/\/$/, '');
}

/** A proxy may pass the base path on or remove it; both work. */
export function withoutBasePath(url: string, base: string): string {
  const rest = url.slice(base.length);
  return base !== '' && url.startsWith(base) && /^([/?]|$)/.test(rest) ? rest.replace(/^\/?/, '/') : url;
}
