/**
 * The version of etcd whose API a member has. Programs turn features on by it, and parse each part as a number, so it has no suffix.
 */
export const server = "3.6.6"

export const cluster = "3.6.0"
