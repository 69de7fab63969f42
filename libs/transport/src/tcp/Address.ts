/** Peer addresses in text form: `host:port`, `[::1]:2380`, `:2380` for all interfaces, `unix:/path` for a socket file. */

export interface HostPort {
  /** A name, an IPv4 or IPv6 address without brackets, or empty for all interfaces. */
  readonly host: string
  /** 0 for a socket file, whose whole address is the host. */
  readonly port: number
}

/** Returns undefined if `address` does not have that form. Port 0 means any free port. */
export const parse = (address: string): HostPort | undefined => {
  if (pathOf(address) !== undefined) return { host: address, port: 0 }
  const match = /^(?:\[([^\]]+)\]|([^:[\]]*)):(\d{1,5})$/.exec(address)
  if (match === null) return undefined
  const port = Number(match[3])
  return port > 65_535 ? undefined : { host: match[1] ?? match[2] ?? "", port }
}

/** The path of a socket file; undefined for other addresses and hosts. */
export const pathOf = (address: string): string | undefined => /^unix:(\/.+)$/.exec(address)?.[1]

export const format = ({ host, port }: HostPort): string =>
  pathOf(host) !== undefined ? host : host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`
