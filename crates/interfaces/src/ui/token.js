// The dialog that asks for a token.

import { draw } from './draw.js';
import { byId, setText } from './elements.js';
import { keepToken, link, token } from './requests.js';

export const NOT_A_TOKEN = 'A token has only letters, digits and other visible ASCII characters.';

/** An HTTP header cannot carry other characters, and no token file has them. */
export const isToken = (text) => /^[\x21-\x7e]+$/.test(text);

export function openTokenDialog() {
  if (!byId('ask').open) byId('ask').showModal();
  byId('ask-token').focus();
}

/** Asks the user for a token. Resolves when one was entered. */
export function wantToken(reason) {
  const dialog = byId('ask');
  const input = byId('ask-token');
  setText(byId('ask-wrong'), token() ? reason : '');
  keepToken('');
  input.value = '';
  link.word = 'token';
  draw.soon();
  openTokenDialog();
  return new Promise((done) => {
    byId('ask-form').onsubmit = (submitted) => {
      submitted.preventDefault();
      const text = input.value.trim();
      if (!isToken(text)) {
        setText(byId('ask-wrong'), NOT_A_TOKEN);
        return;
      }
      keepToken(text);
      dialog.close();
      link.word = 'connecting';
      done();
    };
  });
}
