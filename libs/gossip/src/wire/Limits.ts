/** The limits of packets and channels. */

/** With its header, a packet then stays within 1400 bytes. Larger messages need a channel. */
export const payloadBytesMax = 1200

/** A larger message ends its channel. */
export const messageBytesMax = 2 * 1024 * 1024

/** Longer names and addresses of members are refused. */
export const nameBytesMax = 128
export const addressBytesMax = 260

/** A ring with more keys is refused. */
export const ringKeysMax = 16

/** How often the file of a ring is read. A change counts after two equal reads. */
export const ringCheckMillis = 500

/** A packet that so many later packets of its sender have overtaken is dropped. */
export const windowPackets = 1024

/** Senders with a window, and addresses with a ticket. The least recently used is forgotten. */
export const contactsMax = 4096

/** The last packets are kept so long, in case their receiver asks for a ticket. */
export const keptPacketsMax = 1024
export const keptMillisMax = 5000

/** The time to connect and to authenticate. */
export const handshakeMillisMax = 5000

/** Incoming connections that are not yet authenticated. One more closes the oldest. */
export const handshakesMax = 128

/** Incoming channels of each topic. More are closed. */
export const channelsMax = 32

/** All incoming connections, with those that are closing. More are closed. */
export const connectionsMax = 512

/** A closed connection has this time to deliver its last bytes. */
export const lingerMillis = 5000

/** Datagrams that wait for the operating system, and for a host name. More are dropped. */
export const waitingDatagramsMax = 1024

/** The addresses of a host name are looked up again after this time. */
export const hostMillis = 5000

/** A caller waits so long for the look-up of a name; and so long if it can use the last answer instead. */
export const lookupMillisMax = 3000
export const refreshMillisMax = 500

/** Attempts to find a port that is free for both UDP and TCP. */
export const portAttempts = 16
