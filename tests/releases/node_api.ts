// Compares the declarations of a release of the package for Node.js with today's. node_api.py runs tsc on it.
//
// Assignability is not enough: it accepts the removal of an option or of a last parameter, and a narrower parameter of
// a method. It also rejects every class with private fields.

import type { Dispatcher } from "undici";
import type { Stream } from "./today/index.js";

/** Compiles only if nothing is broken. The compiler's error names the breaks. */
export type AssertNone<Found extends never> = Found;

/** A union with a text for each incompatible change from `Old` to `New`. `Seen` ends the recursion of a cyclic type. */
export type Breaks<Old, New, Path extends string, By extends Producer, Seen = never> =
  true extends Same<Old, New> | IsAmong<Old, Seen> ? never
  : Path extends TooDeep ? `${Path} is nested too deeply to be compared`
  : unknown extends New ? (By extends "package" ? `${Path} has lost its type` : never)
  // The compiler limits the depth of types, and this shortcut adds none.
  : [IsOneObject<Old>, IsOneObject<New>] extends [true, true] ? ObjectBreaks<Old, New, Path, By, Seen | [Old]>
  : | PrimitiveBreaks<Exclude<Old, object>, Exclude<New, object>, Path, By>
    | LostObjects<Extract<Old, object>, Extract<New, object>, Path, By, Seen | [Old]>
    | (By extends "package" ? AddedObjects<Extract<Old, object>, Extract<New, object>, Path, Seen | [Old]> : never);

/** The side that makes the values of a type. For an exported type, that depends on the function that uses it. */
type Producer = "package" | "program" | "either";
type Opposite = { package: "program"; program: "package"; either: "either" };

/** Without a limit, a type that expands for ever would take all memory. */
type TooDeep = `${string}.${string}.${string}.${string}.${string}.${string}.${string}.${string}.${string}.${string}`;

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
type IsOneObject<Type, Whole = Type> = Type extends object ? Same<Type, Whole> : false;
type IsAmong<Type, Seen> = Seen extends [infer One] ? Same<Type, One> : never;

type PrimitiveBreaks<Old, New, Path extends string, By> =
  | ([Old] extends [New] ? never : `${Path} has lost values`)
  | (By extends "package" ? ([New] extends [Old] ? never : `${Path} has new values`) : never);

/** Each old member of a union needs a compatible new one. */
type LostObjects<Old, New, Path extends string, By extends Producer, Seen> =
  Old extends unknown ? UnlessOneFits<Pairs<Old, New, Path, By, Seen>, `${Path} has lost values`> : never;

type AddedObjects<Old, New, Path extends string, Seen> =
  New extends unknown ? UnlessOneFits<Pairs<Old, New, Path, "package", Seen>, `${Path} has new values`> : never;

/** The breaks of each pair, in a tuple so that a pair without any stays in the union. */
type Pairs<Old, New, Path extends string, By extends Producer, Seen> =
  Old extends unknown ? New extends unknown
    ? ObjectBreaks<Old, New, Path, By, Seen> extends infer Found ? [Found] : never
  : never : never;

type UnlessOneFits<All, IfEmpty> =
  [All] extends [never] ? IfEmpty
  : [Extract<All, [never]>] extends [never] ? (All extends [infer Found] ? Found : never)
  : never;

type ObjectBreaks<Old, New, Path extends string, By extends Producer, Seen> =
  Same<Old, New> extends true ? never
  : Old extends Dispatcher ? DispatcherBreaks<Old, New, Path, By, Seen>
  : Old extends Stream<infer Before>
    ? New extends Stream<infer After> ? Breaks<Before, After, `${Path}[]`, By, Seen> : `${Path} is not a stream`
  : Old extends Promise<infer Before>
    ? New extends Promise<infer After> ? Breaks<Before, After, Path, By, Seen> : `${Path} is not a promise`
  : Old extends readonly (infer Before)[]
    ? New extends readonly (infer After)[]
      ? Breaks<Before, After, `${Path}[]`, By, Seen> | MutabilityBreaks<Old, New, Path, By>
      : `${Path} is not an array`
  : [Exclude<keyof Old, keyof New>] extends [never]
    ? | CallBreaks<Old, New, Path, By, Seen>
      | PropertyBreaks<Old, New, Path, By, Seen, keyof Old>
      | PropertyBreaks<Old, New, Path, By, Seen, NamedKeys<Old>>
      | (By extends "program" ? `${Path}.${KeyText<Exclude<RequiredKeys<New>, RequiredKeys<Old>>>} is required` : never)
  : `${Path}.${KeyText<Exclude<keyof Old, keyof New>>} is gone`;

/** Compares only what the package adds. The inherited methods belong to undici. */
type DispatcherBreaks<Old, New, Path extends string, By extends Producer, Seen> =
  New extends Dispatcher & (Old extends FetchDispatcher ? FetchDispatcher : unknown)
    ? Breaks<Omit<Old, InheritedKeys>, Omit<New, InheritedKeys>, Path, By, Seen>
    : `${Path} is not a dispatcher`;

type FetchDispatcher = NonNullable<RequestInit["dispatcher"]>;
type InheritedKeys = keyof Dispatcher | keyof FetchDispatcher;

type MutabilityBreaks<Old, New, Path extends string, By> =
  [By, Old extends unknown[] ? true : false, New extends unknown[] ? true : false] extends
    ["package", true, false] | ["program", false, true] ? `${Path} has changed its mutability` : never;

type CallBreaks<Old, New, Path extends string, By extends Producer, Seen> =
  Old extends (...all: infer Before) => infer OldResult
    ? New extends (...all: infer After) => infer NewResult
      ? ParameterBreaks<Before, After, Path, By, Seen> | Breaks<OldResult, NewResult, `${Path}()`, By, Seen>
      : `${Path} is not a function`
  : Old extends new (...all: infer Before) => unknown
    ? New extends new (...all: infer After) => unknown
      ? ParameterBreaks<Before, After, Path, By, Seen>
      : `${Path} has no constructor`
  : never;

type ParameterBreaks<Old extends unknown[], New extends unknown[], Path extends string, By extends Producer, Seen> =
  Breaks<ByPosition<Old>, ByPosition<New>, `${Path}.parameters`, Opposite[By], Seen>;

type ByPosition<All extends unknown[]> =
  Omit<All, keyof unknown[]> & (number extends All["length"] ? { rest: All } : unknown);

type PropertyBreaks<Old, New, Path extends string, By extends Producer, Seen, Key> =
  Key extends keyof Old & keyof New ? Breaks<Old[Key], New[Key], `${Path}.${KeyText<Key>}`, By, Seen> : never;

/** The keys that an index signature hides from `keyof`. */
type NamedKeys<Type> = keyof { [Key in keyof Type as string extends Key ? never : Key]: true };
type RequiredKeys<Type> =
  keyof { [Key in keyof Type as Record<never, never> extends Pick<Type, Key> ? never : Key]: true };
type KeyText<Key> = Key extends string | number ? (string extends Key ? "[key]" : `${Key}`) : "[symbol]";
