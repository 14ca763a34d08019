/** Entry point of the threads that `worker-thread.ts` starts: imports the module and calls the function. */
import { resolveSiteImports } from '../site-modules.ts';

resolveSiteImports();

export default async function compute({
  module,
  name,
  args,
}: {
  readonly module: string;
  readonly name: string;
  readonly args: readonly unknown[];
}): Promise<unknown> {
  const exported: unknown = ((await import(module)) as Record<string, unknown>)[name];
  if (typeof exported !== 'function')
    throw new TypeError(`${module} does not export a function named ${name}`);
  return (exported as (...args: readonly unknown[]) => unknown)(...args);
}
