/** Conversion of a node filter to `targets`. A filter that cannot be expressed is refused, never approximated. */
import type { Fields } from './fields.ts';
import { type ImportNotes, NO_PROJECT, NotConvertible } from './notes.ts';
import { splitShellWords } from './split-arguments.ts';
import { IN_COMMAND, type Variables } from './variables.ts';

/** An attribute, with `!` if it excludes, and its values. */
type Term = readonly [key: string, values: string];

/** A job without a filter runs on Rundeck's own server. */
export function hasNodeFilter(job: Fields): boolean {
  return job.keys.includes('nodefilters') && job.child('nodefilters').keys.join() !== 'dispatch';
}

interface TargetConversion {
  readonly variables: Variables;
  readonly notes: ImportNotes;
  /** A job sees only the nodes of its project, which become the inventory of that name. */
  readonly project: string | undefined;
}

export function convertTargets(job: Fields, { variables, notes, project }: TargetConversion): object {
  const filters = job.child('nodefilters');
  const dispatch = filters.child('dispatch');
  const listed = (key: string, sign: string): Term[] =>
    filters.child(key).keys.map((name) => [sign + name, filters.child(key).texts(name).join(',')]);
  const terms = [...termsOf(filters.text('filter')), ...listed('include', ''), ...listed('exclude', '!')];
  const excluded = termsOf(filters.text('filterExclude'));
  const threads = dispatch.text('threadcount') ?? '1';
  const pool = /^[1-9]\d*$/.test(threads) ? Number(threads) : 1;
  if (String(pool) !== threads)
    notes.decisions.add(
      `the thread count ${threads} is not a fixed number, so hosts are now processed one at a time; set \`pool\` to change this`,
    );
  if (dispatch.text('rankOrder') === 'descending' || dispatch.keys.includes('rankAttribute'))
    notes.decisions.add(
      'hosts are now processed in order of their names; if the original order matters, split the job',
    );
  dispatch.ignore('rankAttribute');
  const inclusionsWin = [dispatch.flag('excludePrecedence'), filters.flag('excludeprecedence')].includes(
    false,
  );

  const mustChoose = job.flag('nodesSelectedByDefault') === false;
  if (mustChoose && job.keys.includes('schedule'))
    notes.missing.add(
      'node filter: users selected the nodes for each run, but the job also has a schedule; set the option `onlyHosts` for its scheduled runs',
    );
  else if (mustChoose)
    notes.decisions.add(
      'users selected the nodes for each run; name the hosts with --hosts when you start the job',
    );
  const sequence = job.child('sequence');
  const isStepByStep =
    ['sequential', 'step-first'].includes(sequence.text('strategy') ?? '') &&
    sequence.children('commands').length > 1;
  const keepsGoing = goesOnWithOtherNodes(job, isStepByStep, notes);
  const exclusions = terms
    .filter(([key]) => key.startsWith('!'))
    .map(([key, values]): Term[] => [[key.slice(1), values]]);
  if (
    terms.length === 0 ||
    excluded.some(([key]) => key.startsWith('!')) ||
    (exclusions.length > 0 && inclusionsWin)
  )
    throw new NotConvertible(
      'this combination of inclusions and exclusions has no equivalent; write `where` and `except` by hand',
    );
  const where = filterOf(
    terms.filter(([key]) => !key.startsWith('!')),
    variables,
  );
  const except = [...exclusions, excluded]
    .filter((some) => some.length > 0)
    .map((some) => filterOf(some, variables));
  if (new Set(exclusions.flat().map(([key]) => key)).size > 1)
    notes.decisions.add(
      'Rundeck excluded only nodes that matched all exclusions, but now one match is enough; to keep the old behaviour, merge the entries of `except` into one',
    );
  if (
    [...exclusions.flat(), ...excluded].some(([, values]) => /\w\.\w/.test(values.replaceAll(IN_COMMAND, '')))
  )
    notes.decisions.add('a dot in an exclusion now matches only a literal dot, not any character');
  noteOptions([...terms, ...excluded], variables, notes);
  notes.converted.add('node filter');
  if (project === undefined) notes.missing.add(NO_PROJECT);
  else
    notes.decisions.add(
      `job exports do not contain nodes; add the project's node file to \`inventories\` under the name ${project}`,
    );
  return {
    from: 'hosts',
    where: { ...(project !== undefined && { inventory: project }), ...where },
    shared: true,
    ...(except.length > 0 && { except }),
    ...(pool > 1 && { pool }),
    ...(mustChoose && { mustChoose }),
    ...(isStepByStep && { stepByStep: true }),
    ...(keepsGoing && { maxFailed: '100%' }),
  };
}

