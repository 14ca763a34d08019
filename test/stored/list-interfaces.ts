/** Listings of what scripts, configurations and jobs of a site can depend on, to compare one release with the next. */
import type { Command } from 'commander';
import { z } from 'zod';
import { eventually } from '../support/engine.ts';

/** The members of each interface: the flags of a command, the fields of a response, and so on. */
export type InterfaceListing = ReadonlyMap<string, readonly string[]>;

export type Entry = readonly [name: string, members: readonly string[]];
type Schema = z.core.JSONSchema.JSONSchema;

/** One line per interface: `name: member, member`. */
export function formatListing(listing: InterfaceListing): string {
  return [...listing]
    .map(([name, members]) => `${name}: ${[...new Set(members)].join(', ') || '-'}\n`)
    .join('');
}

/** The interfaces and members of a formatted listing that `current` lacks. */
export function missingFrom(current: InterfaceListing, released: string): string[] {
  return released
    .trimEnd()
    .split('\n')
    .flatMap((line) => {
      const [, name = '', members = ''] = /^(.*?): (.*)$/.exec(line) ?? [];
      const now = current.get(name);
      if (now === undefined) return [name];
      const missing = members.split(', ').filter((member) => member !== '-' && !now.includes(member));
      return missing.map((member) => `${name}: ${member}`);
    });
}

export function listCommands(command: Command, parent = 'command'): Entry[] {
  const name = `${parent} ${command.name()}`;
  const flags = command.options.flatMap(({ short, long, argChoices = [] }) => [
    ...[short, long].filter((flag) => flag !== undefined),
    ...argChoices.map((choice) => `${long}=${choice}`),
  ]);
  const args = command.registeredArguments.flatMap(({ required }, i) => [
    `argument ${i + 1}`,
    ...(required ? [] : [`argument ${i + 1} optional`]),
  ]);
  return [[name, [...args, ...flags]], ...command.commands.flatMap((one) => listCommands(one, name))];
}

/** The keys and the enumerated values that each schema accepts. */
export function listSchemas(kind: string, schemas: Readonly<Record<string, z.ZodType>>): Entry[] {
  return Object.entries(schemas).map(([name, schema]) => [
    `${kind} ${name}`,
    pathsOfSchema(z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' })),
  ]);
}

function pathsOfSchema(schema: unknown, path = ''): string[] {
  if (typeof schema !== 'object' || schema === null) return [];
  const {
    properties = {},
    items,
    additionalProperties,
    anyOf = [],
    oneOf = [],
    allOf = [],
    ...rest
  } = schema as Schema;
  const values = rest.enum ?? (rest.const === undefined ? [] : [rest.const]);
  const component = /^#\/components\/schemas\/(.+)/.exec(rest.$ref ?? '')?.[1];
  return [
    ...(component === undefined ? [] : [`${path}<${component}>`]),
    ...values.map((value) => `${path}=${String(value)}`),
    ...Object.entries(properties).flatMap(([key, inner]) => [
      `${path}.${key}`,
      ...pathsOfSchema(inner, `${path}.${key}`),
    ]),
    ...pathsOfSchema(items, `${path}[]`),
    ...pathsOfSchema(additionalProperties, `${path}.*`),
    ...[...anyOf, ...oneOf, ...allOf].flatMap((inner) => pathsOfSchema(inner, path)),
  ];
}

interface Body {
  readonly content?: Record<string, { schema: Schema }>;
}

interface Operation {
  readonly operationId: string;
  readonly parameters?: readonly { in: string; name: string }[];
  readonly requestBody?: Body;
  readonly responses: Record<string, Body>;
}

interface OpenApi {
  readonly paths: Record<string, Record<string, Operation>>;
  readonly components: { schemas: Record<string, Schema> };
}

/** The routes, their schemas and the metrics of the server at `url`. */
export async function listApi(url: string, token: string): Promise<Entry[]> {
  // A busy machine may exceed the server's time limits.
  const get = (path: string) =>
    eventually(`a successful response to ${path}`, async () => {
      const response = await fetch(url + path, { headers: { authorization: `Bearer ${token}` } });
      return response.ok && response;
    });
  const { paths, components } = (await (await get('/api/openapi.json')).json()) as OpenApi;
  const metrics = await (await get('/metrics')).text();
  return [
    ...Object.entries(paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(
        ([method, operation]): Entry => [`route ${method.toUpperCase()} ${path}`, membersOf(operation)],
      ),
    ),
    ...Object.entries(components.schemas).map(
      ([name, schema]): Entry => [`schema ${name}`, pathsOfSchema(schema)],
    ),
    ['metrics', metrics.match(/(?<=^# TYPE )nightshift_\w+ \w+/gm) ?? []],
  ];
}

function membersOf({ operationId, parameters = [], requestBody = {}, responses }: Operation): string[] {
  const fields = (name: string, { content = {} }: Body) =>
    Object.values(content).flatMap(({ schema }) => pathsOfSchema(schema, name));
  return [
    operationId,
    ...parameters.map((parameter) => `${parameter.in} ${parameter.name}`),
    ...fields('body', requestBody),
    ...Object.entries(responses).flatMap(([status, body]) => [status, ...fields(status, body)]),
  ];
}
