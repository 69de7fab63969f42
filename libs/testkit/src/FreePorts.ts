/** Ports on loopback that no other test gets. */
export { countMax, one, take } from "@dkv/testing/FreePorts"
