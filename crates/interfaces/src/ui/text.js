// Turns names, numbers and times into text. Names can come from any member, so they pass through `shown`.

export const MINUTE = 60000;
/** Maximum number of names in a notice. */
export const NAMED_MAX = 6;
/** Control characters: they are invisible, and some change the direction of the text around them. */
const UNSEEN = /[\p{Control}\p{Bidi_Control}\u2028\u2029]/u;
const ALL_UNSEEN = new RegExp(UNSEEN, 'gu');

/** Makes a text from the cluster safe to display: replaces control characters. */
export function shown(text) {
  if (text === undefined || text === null) return '';
  const plain = typeof text === 'string' ? text : String(text);
  return UNSEEN.test(plain) ? plain.replace(ALL_UNSEEN, '\ufffd') : plain;
}

/** As `shown`, but keeps line breaks and tabs. */
export const shownLines = (text) => `${text}`.replaceAll('\r\n', '\n').replace(/[^\n\t]+/g, shown);

export const order = new Intl.Collator(undefined, { numeric: true }).compare;
export const number = new Intl.NumberFormat().format;
export const count = (n, one, many) => `${number(n)} ${n === 1 ? one : many}`;

export function span(ms) {
  if (ms < 950) return `${Math.round(ms)} ms`;
  const s = ms / 1000;
  if (s < 9.95) return `${s.toFixed(1)} s`;
  if (s < 120) return `${Math.round(s)} s`;
  if (s < 7200) return `${Math.round(s / 60)} min`;
  if (s < 172800) return `${Math.round(s / 3600)} h`;
  return `${Math.round(s / 86400)} d`;
}

const clock = new Intl.DateTimeFormat(undefined, {
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
});

export const timeOf = (date) => (Number.isNaN(date.getTime()) ? '' : clock.format(date));
export const when = (at) => `${timeOf(new Date(at))}, ${span(Math.max(0, Date.now() - at))} ago`;

export function list(names) {
  const some = names.slice(0, NAMED_MAX);
  const more = names.length - some.length;
  if (more > 0) return `${some.join(', ')} and ${number(more)} more`;
  return some.length > 1 ? `${some.slice(0, -1).join(', ')} and ${some.at(-1)}` : some.join('');
}
