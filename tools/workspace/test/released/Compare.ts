/**
 * Compares a released type with today's. Each result is a union of the uses that may no longer compile, or `never`:
 *
 * - `reading x`: a program reads or calls `x`, which is gone, returns more or accepts less.
 * - `writing x`: a program provides `x` as before, or leaves it out, and that is no longer enough.
 */
import type { Context, Schema } from "effect"

/** A constant may get another value. */
export type OfValue<Old, New> = [Old] extends [number] ? Fits<New, number, "reading it">
  : [Old] extends [string] ? Fits<New, string, "reading it">
  : Reading<Old, New, "it">

/** The constructor and the static members. `OfInstance` covers those that Effect derives from the type of a service or schema. */
export type OfClass<Old, New> =
  | Fits<Constructor<New>, Constructor<Old>, "constructing it">
  | ReadingFields<Omit<Old, Derived<Old>>, New>

/** Programs provide services. They get instances of other classes from the constructor. */
export type OfInstance<Old, New> = [Old, New] extends [{ readonly Service: infer A }, { readonly Service: infer B }] ?
  OfType<A, B>
  : ReadingFields<Old, New>

export type OfType<Old, New> = IsRecord<Old> extends true ? ReadingFields<Old, New> | WritingFields<Old, New>
  : Reading<Old, New, "it"> | Fits<Old, New, "writing it">

type ReadingFields<Old, New, Name = keyof Old> = Name extends keyof Old & string
  ? Name extends keyof New ? Reading<Old[Name], New[Name], Name> : `reading ${Name}`
  : never

type WritingFields<Old, New, Name = keyof New> = Name extends keyof New & string
  ? Fits<Pick<Old, Name & keyof Old>, Pick<New, Name>, `writing ${Name}`>
  : never

/** The compiler lets a method narrow its parameters, and a function drop an option. So these are compared apart. */
type Reading<Old, New, Name extends string> =
  | Fits<New, Old, `reading ${Name}`>
  | Fits<Call<New>, Call<Old>, `reading ${Name}`>
  | Fits<Options<Old>, Options<New>, `reading ${Name}`>

type Fits<From, To, Use> = [From] extends [To] ? never : Use

type Call<F> = [F] extends [(...given: infer Given) => unknown] ? (...given: Given) => void : unknown

type Options<F> = F extends (...given: infer Given) => unknown ? OptionalNames<Given[number]> : never

type OptionalNames<A> = A extends unknown
  ? keyof { [Name in keyof A & string as {} extends Pick<A, Name> ? Name : never]: 0 }
  : never

type Constructor<C> = C extends abstract new(...given: infer Given) => unknown ? (...given: Given) => void : unknown

type Derived<C> =
  | "prototype"
  | (C extends { readonly Service: unknown } ? keyof Context.ServiceClass<any, any, any>
    : C extends { readonly fields: unknown } ? keyof Schema.Class<any, any, any>
    : never)

/** Whether a type is an object with named fields, and no union. */
type IsRecord<A, Whole = A> = A extends Function | ReadonlyArray<unknown> ? false
  : A extends object ? [Whole] extends [A] ? true : false
  : false
