/** Reads a YAML file and validates it with a schema. */

import type { z } from 'zod';
import { asMeant } from '../../common/as-meant.ts';
import { DataFileError } from '../../common/data-file.ts';
import { type Fault, issuesOf, zodMessage } from '../../common/validation-messages.ts';
import { parseYaml } from '../config/yaml.ts';
import { readDataFile } from '../installation/data-files.ts';

/** Throws `DataFileError` with all errors and their lines. */
export async function readYaml<Schema extends z.ZodType>(
  path: string,
  schema: Schema,
): Promise<z.output<Schema>> {
  return parseYamlFile(path, await readDataFile(path), schema);
}

/** Like `readYaml`, for a file that has been read. */
export function parseYamlFile<Schema extends z.ZodType>(
  path: string,
  text: string,
  schema: Schema,
): z.output<Schema> {
  const yaml = parseYaml(text);
  if (yaml.data === undefined) {
    const empty: Fault = { path: [], message: 'the file is empty' };
    throw new DataFileError(path, yaml.faults.length > 0 ? yaml.faults.map(atLine) : [empty]);
  }
  const parsed = schema.safeParse(asMeant(schema, yaml.data), { error: zodMessage });
  const found = issuesOf(parsed.error).map((fault) => ({
    ...yaml.asWritten(fault),
    line: yaml.lineOf(fault.path) ?? 1,
  }));
  const faults = [...yaml.faults, ...found];
  if (faults.length > 0 || !parsed.success) throw new DataFileError(path, faults.map(atLine));
  return parsed.data;
}

/** Adds the line number, as `DataFileError` shows only the path within the data. */
function atLine({ line, path, message }: Fault): Fault {
  if (line === undefined) return { path, message };
  return path.length === 0
    ? { path, message: `line ${line}: ${message}` }
    : { path, message: `${message} (line ${line})` };
}
