/** The reference of the HTTP API and of the metrics, read from a running server. */
import type { OpenAPIV3_1 } from 'openapi-types';
import { contributions } from '../../../src/core/module-api/contributions.ts';
import type { TestServer } from '../../core/http/support/server.ts';
import { routesOfCommands } from './commands.ts';
import { code, definitions } from './markdown.ts';

type Operation = OpenAPIV3_1.OperationObject;

export async function allRoutes(server: TestServer): Promise<(readonly [route: string, summary: string])[]> {
  const { paths } = (await server.ask('/api/openapi.json')).json as {
    paths: Record<string, Record<string, Operation>>;
  };
  return Object.keys(paths)
    .toSorted()
    .flatMap((path) =>
      Object.entries(paths[path]!).map(
        ([method, { summary = '' }]) => [`${method.toUpperCase()} ${path}`, summary] as const,
      ),
    );
}

/** The routes that the list of commands does not have. OpenAPI describes them. */
export async function routesReference(server: TestServer): Promise<string[]> {
  const ofCommands = new Set((await routesOfCommands()).values());
  const others = (await allRoutes(server)).filter(([route]) => !ofCommands.has(route));
  return [others.map(([route]) => `- ${code(route)}`).join('\n')];
}

export async function metricsReference(server: TestServer): Promise<string[]> {
  const { text } = await server.ask('/metrics');
  const metrics = new Map(
    [...text.matchAll(/^# HELP (nightshift_\S+) (.*)/gm)].map(([, name, help]) => [name!, help!]),
  );
  // A scrape leaves out the metrics of a module until they have values.
  for (const read of await contributions('metrics'))
    await read(
      (name, help) => metrics.set(`nightshift_${name}`, help),
      server.engine,
      new Date(),
      server.config,
    );
  return [definitions([...metrics.keys()].toSorted().map((name) => [code(name), metrics.get(name)!]))];
}
