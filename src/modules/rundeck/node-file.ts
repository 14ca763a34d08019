/** Rundeck's node files (resources.yaml, .json and .xml) as inventories. */
import { XMLParser, XMLValidator } from 'fast-xml-parser';
import { DataFileError } from '../../common/data-file.ts';
import { isMapping } from '../../common/is-mapping.ts';
import { withUnixLineEnds } from '../../common/text/decode-text.ts';
import { parseYamlValue, withOrdinarySpaces } from '../../common/yaml-documents.ts';
import {
  describeUnused,
  HOST_NAME,
  type InventoryHost,
  type ReadHostFile,
} from '../../core/hosts/host-inventory.ts';

type RundeckNode = Readonly<Record<string, unknown>>;

/** Plugins and sites name their attributes as they like. */
const OTHER_SSH_ATTRIBUTE = /^(?:ssh-(?!key|authentication$|.*timeout$)|(?:bastion|jump)(?!$))/i;

/** Nothing for a file in another format. */
const readNodeFile: ReadHostFile = ({ inventory, file, text }) =>
  (text.trimStart().startsWith('<') ? fromXml(file, text.trimStart()) : fromYaml(file, text))?.map((node) =>
    hostOf(inventory, node),
  );
export default readNodeFile;

/** A list of nodes, or a mapping by their names. Numbers stay text, so that the version 22.10 does not become 22.1. */
function fromYaml(file: string, text: string): RundeckNode[] | undefined {
  const data = parseYamlValue(withOrdinarySpaces(withUnixLineEnds(text)), {
    schema: 'failsafe',
    customTags: ['null'],
    merge: true,
  });
  if (!Array.isArray(data) && (!isMapping(data) || 'hosts' in data)) return undefined;
  const entries = Object.entries(data as object);
  const isNode = (node: unknown) => isMapping(node) && ('hostname' in node || 'nodename' in node);
  if (!entries.some(([, node]) => isNode(node))) return undefined;
  // Rundeck's reader of YAML names a node after its key, whereas that of JSON prefers `nodename`.
  const isNamedByKey = !Array.isArray(data) && !isJson(file, text);
  return entries.map(([key, given]) => {
    const node: RundeckNode = isMapping(given) ? given : {};
    const ownName = node.nodename ?? (Array.isArray(data) ? '' : key);
    return isNamedByKey && ownName !== key
      ? { hostname: ownName, ...node, nodename: key }
      : { ...node, nodename: ownName };
  });
}

function isJson(file: string, text: string): boolean {
  return !/\.ya?ml$/i.test(file) && /^\s*\{\s*"/.test(text);
}

function fromXml(file: string, text: string): RundeckNode[] {
  const valid = XMLValidator.validate(text);
  const fault = (message: string) => new DataFileError(file, [{ path: [], message }]);
  if (valid !== true) throw fault(`line ${valid.err.line}: not valid XML: ${valid.err.msg}`);
  const parser = new XMLParser({ ignoreAttributes: false, attributeNamePrefix: '', parseTagValue: false });
  const { project } = parser.parse(text) as { project?: { node?: unknown } };
  if (project === undefined)
    throw fault('the file is XML, but it is not a Rundeck node file, which starts with <project>');
  return [project.node]
    .flat()
    .filter(isMapping)
    .map(({ name, attribute, ...node }) => ({
      ...node,
      ...Object.fromEntries(
        [attribute]
          .flat()
          .filter(isMapping)
          .map((one) => [String(one.name), one.value ?? one['#text']]),
      ),
      nodename: name,
    }));
}

function hostOf(inventory: string, node: RundeckNode): InventoryHost {
  const vars = Object.fromEntries(
    Object.entries(node).flatMap(([key, value]) => (typeof value === 'string' ? [[key, value]] : [])),
  );
  const { nodename: name = '', hostname = name, username } = vars;
  const [, login, address = hostname, port] = /^(?:([^@]+)@)?([^:@]+)(?::(\d+))?$/.exec(hostname) ?? [];
  const user = login ?? (username || undefined);
  const tags = [node.tags].flat().flatMap((given) => (typeof given === 'string' ? given.split(',') : []));
  const unusable = whyUnusable(name, `${user}${address}`, vars);
  return {
    name,
    inventories: [inventory],
    groups: [],
    tags: tags.map((tag) => tag.trim()).filter((tag) => tag !== ''),
    vars,
    access: {
      address,
      user,
      port: port === undefined ? undefined : Number(port),
      keyFile: vars['ssh-keypath'],
      storedKey: vars['ssh-key-storage-path'],
      caveat: describeUnused(Object.keys(vars).filter((key) => OTHER_SSH_ATTRIBUTE.test(key))),
    },
    ...(unusable !== undefined && { unusable }),
  };
}

function whyUnusable(name: string, login: string, vars: InventoryHost['vars']): string | undefined {
  const executor = vars['node-executor'] ?? 'ssh';
  if (!HOST_NAME.test(name)) return 'the name in the node file is not a valid host name';
  if (/windows/i.test(vars.osFamily ?? '')) return 'the node runs Windows, which is not supported';
  if (!/ssh/i.test(executor)) return `the node executor is ${executor}, but Nightshift supports only SSH`;
  return login.includes('${')
    ? "the node's user name or host name contains a variable that only Rundeck can expand"
    : undefined;
}
