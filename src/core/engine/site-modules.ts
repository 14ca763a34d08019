/**
 * Module resolution for a site's TypeScript jobs. In any folder, `nightshift` is the running Nightshift, and a reload
 * reads the jobs and their helper files again. Node caches modules by URL, so these carry a version: `job.ts?site=2`.
 */
import { realpathSync } from 'node:fs';
import { type ResolveHookSync, registerHooks } from 'node:module';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { messageOf } from '../../common/errors.ts';
import { MisuseError } from './errors.ts';

const VERSION = /\?site=\d+$/;
const SITE_FRAME = /(file:\/\/\S+)\?site=\d+:(\d+)/;
const OWN_FOLDERS = ['../../', '../../../jobs/'].map((folder) => new URL(folder, import.meta.url).href);

let version = 1;
let isRegistered = false;

/** The URL from which to import a file of the site. */
export function siteModuleUrl(file: string): string {
  resolveSiteImports();
  // Node caches symbolic links, which deployments switch from one release to the next.
  return `${pathToFileURL(realpathSync(file)).href}?site=${version}`;
}

/** Makes later imports read the site's files again. Node cannot unload the earlier versions. */
export function forgetSiteModules(): void {
  version += 1;
}

/**
 * The message of an error that a job has thrown. A mistake in a site's code gets the file and the line. A message that
 * the job has written itself stays as it is, because the site's tests compare it.
 */
export function describeJobError(error: unknown): string {
  const [, url, line] = (isMistake(error) && SITE_FRAME.exec(error.stack ?? '')) || [];
  return url === undefined ? messageOf(error) : `${messageOf(error)} (${fileURLToPath(url)}:${line})`;
}

function isMistake(error: unknown): error is Error {
  if (error instanceof MisuseError) return true;
  if (!(error instanceof Error) || 'retryable' in error) return false;
  return error.name !== 'Error' || 'code' in error;
}

/** Installs the resolution in this thread. Idempotent. */
export function resolveSiteImports(): void {
  if (!isRegistered) registerHooks({ resolve });
  isRegistered = true;
}

const resolve: ResolveHookSync = (specifier, context, next) => {
  const [query] = VERSION.exec(specifier) ?? VERSION.exec(context.parentURL ?? '') ?? [];
  if (query === undefined) return next(specifier, context);
  if (/^(nightshift|zod)(\/|$)/.test(specifier))
    return next(specifier, { ...context, parentURL: import.meta.url });
  const found = next(specifier, context);
  const isPath = /^(\.|\/|file:)/.test(specifier);
  if (!isPath || OWN_FOLDERS.some((folder) => found.url.startsWith(folder))) return found;
  const url = found.url.replace(VERSION, '');
  // Jobs are ES modules, whatever a package.json above them says.
  return { ...found, url: `${url}${query}`, ...(url.endsWith('.ts') && { format: 'module-typescript' }) };
};
