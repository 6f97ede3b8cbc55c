// Commands that the reader can copy to a shell.

import { el, reference, setText } from './elements.js';

/** A word for a shell. Names can come from any member, and must not become a command or an option. */
export const quoted = (word) => (/^[\w@:./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** Commands to copy, each as its purpose, the command, and its operands. They go to `member`, or else to this agent. */
export function commands(member, all) {
  // Without an address, a command would act on the agent of the reader's machine. Only that of this agent is known.
  const isHere = !member || member.isSelf;
  const api = isHere ? quoted(location.origin) : '"${AGENT:?}"';
  const title = isHere ? 'Commands' : `Commands; set AGENT to the HTTP address of ${member.name}`;
  const lines = all.filter(Boolean).map(([purpose, command, ...operands]) => {
    const code = el(
      'code',
      'is-code',
      ['tidings', command, '--api', api, ...(operands[0]?.startsWith('-') ? ['--'] : []), ...operands.map(quoted)].join(
        ' ',
      ),
    );
    const copy = reference('Copy', (pressed) => {
      // Browsers offer the clipboard only to pages on loopback or HTTPS. Elsewhere the command stays selected.
      getSelection().selectAllChildren(pressed.nextSibling);
      navigator.clipboard?.writeText(code.textContent).then(
        () => setText(pressed, 'Copied'),
        () => {},
      );
    });
    return el('li', '', el('span', 'quiet', purpose), copy, code);
  });
  return [el('h3', '', title), el('ul', 'commands', ...lines)];
}
