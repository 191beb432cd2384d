export interface ServiceOptions {
  /** The compatibility mode, such as `'backward'`. Without it, the policy decides. */
  mode?: string | undefined;

  /** The labels that a silo must have, such as `{ tier: 'gold', gpu: null }`. With `null`, any value matches. */
  labels?: Readonly<Record<string, string | null>> | undefined;

  /** The zone whose silos the calls prefer. */
  zone?: string | undefined;
}

/** A service or an actor type that this program calls. */
export class Service {
  /**
   * Tells the tracker at once that this program needs the service, so create it when the program starts.
   *
   * @throws {SetupError} if an argument or `QVT_FIXED` is wrong.
   */
  constructor(name: string, version?: string, options?: ServiceOptions);

  /**
   * As the global `fetch`, but qvt picks the silo, and no redirect is followed.
   *
   * `input` is a path, or has a URL whose host is the service's name, such as `https://stock/items`.
   * The header `qvt-actor` is the actor's id or the sticky key.
   * Without `init.signal`, the call fails if the silo sends nothing for 30 s.
   *
   * It rejects with `NotRun`, with `SetupError`, or with an error of `fetch`. In the last case the call may have run.
   */
  readonly fetch: (input: string | URL | Request, init?: RequestInit) => Promise<Response>;
}

export interface CountOptions {
  /** Requests for exactly these paths do not count. */
  ignore?: readonly string[] | undefined;
}

/**
 * Counts the requests of a server of `node:http`, `node:https` or `node:http2` for the guard, and returns the server.
 * It does nothing unless the program runs under `qvtctl silo run`.
 *
 * @throws {SetupError} if an argument is wrong.
 */
export function count<Server extends { readonly listening: boolean }>(server: Server, options?: CountOptions): Server;

/** No silo has begun the call, so you may repeat it. It is a `TypeError`, like the network errors of `fetch`. */
export class NotRun extends TypeError {}

/** An argument or an environment variable is wrong, or `qvtctl` cannot start. */
export class SetupError extends Error {}
