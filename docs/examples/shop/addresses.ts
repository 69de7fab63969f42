/** The three processes. A member serves the other members and its clients on one port. */
export const servers = [1, 2, 3].map((number) => ({
  name: `shop-${number}`,
  peerAddress: `127.0.0.1:${7000 + number}`,
  runnerAddress: `127.0.0.1:${4000 + number}`
}))
