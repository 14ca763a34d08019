/**
 * Module hook for the imports within Nightshift and within zod. The relative ones name their files exactly, and lead
 * through no symbolic link, so Node need not look at each file, its folders and their package.json. A package is the
 * same for all our files, so Node looks for it only once. That saves a fifth of the time of a command.
 */
import module from 'node:module';

const OWN_FOLDERS = ['./', '../jobs/'].map((folder) => new URL(folder, import.meta.url).href);

/** @type {Map<string, module.ResolveFnOutput>} */
const packages = new Map();

module.registerHooks({
  resolve(specifier, context, next) {
    const parent = context.parentURL ?? '';
    const isOwn = parent.endsWith('.ts') && OWN_FOLDERS.some((folder) => parent.startsWith(folder));
    if (isOwn && /^(node:)?[@a-z][^:]*$/.test(specifier) && context.conditions.includes('import'))
      return packages.getOrInsertComputed(specifier, () => ({
        ...next(specifier, context),
        shortCircuit: true,
      }));
    const format = specifier.startsWith('.') ? knownFormat(parent, specifier, isOwn) : undefined;
    if (format === undefined) return next(specifier, context);
    return { url: new URL(specifier, parent).href, format, shortCircuit: true };
  },
});

/**
 * Undefined if Node must resolve the import, as for a site's job, whose URL ends with a query.
 *
 * @param {string} parent
 * @param {string} specifier
 * @param {boolean} isOwn
 */
function knownFormat(parent, specifier, isOwn) {
  if (isOwn) return specifier.endsWith('.ts') ? 'module-typescript' : undefined;
  const isZod = parent.endsWith('.js') && parent.includes('/node_modules/zod/');
  return isZod && specifier.endsWith('.js') ? 'module' : undefined;
}
