/**
 * Module hook for the relative imports within Nightshift and within zod. They name their files exactly, and lead through
 * no symbolic link, so Node need not look at each file, its folders and their package.json. That saves a sixth of the
 * time of a command.
 */
import module from 'node:module';

const OWN_FOLDERS = ['./', '../jobs/'].map((folder) => new URL(folder, import.meta.url).href);

module.registerHooks({
  resolve(specifier, context, next) {
    const format = specifier.startsWith('.') ? knownFormat(context.parentURL ?? '', specifier) : undefined;
    if (format === undefined) return next(specifier, context);
    return { url: new URL(specifier, context.parentURL).href, format, shortCircuit: true };
  },
});

/**
 * Undefined if Node must resolve the import, as for a site's job, whose URL ends with a query.
 *
 * @param {string} parent
 * @param {string} specifier
 */
function knownFormat(parent, specifier) {
  const haveExtension = (/** @type {string} */ extension) =>
    parent.endsWith(extension) && specifier.endsWith(extension);
  if (haveExtension('.ts') && OWN_FOLDERS.some((folder) => parent.startsWith(folder)))
    return 'module-typescript';
  return haveExtension('.js') && parent.includes('/node_modules/zod/') ? 'module' : undefined;
}
