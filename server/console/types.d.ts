// The types that the modules share. Only the type checker reads this file.
// tests/integration/console/check.sh makes the types of the messages from generated/openapi.json.
import type { components } from '../../build/console/openapi.js';

type Schemas = components['schemas'];
type MessageName<Full = keyof Schemas> = Full extends `quark.version.v1.${infer Name}` ? Name : never;

// JSON leaves out scalars that are zero or empty. Lists, maps and these fields are always there. An answer has no null.
type Always = 'siloId' | 'actorType' | 'version' | 'targetVersion' | 'number' | 'cluster' | 'etag' | 'labels' | 'actorTypeVersions';
type IsThere<T, K extends keyof T> = K extends Always ? true : NonNullable<T[K]> extends unknown[] ? true : false;
type Received<T> = T extends (infer Item)[] ? Received<Item>[]
  : T extends object ? { [K in keyof T as IsThere<T, K> extends true ? K : never]-?: Received<NonNullable<T[K]>> }
    & { [K in keyof T as IsThere<T, K> extends true ? never : K]: Received<Exclude<T[K], null>> }
  : T;

declare global {
  type Message<Name extends MessageName> = Received<Schemas[`quark.version.v1.${Name}`]>;
  type Sent<Name extends MessageName> = Schemas[`quark.version.v1.${Name}`];
  type Silo = Message<'SiloInfo'>;
  type Rollout = Message<'Rollout'>;
  type Query = Record<string, string | string[] | undefined>;

  /** The answer of /whoami. */
  interface Identity {
    name?: string,
    role?: 'proxy' | 'reader' | 'silo' | 'deployer' | 'admin',
    /** Of a deployer: the patterns of each line of its credential, with commas between them. */
    deploys?: { silos: string, types: string, services?: string }[],
    /** Where the tracker listens. A host may be `0.0.0.0` or `[::]`. */
    grpcHost?: string,
    grpcPort?: string,
    httpHost?: string,
    httpPort?: string,
  }

  /** Neither member is there while the first answer is on its way. */
  interface Answer<T> { value?: T, error?: Error }

  interface Tag { name: string, attributes: Record<string, unknown>, children: Content[] }
  type Content = Tag | string | number | false | undefined | Content[];
  type Tone = 'good' | 'warn' | 'bad' | 'busy' | 'held' | 'plain';

  /** One write, as a request and as a command of qvtctl. */
  interface Write {
    method: string,
    path: string[],
    body?: object,
    command: string,
    operands: string[],
    flags?: Record<string, string | boolean>,
  }

  interface Action {
    label: string,
    title: string,
    effect: string,
    /** Says from the tracker's answer what has happened. Left out: the action has taken effect at once. */
    outcome?: (answer: any) => string,
    /** A rollout waits for this action. */
    awaited?: boolean,
    dangerous?: boolean,
    /** The operator must give a reason. */
    needsWhy?: boolean,
    /** A deployer may do this if its patterns fit all these names. Left out: only admins may. */
    deploys?: { silos?: string[], types?: string[], service?: string },
    /** The dialog asks the tracker what harm this change would do. */
    change?: Sent<'CheckChangeRequest'>,
    fields?: (form: FormData) => Content,
    /** Throws if the form is not filled in correctly. */
    write: (form: FormData) => Write,
  }
}
