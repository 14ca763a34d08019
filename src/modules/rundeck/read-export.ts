/** Reader of Rundeck's job exports. YAML, JSON and XML all become the structure of the YAML format, with text as scalars. */
import { XMLParser, XMLValidator } from 'fast-xml-parser';
import { DataFileError } from '../../common/data-file.ts';
import { messageOf } from '../../common/errors.ts';
import { isMapping } from '../../common/is-mapping.ts';
import { withUnixLineEnds } from '../../common/text/decode-text.ts';
import { parseYamlDocuments, YamlLimitError } from '../../common/yaml-documents.ts';
import { Fields } from './fields.ts';
import { indentFirstQuote } from './unindented-quotes.ts';

type Mapping = Record<string, unknown>;

/** Each one needs another reading of the whole file. */
const MAX_REPAIRS = 50;

/** The format is recognized by the content. Throws `DataFileError`. */
export function readExport(file: string, content: string): Fields[] {
  const text = withUnixLineEnds(content);
  try {
    if (text.startsWith('PK\x03'))
      throw new Error('this is an archive; unzip it and import the files in its jobs/ folder');
    const jobs = text.trimStart().startsWith('<') ? fromXml(text.trimStart()) : fromYaml(text);
    if (jobs.length === 0)
      throw new Error(
        'the file contains no jobs; export your jobs with `rd jobs list -p PROJECT -F yaml -f FILE`. A file of nodes needs no import: list it under `inventories` in nightshift.yaml',
      );
    const other = jobs.findIndex(
      (job) => !isMapping(job) || typeof job.name !== 'string' || !('sequence' in job),
    );
    if (other >= 0)
      throw new Error(`entry ${other + 1} is not a Rundeck job; a job needs a name and a sequence`);
    return jobs.map((job) => new Fields(job));
  } catch (error) {
    const message = error instanceof YamlLimitError ? `the file ${error.message}` : messageOf(error);
    throw new DataFileError(file, [{ path: [], message }]);
  }
}

/** Numbers stay text, so that the version 1.10 does not become 1.1. */
function fromYaml(text: string, repairs = 0): unknown[] {
  const { documents, lines } = parseYamlDocuments(text, {
    schema: 'failsafe',
    customTags: ['null'],
    merge: true,
  });
  const faulty = documents.find(({ errors }) => errors.length > 0);
  if (faulty === undefined) return documents.flatMap((document) => listOf(document.toJS()));
  const indented = indentFirstQuote(text, faulty);
  if (indented !== undefined && repairs < MAX_REPAIRS) return fromYaml(indented, repairs + 1);
  const error = faulty.errors[0]!;
  const { line, col } = lines.linePos(error.pos[0]);
  const advice = indented === undefined ? '' : '; indent the lines on which a quoted text continues';
  throw new Error(`not valid YAML or JSON: ${error.message} at line ${line}, column ${col}${advice}`);
}

function fromXml(text: string): unknown[] {
  const valid = XMLValidator.validate(text);
  if (valid !== true) throw new Error(`line ${valid.err.line}: not valid XML: ${valid.err.msg}`);
  // Not trimmed by the parser, because a space is a common delimiter in attributes.
  const parser = new XMLParser({
    ignoreAttributes: false,
    attributeNamePrefix: '',
    parseTagValue: false,
    trimValues: false,
    htmlEntities: true,
    tagValueProcessor: (_, value) => (value.trim() === '' ? '' : value),
  });
  return listOf(mappingOf(mappingOf(parser.parse(text)).joblist).job).map(jobOf);
}

function jobOf(element: unknown): Mapping {
  const { context, dispatch, nodefilters, sequence, notification, schedule, retry, logging, ...job } =
    mappingOf(element);
  const { command, ...workflow } = mappingOf(sequence);
  const { month, dayofmonth, ...times } = mappingOf(schedule);
  const options = listOf(mappingOf(mappingOf(context).options).option).map(mappingOf);
  const triggers = Object.entries(mappingOf(notification)).map(([trigger, targets]) => {
    const { webhook, ...others } = mappingOf(targets);
    return [trigger, { ...others, ...mappingOf(webhook) }];
  });
  return {
    project: mappingOf(context).project,
    ...job,
    loglimit: mappingOf(logging).limit,
    retry: isMapping(retry) ? retry['#text'] : retry,
    options: options.map(({ enforcedvalues, ...option }) => ({ ...option, enforced: enforcedvalues })),
    nodefilters: { ...mappingOf(nodefilters), dispatch },
    schedule: {
      ...times,
      month: mappingOf(month).month,
      dayofmonth: { day: mappingOf(month).day ?? mappingOf(dayofmonth).day },
    },
    notification: Object.fromEntries(triggers),
    sequence: { ...workflow, commands: listOf(command).map(stepOf) },
  };
}

function stepOf(element: unknown): Mapping {
  const {
    scriptargs,
    scriptinterpreter,
    errorhandler,
    jobref,
    'step-plugin': once,
    'node-step-plugin': perNode,
    ...step
  } = mappingOf(element);
  const { arg, ...reference } = mappingOf(jobref);
  const { type, configuration } = mappingOf(once ?? perNode);
  const entries = listOf(mappingOf(configuration).entry).map(mappingOf);
  return {
    ...step,
    args: scriptargs,
    scriptInterpreter: isMapping(scriptinterpreter) ? scriptinterpreter['#text'] : scriptinterpreter,
    interpreterArgsQuoted: mappingOf(scriptinterpreter).argsquoted,
    errorhandler: errorhandler && stepOf(errorhandler),
    jobref: { ...reference, args: mappingOf(arg).line },
    type,
    nodeStep: perNode && 'true',
    configuration: Object.fromEntries(entries.map(({ key, value }) => [key, value])),
  };
}

function mappingOf(value: unknown): Mapping {
  return isMapping(value) ? value : {};
}

function listOf(value: unknown): unknown[] {
  return value ? [value].flat() : [];
}
