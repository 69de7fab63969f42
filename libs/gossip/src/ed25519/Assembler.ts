/**
 * Writes a WebAssembly module with one memory (WebAssembly Core Specification 3.0, chapter 5), for the vector
 * instructions that JavaScript lacks. So the project needs no other compiler, and holds no binary.
 */

/** Bytes, nested in any way. */
export type Code = number | ReadonlyArray<Code>

export type Lane = 0 | 1

export interface Variable {
  readonly get: Code
  readonly set: (value: Code) => void
}

const types = { i32: 0x7f, f64x2: 0x7b }
const noResult = 0x40
const end = 0x0b
const pageBytes = 65_536

/** Signed LEB128, for 32 bits. For a number that is not negative, it is valid unsigned LEB128 too. */
const number = (value: number): Code =>
  value >= -64 && value < 64 ? value & 127 : [value & 127 | 128, number(value >> 7)]
const flat = (code: Code): Array<number> => ([code] as Array<unknown>).flat(Infinity) as Array<number>
const list = (items: ReadonlyArray<Code>): Code => [number(items.length), items]
const sized = (code: Code): Code => list(flat(code))

const unary = (opcode: Code) => (value: Code): Code => [value, opcode]
const binary = (opcode: Code) => (left: Code, right: Code): Code => [left, right, opcode]
const load = (opcode: Code) => (address: Code, offset = 0): Code => [address, opcode, 0, number(offset)]
const store = (opcode: Code) => (address: Code, offset: number, value: Code): Code => [
  [address, value],
  [opcode, 0, number(offset)]
]

/** Each comparison and shift is the signed one. */
export const i32 = {
  of: (value: number): Code => [0x41, number(value)],
  not: unary(0x45),
  choose: (condition: Code, then: Code, otherwise: Code): Code => [then, otherwise, condition, 0x1b],
  isLess: binary(0x48),
  isNegative: (value: Code): Code => i32.isLess(value, i32.of(0)),
  /** These two evaluate `value` more than once. */
  negateIf: (condition: Code, value: Code): Code => i32.choose(condition, i32.subtract(i32.of(0), value), value),
  abs: (value: Code): Code => i32.negateIf(i32.isNegative(value), value),
  add: binary(0x6a),
  subtract: binary(0x6b),
  multiply: binary(0x6c),
  and: binary(0x71),
  xor: binary(0x73),
  shiftRight: binary(0x75),
  load: load(0x28),
  loadByte: load(0x2d),
  store: store(0x36)
}

const simd = (opcode: number): Code => [0xfd, number(opcode)]

/** Vectors of two doubles, the *lanes* 0 and 1. */
export const f64x2 = {
  fromI32s: (lane0: Code, lane1: Code): Code => [lane0, simd(0x11), lane1, simd(0x1c), 1, simd(0xfe)],
  /** Lane `i` of `a`, and lane `j` of `b`. */
  pick: (a: Code, i: Lane, b: Code, j: Lane): Code => [a, b, simd(0x0d), bytesOfLane(i), bytesOfLane(2 + j)],
  /** Whether the result of a comparison is true in this lane. */
  isTrue: (comparison: Code, lane: Lane): Code => i32.and([comparison, simd(0x1b), 2 * lane], i32.of(1)),
  isEqual: binary(simd(0x47)),
  isLess: binary(simd(0x49)),
  add: binary(simd(0xf0)),
  subtract: binary(simd(0xf1)),
  multiply: binary(simd(0xf2)),
  /** a · b + c, of the extension "Relaxed SIMD". The processor decides whether it rounds once or twice. */
  multiplyAdd: (a: Code, b: Code, c: Code): Code => [a, b, c, simd(0x107)],
  load: load(simd(0x00)),
  store: store(simd(0x0b))
}

const bytesOfLane = (lane: number): Code => Array.from({ length: 8 }, (_, at) => 8 * lane + at)

/** Mutable. Statements go to the function that is being defined. */
export class Assembler {
  private readonly functions: Array<{ readonly type: Code; readonly body: Code }> = []
  private readonly data: Array<Code> = []
  private memoryBytes = 0
  private variables: Array<number> = []
  private statements: Array<Code> = []

