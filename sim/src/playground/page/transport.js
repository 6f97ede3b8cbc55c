// Connects the page with the simulator. A WebAssembly build replaces only this file of the page.

/**
 * Sends the `body`, if there is one, and returns a snapshot. Its `kind` is `command` or `settings`. Throws an error
 * with a text for the user. It has a `cause` if the simulator did not answer.
 */
export async function exchange(body, kind = 'command') {
  const post = body && { method: 'POST', body: JSON.stringify(body) };
  const options = { ...post, signal: AbortSignal.timeout(15000) };
  const response = await fetch(body ? kind : 'snapshot', options).catch((cause) => {
    throw new Error('The simulator does not answer. Is "tidings-sim play" still running?', { cause });
  });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}
