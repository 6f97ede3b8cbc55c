// undici has two interfaces for the receiver of a response, and the `fetch` of Node.js may use the older one.

import type { IncomingHttpHeaders } from "node:http";

import type { Dispatcher } from "undici";

/** undici's own adapter is not used, because with it `fetch` joins the values of `Set-Cookie`. */
export function withNewMethods(handler: Dispatcher.DispatchHandler): Dispatcher.DispatchHandler {
  if (handler.onRequestStart) return handler;
  return {
    onRequestStart: (controller) => handler.onConnect?.((reason) => controller.abort(reason as Error)),
    onResponseStart(controller, status, headers, statusText = "") {
      const resume = (): void => controller.resume();
      if (handler.onHeaders?.(status, rawHeaders(headers), resume, statusText) === false) controller.pause();
    },
    onResponseData(controller, chunk) {
      if (handler.onData?.(chunk) === false) controller.pause();
    },
    onResponseEnd: (_, trailers) => handler.onComplete?.(rawHeaders(trailers).map(String)),
    onResponseError: (_, error) => handler.onError?.(error),
  };
}

export function rawHeaders(headers: IncomingHttpHeaders): Buffer[] {
  const texts = Object.entries(headers).flatMap(([name, values]) => [values ?? []].flat().map((one) => [name, one]));
  return texts.flat().map((text) => Buffer.from(text, "latin1"));
}
