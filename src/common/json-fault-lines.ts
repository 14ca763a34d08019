/** Adds its line to each invalid field of a JSON text, because `JSON.parse` keeps no positions. */
import { type Document, isNode } from 'yaml';
import { canNameLines } from './json-syntax-error.ts';
import type { Fault } from './validation-messages.ts';
import { parseYamlDocuments, YamlLimitError } from './yaml-documents.ts';

/** `text` must be valid JSON, and is thus also YAML. A missing field gets the line of the object that lacks it. */
export function withJsonLines(text: string, faults: readonly Fault[]): readonly Fault[] {
  if (!canNameLines(text)) return faults;
  try {
    const { documents, lines } = parseYamlDocuments(text, { uniqueKeys: false });
    return faults.map((fault) => {
      const { line } = lines.linePos(findOffset(documents[0]!, fault.path));
      return { ...fault, message: `${fault.message} (line ${line})` };
    });
  } catch (error) {
    if (error instanceof YamlLimitError) return faults;
    throw error;
  }
}

function findOffset(document: Document, path: readonly PropertyKey[]): number {
  const node = document.getIn(path, true);
  if (isNode(node) && node.range) return node.range[0];
  return path.length === 0 ? 0 : findOffset(document, path.slice(0, -1));
}
