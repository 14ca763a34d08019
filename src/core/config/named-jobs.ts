/** The jobs that a configuration refers to by name. They are read before it is validated, which needs the list of jobs. */

/** Sections that grant a job something or route its messages, and the keys in them that name jobs. */
const SECTIONS = ['secrets', 'localCommands', 'notifications', 'webhooks', 'http'];
const NAMING_KEYS: ReadonlySet<string> = new Set(['job', 'jobs', 'operate']);
/** Their content is the site's own data. */
const FREE_KEYS: ReadonlySet<string> = new Set(['body', 'options']);

/** Patterns with `*` are left out. */
export function listNamedJobs(data: unknown): string[] {
  const sections = new Map(entriesOf(data));
  const configured = entriesOf(sections.get('jobs')).map(([name]) => name);
  const referenced = SECTIONS.flatMap((section) => findNames(sections.get(section)));
  return [...new Set([...configured, ...referenced.filter((name) => !name.includes('*'))])];
}

function findNames(data: unknown): string[] {
  return entriesOf(data).flatMap(([key, value]) => {
    if (FREE_KEYS.has(key)) return [];
    const names = NAMING_KEYS.has(key) ? [value].flat().filter((name) => typeof name === 'string') : [];
    return [...names, ...findNames(value)];
  });
}

function entriesOf(data: unknown): [string, unknown][] {
  return typeof data === 'object' && data !== null ? Object.entries(data) : [];
}
