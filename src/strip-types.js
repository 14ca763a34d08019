/**
 * Module hook that strips types when Nightshift is installed as a package: Node does not do so below node_modules. Does
 * nothing in a checkout.
 *
 * Plain JavaScript that old versions of Node can parse.
 */
import { readFileSync } from 'node:fs';
import module from 'node:module';

if (import.meta.url.includes('/node_modules/') && 'registerHooks' in module) {
  const emitWarning = process.emitWarning.bind(process);
  process.emitWarning = () => {}; // the first call warns that the feature is experimental
  module.stripTypeScriptTypes('');
  process.emitWarning = emitWarning;
  module.registerHooks({
    load(url, context, next) {
      if (!/\/node_modules\/[^?]*\.ts(\?|$)/.test(url)) return next(url, context);
      const source = module.stripTypeScriptTypes(readFileSync(new URL(url), 'utf8'));
      return { format: 'module', shortCircuit: true, source };
    },
  });
}
