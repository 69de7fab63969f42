/** The limits of packets and channels. */

/** With its header, a packet then stays within 1400 bytes. Larger messages need a channel. */
export const payloadBytesMax = 1200

/** A larger message ends its channel. */
export const messageBytesMax = 2 * 1024 * 1024
