// Reads a response of HTTP/1 up to its status. Node.js parses all of it afterwards, and reports what is wrong.

import type { Socket } from "node:net";
import { finished } from "node:stream";

export const HEAD_BYTES_MAX = 16 * 1024;

const STATUS_END = "HTTP/1.1 200".length;
const HEAD_END = "\r\n\r\n";

/** `NaN` if these bytes begin no response. */
export function statusOf(bytes: Buffer): number {
  return Number(/^HTTP\S+ (\d{3})/.exec(bytes.toString("latin1", 0, STATUS_END))?.[1]);
}

/** Resolves to the first bytes of the final response, and pauses the socket. */
export function readStatus(socket: Socket, onInterim: (head: Buffer) => void): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    let first = Buffer.alloc(0);
    const stopWatching = finished(socket, { writable: false }, () => {
      reject(socket.errored ?? Object.assign(new Error("socket hang up"), { code: "ECONNRESET" }));
    });
    const isInterim = (): boolean => statusOf(first) < 200 && statusOf(first) !== 101;
    const onData = (chunk: Buffer): void => {
      first = Buffer.concat([first, chunk]);
      while (isInterim() && first.includes(HEAD_END)) {
        const head = first.subarray(0, first.indexOf(HEAD_END) + HEAD_END.length);
        first = first.subarray(head.length);
        onInterim(head);
      }
      if (first.length < (isInterim() ? HEAD_BYTES_MAX : STATUS_END)) return;
      stopWatching();
      socket.pause().off("data", onData);
      resolve(first);
    };
    socket.on("data", onData).resume();
  });
}
