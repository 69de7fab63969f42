/**
 * Getters for objects that are made for each run or call. V8 keeps the getter of an object literal in its old generation. So all that
 * its closure reaches would outlast each scavenge, until the next full collection.
 */

export type Add<Name extends string> = <O extends object, A>(object: O, read: () => A) => O & Readonly<Record<Name, A>>

/** Returns a function that gives an object an own getter with this name. */
export const named = <const Name extends string>(name: Name): Add<Name> => {
  const source = Symbol(name)
  const descriptor: PropertyDescriptor = {
    enumerable: true,
    get(this: Record<symbol, () => unknown>): unknown {
      return this[source]!()
    }
  }
  return (object, read) => {
    ;(object as Record<symbol, unknown>)[source] = read
    return Object.defineProperty(object, name, descriptor) as never
  }
}
