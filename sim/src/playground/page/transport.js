// Connects the page with the simulator. A WebAssembly build replaces only this file of the page.

/** Carries out the command, if there is one, and returns a snapshot. Throws an error with a text for the user. */
export async function exchange(command) {
  const post = command && { method: 'POST', body: JSON.stringify(command) };
  const options = { ...post, signal: AbortSignal.timeout(15000) };
  const response = await fetch(command ? 'command' : 'snapshot', options).catch(() => {
    throw new Error('The simulator does not answer. Is "tidings-sim play" still running?');
  });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}
