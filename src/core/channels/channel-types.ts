/** The list of channel types. Their configuration keys, routing and delivery are derived from this list. */
import type { ChannelType } from './channel-type.ts';
import matrix from './types/matrix.ts';
import slack from './types/slack.ts';
import teams from './types/teams.ts';
import webhook from './types/webhook.ts';

export const CHANNEL_TYPES = { slack, teams, matrix, webhook } satisfies Record<string, ChannelType>;