/** Rundeck decides for each step whether its other nodes go on, and separately whether the later steps run. */
function goesOnWithOtherNodes(job: Fields, isStepByStep: boolean, notes: ImportNotes): boolean {
  const sequence = job.child('sequence');
  const withNodes = job.child('nodefilters').child('dispatch').flag('keepgoing') === true;
  const withSteps = sequence.flag('keepgoing') === true;
  const perNode = sequence.children('commands').map(isNodeStep);
  const hasPhases = isStepByStep || perNode.some((is, i) => !is && perNode[i - 1] === true);
  if (!hasPhases || withNodes === withSteps) return withNodes;
  if (withNodes)
    notes.decisions.add(
      'after a failure, Rundeck finished the failed step on the other nodes and then stopped; now no more hosts are started. With `maxFailed: 100%`, the other hosts would continue, but they would also run the later steps',
    );
  else
    notes.decisions.add(
      'after a failure, Rundeck skipped that step on the remaining nodes and continued with the next step; now the failed host finishes its steps first, so the run may cover more hosts or fewer steps. Check whether `keepGoing` is what you want',
    );
  return false;
}

function isNodeStep(step: Fields): boolean {
  if (step.keys.includes('jobref')) return step.child('jobref').flag('nodeStep') === true;
  return !step.keys.includes('type') || step.flag('nodeStep') === true;
}

/** Rundeck reads the value of an option as part of the filter. Taken as one word, an exclusion would exclude nothing. */
function noteOptions(terms: readonly Term[], variables: Variables, notes: ImportNotes): void {
  for (const [, variable = ''] of terms.flatMap(([, values]) => [...values.matchAll(IN_COMMAND)])) {
    const option = variables.optionOf(variable);
    if (option === undefined) continue;
    notes.decisions.add(
      `option ${option.original} now takes a single name or tag, not a filter or a regular expression; to allow several, give it \`type: list\``,
    );
    const filter = option.presets.find((value) => /[^\w.-]/.test(value));
    if (filter !== undefined)
      notes.missing.add(
        `node filter: the value "${filter}" of the option ${option.original} is not a single name or tag; in names, replace .* with *, and use a list for several values`,
      );
  }
}

/** `web1 tags: a+b !name: web2`; words without a key are names. */
function termsOf(filter = ''): Term[] {
  const words = splitShellWords(
    filter
      .split(',')
      .map((part) => part.trim())
      .join(','),
  );
  const terms: Term[] = [];
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const [, key = 'name', values = word] = /^(.+):()$/.exec(word) ?? /^(!?[\w.-]+):(.+)$/.exec(word) ?? [];
    terms.push([key.replace(/^(!?)nodename$/, '$1name'), values || (words.shift() ?? '')]);
  }
  return terms;
}

function filterOf(terms: readonly Term[], variables: Variables): object {
  const filter: { name?: string[]; tag?: string[]; vars?: Record<string, string[]> } = {};
  for (const [key, same] of Map.groupBy(terms, ([key]) => key)) {
    const alternatives = same.flatMap(([, values]) => values.split(','));
    const wordOf = (value: string): string => {
      const plain = value.replaceAll('\\.', '.');
      if (/(?<![\w}\\])\.(?!\*)|(?<!\\)\.(?![\w$*])/.test(value.replaceAll(IN_COMMAND, 'x')))
        throw new NotConvertible(
          `the dot in "${key}: ${value}" matched any character in Rundeck; list these hosts by name, or give them a tag`,
        );
      const rest = (key === 'name' ? plain.replaceAll('.*', '') : plain).replaceAll(IN_COMMAND, '');
      if (/[\\^$*+?()[\]{}|]|^[!&/]/.test(rest))
        throw new NotConvertible(
          `the filter "${key}: ${value}" has no equivalent; give these hosts a tag or a group, and select them by that`,
        );
      return variables.fill(plain.replaceAll('.*', '*'));
    };
    const [first = '', ...others] = alternatives;
    const pattern = alternatives.find((value) => value.includes('.*'));
    if (key !== 'tags' && others.length > 0 && pattern !== undefined)
      throw new NotConvertible(
        `Rundeck did not treat "${key}: ${pattern}" as a pattern, because it is one of several values; remove it, or rewrite it with * if it should match hosts`,
      );
    if (key === 'name') filter.name = alternatives.map(wordOf);
    else if (key === 'tags')
      filter.tag =
        others.length === 0 && /\w\+[\w$]/.test(first)
          ? first.split('+').map((tag) => `&${wordOf(tag)}`)
          : alternatives.map(wordOf);
    else {
      variables.attributes.add(key);
      filter.vars = { ...filter.vars, [key]: alternatives.map(wordOf) };
    }
  }
  return filter;
}
