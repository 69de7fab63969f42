/** Maps of limited size. */

/** Sets a key as the newest, and forgets the oldest if there are more than `sizeMax`. */
export const remember = <K, V>(map: Map<K, V>, key: K, value: V, sizeMax: number): void => {
  map.delete(key)
  if (map.set(key, value).size > sizeMax) map.delete(map.keys().next().value!)
}
