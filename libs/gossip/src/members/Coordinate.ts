/**
 * Network coordinates, whose distance estimates the time of a round trip.
 *
 * Source: Dabek et al., "Vivaldi" (2004), figure 3 and §5.4; gravity from Ledlie et al., "Network Coordinates in the
 * Wild" (2007).
 */
import type { Reader, Writer } from "../Bytes.ts"
import { distanceMillisMax } from "./Limits.ts"

/** In milliseconds. `error` is relative, from 0 to 1. */
export interface Coordinate {
  readonly position: ReadonlyArray<number>
  readonly height: number
  readonly error: number
}

const heightMin = 0.01
const errorMin = 0.01
const gain = 0.25

export const origin: Coordinate = { position: [0, 0, 0, 0], height: heightMin, error: 1 }

export const distanceMillis = (a: Coordinate, b: Coordinate): number =>
  Math.hypot(...difference(a, b)) + a.height + b.height

/** The own coordinate after a round trip to `other`. */
export const observe = (own: Coordinate, other: Coordinate, tripMillis: number, random: () => number): Coordinate => {
  const trip = clamp(tripMillis, 2 * heightMin, distanceMillisMax)
  const estimate = distanceMillis(own, other)
  const weight = gain * own.error / (own.error + other.error)
  // A step is limited by what was measured, so a false coordinate cannot pull a member far away.
  const force = weight * Math.max(trip - estimate, -4 * trip)
  const apart = difference(own, other)
  const direction = Math.hypot(...apart) > heightMin ? apart : apart.map(() => random() - 0.5)
  const length = Math.hypot(...direction) + own.height + other.height
  const gravity = 1 - Math.hypot(...own.position) / distanceMillisMax / 100
  return {
    position: own.position.map((value, at) =>
      clamp(gravity * value + force * direction[at]! / length, -distanceMillisMax, distanceMillisMax)
    ),
    height: clamp(own.height + force * (own.height + other.height) / length, heightMin, distanceMillisMax),
    error: clamp(weight * Math.abs(trip - estimate) / trip + (1 - weight) * own.error, errorMin, 1)
  }
}

/** Numbers are sent as fractions of their range. So any bytes are a finite coordinate within the limits. */
export const write = (writer: Writer, { error, height, position }: Coordinate): void => {
  const put = (value: number, min: number, max: number) =>
    writer.uint(4, Math.round((value - min) / (max - min) * steps))
  for (const value of position) put(value, -distanceMillisMax, distanceMillisMax)
  put(height, heightMin, distanceMillisMax)
  put(error, errorMin, 1)
}

export const read = (reader: Reader): Coordinate => {
  const get = (min: number, max: number) => min + reader.uint(4) / steps * (max - min)
  return {
    position: origin.position.map(() => get(-distanceMillisMax, distanceMillisMax)),
    height: get(heightMin, distanceMillisMax),
    error: get(errorMin, 1)
  }
}

const steps = 2 ** 32 - 1

const difference = (a: Coordinate, b: Coordinate) => a.position.map((value, at) => value - b.position[at]!)

const clamp = (value: number, min: number, max: number) => Math.min(max, Math.max(min, value))