  /** Returns the address of new memory, aligned for vectors. The first is 0. */
  reserve(bytes: number): Code {
    const address = this.memoryBytes
    this.memoryBytes += 16 * Math.ceil(bytes / 16)
    return i32.of(address)
  }

  /** Reserves memory for so many items. The result gives the address of an item. */
  array(count: number, itemBytes: number): (index: Code) => Code {
    const start = this.reserve(count * itemBytes)
    return (index) => i32.add(start, i32.multiply(index, i32.of(itemBytes)))
  }

  /** Returns the address of new memory with this content. */
  constant(content: Uint8Array): Code {
    const address = this.reserve(content.length)
    this.data.push([0, address, end, list([...content])])
    return address
  }

  /** A vector. It is loaded from memory, because V8 builds a literal with three instructions at each use. */
  doubles(lane0: number, lane1: number = lane0): Code {
    const bytes = Buffer.alloc(16)
    bytes.writeDoubleLE(lane0, 0)
    bytes.writeDoubleLE(lane1, 8)
    return f64x2.load(this.constant(bytes))
  }

  /** Defines a function of `i32`s, and returns the maker of its calls. It has a result if `write` returns one. */
  define<Parameters extends Array<Code>>(
    write: (...parameters: Parameters) => Code | void
  ): (...values: Parameters) => Code {
    const parameters = Array.from({ length: write.length }, () => types.i32)
    this.variables = [...parameters]
    this.statements = []
    const result = write(...parameters.map((_, at): Code => [0x20, at]) as Parameters)
    const locals = this.variables.slice(parameters.length).map((type) => [1, type])
    const count = this.functions.push({
      type: [0x60, list(parameters), list(result === undefined ? [] : [types.i32])],
      body: sized([list(locals), this.statements, result ?? [], end])
    })
    return (...values) => [values, 0x10, number(count - 1)]
  }

  run(statement: Code): void {
    this.statements.push(statement)
  }

  variable(type: keyof typeof types, initial: Code): Variable {
    const index = number(this.variables.push(types[type]) - 1)
    const set = (value: Code): void => this.run([value, 0x21, index])
    set(initial)
    return { get: [0x20, index], set }
  }

  when(condition: Code, write: () => void, writeOtherwise?: () => void): void {
    this.run([condition, 0x04, noResult])
    write()
    if (writeOtherwise !== undefined) {
      this.run(0x05)
      writeOtherwise()
    }
    this.run(end)
  }

  returnUnless(condition: Code, result: Code): void {
    this.when(i32.not(condition), () => this.run([result, 0x0f]))
  }

  while(condition: Code, write: () => void): void {
    this.run([0x03, noResult])
    this.when(condition, () => {
      write()
      this.run([0x0c, 1])
    })
    this.run(end)
  }

  /** A loop whose index runs from 0 to `count` - 1. */
  repeat(count: Code, write: (index: Code) => void): void {
    const index = this.variable("i32", i32.of(0))
    this.while(i32.isLess(index.get, count), () => {
      write(index.get)
      index.set(i32.add(index.get, i32.of(1)))
    })
  }

  /** A loop whose index runs from `count` - 1 to 0. */
  countDown(count: number, write: (index: Code) => void): void {
    this.repeat(i32.of(count), (round) => write(i32.subtract(i32.of(count - 1), round)))
  }

  /** The module. It exports `memory`, and its last function as `main`. */
  finish(): Uint8Array {
    const { data, functions } = this
    const section = (id: number, items: ReadonlyArray<Code>): Code => [id, sized(list(items))]
    const name = (text: string): Code => list([...Buffer.from(text)])
    return Uint8Array.from(flat([
      [...Buffer.from("\0asm"), 1, 0, 0, 0],
      section(1, functions.map(({ type }) => type)),
      section(3, functions.map((_, at) => number(at))),
      section(5, [[0, number(Math.ceil(this.memoryBytes / pageBytes))]]),
      section(7, [[name("memory"), 2, 0], [name("main"), 0, number(functions.length - 1)]]),
      section(10, functions.map(({ body }) => body)),
      section(11, data)
    ]))
  }
}
