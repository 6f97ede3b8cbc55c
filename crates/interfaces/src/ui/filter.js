// The filter: every word must occur in some field, and `zone:eu` in the field `zone`. Quotes keep words together.

const FIELDS = new Set(['state', 'zone', 'tag', 'service', 'member', 'version', 'status', 'id', 'name', 'time']);
/** These fields must match as a whole: `service:svc-1` does not find `svc-10`. */
const WHOLE_FIELDS = new Set(['state', 'status', 'service', 'member', 'tag']);

/** The filter that finds this value in a field. */
export const filterFor = (field, value) =>
  `${field}:${/[\s"]/.test(value) ? `"${value.replaceAll('"', '""')}"` : value}`;

/** A function that says whether the fields of an item match the filter. */
export function wanted(filter) {
  const terms = (filter.toLowerCase().match(/(?:"[^"]*"?|[^\s"])+/g) ?? []).map(termOf);
  return (fields) => terms.every((term) => matches(term, fields));
}

function termOf(word) {
  const [, field, text] = word.match(/^(\w+):(.*)/s) ?? [];
  return FIELDS.has(field) ? { field, text: unquoted(text) } : { field: null, text: unquoted(word) };
}

const unquoted = (text) => text.replace(/"((?:[^"]|"")*)"?/g, (_, inner) => inner.replaceAll('""', '"'));

function matches({ field, text }, fields) {
  const values = field === null ? Object.values(fields).flat() : [fields[field] ?? []].flat();
  return values.some((value) => {
    const low = String(value).toLowerCase();
    if (field === 'tag' && low.startsWith(`${text}=`)) return true;
    return WHOLE_FIELDS.has(field) ? low === text : low.includes(text);
  });
}
