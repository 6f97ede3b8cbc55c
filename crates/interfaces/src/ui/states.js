// The states of members and instances, and their order of gravity.

export const STATES = ['reachable', 'suspect', 'unreachable', 'down', 'left'];

/** All states of members and instances, the worst first. */
const WORST = [
  'unreachable',
  'down',
  'suspect',
  'critical',
  'avoided',
  'kept',
  'starting',
  'warning',
  'maintenance',
  'draining',
  'left',
  'restarting',
  'reachable',
  'passing',
];

export const STATE_WORDS = new Set(WORST);
const RANKS = new Map(WORST.map((state, rank) => [state, rank]));

export const worst = (state) => RANKS.get(state) ?? WORST.length;
