/** No silo has begun the call. fetch reports its own network errors as a TypeError too. */
export class NotRun extends TypeError {
  name = 'NotRun';
}

/** An argument or an environment variable is wrong, or qvtctl cannot start. */
export class SetupError extends Error {
  name = 'SetupError';
}
