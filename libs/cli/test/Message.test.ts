import { assert, it } from "@effect/vitest"
import * as Message from "../src/Message.ts"

const pem = "-----BEGIN EC PRIVATE KEY-----\nc2VjcmV0\n-----END EC PRIVATE KEY-----"

it.each([pem, pem.replaceAll("\n", "\\n"), pem.slice(0, 40), btoa(pem)])(
  "a message does not repeat a key that was given in place of its file: %j",
  (key) =>
    assert.strictEqual(
      Message.lineOf(`DKV_KEY_FILE "${key}" cannot be read`),
      `DKV_KEY_FILE "(the content of a file, not its name)" cannot be read`
    )
)
