/** The HTTP client that calls the collector. */
import { Credentials, SecureSockets, type TlsError } from "@dkv/tls"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { Effect, Layer } from "effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as HttpClient from "effect/http/HttpClient"
import * as Limits from "./Limits.ts"

/** `onDelivered` is called for each request that succeeds. Fails if one of the files cannot be used. */
export const layer = (
  files: Credentials.Files,
  onDelivered: () => void
): Layer.Layer<HttpClient.HttpClient, TlsError> =>
  Layer.effect(
    HttpClient.HttpClient,
    Effect.map(HttpClient.HttpClient, (client) =>
      client.pipe(
        // Effect's exporter would wait for a collector that hangs until the connection ends.
        HttpClient.transformResponse(Effect.timeoutOrElse({
          duration: Limits.otlpRequestMillis,
          orElse: () => Effect.die(new Error(`no answer within ${Limits.otlpRequestMillis / 1000} s`))
        })),
        HttpClient.filterStatusOk,
        HttpClient.tap(() => Effect.sync(onDelivered))
      ))
  ).pipe(
    Layer.provide(Object.values(files).some((file) => file !== undefined) ? layerTls(files) : FetchHttpClient.layer)
  )

/** `fetch` takes no certificates. The layer is fresh, because traces and metrics may have different files. */
const layerTls = (files: Credentials.Files): Layer.Layer<HttpClient.HttpClient, TlsError> =>
  Layer.unwrap(Effect.map(
    Credentials.read(files),
    (material) => NodeHttpClient.layerNodeHttpOptions({ ...SecureSockets.dialOptions(material), keepAlive: true })
  )).pipe(Layer.provide(NodeFileSystem.layer), Layer.fresh)
