/**
 * A job reference may choose the nodes of the job that it calls. A YAML job cannot be given targets beyond its own, so the
 * import writes a copy of that job with the node filter of the reference.
 */
import type { ImportedOption } from './convert-options.ts';
import { hasNodeFilter } from './convert-targets.ts';
import type { Fields } from './fields.ts';
import { camelCase } from './names.ts';
import { NotConvertible } from './notes.ts';
import { IN_COMMAND, type Variables } from './variables.ts';

export interface OtherNodes {
  /** The settings in which the copy differs from the job. */
  readonly changes: Readonly<Record<string, unknown>>;
  /** The further options of the copy: one for each variable of the caller that the filter uses. */
  readonly options: readonly ImportedOption[];
  /** What the caller passes for each of these options. */
  readonly values: ReadonlyMap<string, string>;
}

const DISPATCH = ['threadcount', 'keepgoing', 'rankAttribute', 'rankOrder', 'successOnEmptyNodeFilter'];

/** XML has these settings next to the filter, and YAML inside it. */
function dispatchesOf(reference: Fields): Fields[] {
  return [reference.child('nodefilters').child('dispatch'), reference.child('dispatch')];
}

/** The value of `onlyHosts`, if the called job runs only on those of its nodes that the caller is working on. */
export function sharedHostsOf(reference: Fields, callee: Fields, isPerNode: boolean): string[] | undefined {
  const isShared = dispatchesOf(reference).some((dispatch) => dispatch.flag('nodeIntersect'));
  // `onlyHosts` fails for a host that is not a target, as Rundeck does unless the job may match no node.
  const mayMatchNone = callee.child('nodefilters').child('dispatch').flag('successOnEmptyNodeFilter');
  if (reference.flag('childNodes') || (isShared && (!isPerNode || !hasNodeFilter(callee) || mayMatchNone)))
    throw new NotConvertible(
      'the job reference combines the nodes of both jobs; add `targets` to the called job, and pass it the option `onlyHosts`',
    );
  return isShared ? ['{{ target.name }}'] : undefined;
}

/** Undefined if the reference can call the job as it is. */
export function otherNodesOf(reference: Fields, callee: Fields, caller: Variables): OtherNodes | undefined {
  const filters = reference.child('nodefilters');
  const dispatches = dispatchesOf(reference);
  for (const dispatch of dispatches) dispatch.ignore(...DISPATCH);
  const filter = filters.text('filter')?.trim();
  // Nobody selects nodes for a job that is called, so it runs on all that its filter matches.
  const asCalled = { nodesSelectedByDefault: 'true', schedule: undefined };
  if (!filter)
    return hasNodeFilter(callee) &&
      callee.flag('nodesSelectedByDefault') === false &&
      !dispatches.some((one) => one.flag('nodeIntersect'))
      ? { changes: asCalled, options: [], values: new Map() }
      : undefined;

  const settings = [...dispatches, callee.child('nodefilters').child('dispatch')];
  const dispatch = DISPATCH.map((key) => [key, settings.map((one) => one.text(key)).find(Boolean)] as const);
  const used = [...new Set([...filter.matchAll(IN_COMMAND)].map(([, name]) => name!))];
  const optionFor = (variable: string): string => camelCase(`caller ${variable}`, 'caller');
  const nodefilters = {
    filter: filter.replaceAll(IN_COMMAND, (_, name: string) => `\${option.${optionFor(name)}}`),
    dispatch: Object.fromEntries(dispatch),
  };
  return {
    changes: { ...asCalled, nodefilters },
    options: used.map((variable) => ({
      original: optionFor(variable),
      name: optionFor(variable),
      declaration: { type: 'string', required: true, about: `The value of ${variable} in the calling job` },
      isExposed: true,
      presets: caller.optionOf(variable)?.presets ?? [],
    })),
    values: new Map(used.map((variable) => [optionFor(variable), `\${${variable}}`])),
  };
}
