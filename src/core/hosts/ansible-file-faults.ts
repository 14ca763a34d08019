/** Finds the faults of an inventory file that Ansible misreads, or refuses without naming the cause. */
import { readFile, stat } from 'node:fs/promises';
import { decodeDespiteDamage, isDamaged, looksLikeUtf16, NOT_UTF8 } from '../../common/text/decode-text.ts';
import { parseYamlDocuments, withOrdinarySpaces, YamlLimitError } from '../../common/yaml-documents.ts';
import { explainYamlError } from '../../common/yaml-faults.ts';

const MAX_TOKENS = 100_000;

/** Why Ansible must not read the file: it would put question marks into values. Odd bytes in comments do no harm. */
export async function findEncodingFault(source: string): Promise<string | undefined> {
  const bytes = await readPlainFile(source);
  if (looksLikeUtf16(bytes)) return `the file ${NOT_UTF8}`;
  const lines = decodeDespiteDamage(bytes).split('\n');
  const damaged = lines.findIndex((line) => isDamaged(line.replace(/(?:^|\s)[#;].*/, '')));
  return damaged < 0 ? undefined : `line ${damaged + 1} of the file ${NOT_UTF8}`;
}

/** The likely reason why Ansible has refused the file. It never quotes the file, which may have passwords. */
export async function findCauseOfRefusal(source: string): Promise<string | undefined> {
  const text = (await readPlainFile(source)).toString();
  const [extension] = /\.(?:ya?ml|json)$/i.exec(source) ?? [];
  if (extension === undefined)
    return /^\uFEFF[[;]/.test(text)
      ? 'the file starts with a byte order mark, which Ansible cannot read, so save it as UTF-8 without that mark'
      : undefined;
  if (extension !== extension.toLowerCase())
    return `the name of the file ends in ${extension}, but Ansible knows only ${extension.toLowerCase()}`;
  const pasted = text.split('\n').findIndex((line) => withOrdinarySpaces(line) !== line);
  if (pasted >= 0) return `line ${pasted + 1} has a no-break space where YAML needs an ordinary one`;
  return findYamlFault(text);
}

function findYamlFault(text: string): string | undefined {
  try {
    const { documents, lines } = parseYamlDocuments(text, { uniqueKeys: false, maxTokens: MAX_TOKENS });
    const [error] = documents[0]!.errors.toSorted((a, b) => a.pos[0] - b.pos[0]);
    const cause = error && explainYamlError(error, text);
    return cause && `line ${lines.linePos(error.pos[0]).line} is not valid YAML: ${cause}`;
  } catch (error) {
    if (error instanceof YamlLimitError) return undefined;
    throw error;
  }
}

/** Empty for a folder, a program or a list of hosts. */
async function readPlainFile(source: string): Promise<Buffer> {
  try {
    const stats = await stat(source);
    if (stats.isFile() && (stats.mode & 0o111) === 0) return await readFile(source);
  } catch {
    // Ansible reports a source that cannot be read.
  }
  return Buffer.alloc(0);
}
