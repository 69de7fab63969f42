/** Returns the value of a setting that a systemd unit has once. */
export const setting = (unit: string, name: string): string => new RegExp(`^${name}=(.*)$`, "m").exec(unit)![1]!
