// The filter: every word must occur in some field, and `zone:eu` in the field `zone`.

const FIELDS = ['state', 'zone', 'tag', 'service', 'member', 'version', 'status', 'id', 'name', 'time'];

export function wanted(text) {
  const terms = text.toLowerCase().match(/\S+/g) ?? [];
  const split = terms.map((term) => {
    const at = term.indexOf(':');
    const field = term.slice(0, at);
    return at > 0 && FIELDS.includes(field) ? [field, term.slice(at + 1)] : [null, term];
  });
  return (fields) =>
    split.every(([field, text]) => {
      const values = field === null ? Object.values(fields).flat() : [fields[field] ?? []].flat();
      const exact = field === 'state' || field === 'status';
      return values.some((value) => {
        const low = String(value).toLowerCase();
        return exact ? low === text : low.includes(text);
      });
    });
}
