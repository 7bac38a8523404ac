// This file compiles only if the package's fields agree with the types generated from /openapi.json.
import type * as sdk from "surehook";
import type { components } from "../surehook-api.js";

type API = components["schemas"];
type Holds<Check extends true> = Check;
type Within<A, B> = [A] extends [B] ? true : false;
type Sends<Ours, Theirs> = keyof Ours extends keyof Theirs ? Within<Ours, Partial<Theirs>> : false;
type Reads<Ours, Theirs> = keyof Ours extends keyof Theirs ? Within<Theirs, Ours> : false;
type EventFields = Exclude<keyof sdk.Event, "tenant"> | "tenant_id" | "platform";

export type Checks = [
  Holds<Within<EventFields, keyof API["EventInput"]>>,
  Holds<Within<keyof API["EventInput"], EventFields>>,
  Holds<Reads<sdk.Receipt, API["Receipt"]>>,
  Holds<Reads<sdk.Tenant, API["TenantView"]>>,
  Holds<Reads<sdk.Endpoint, API["WebhookCreated"]>>,
  Holds<Reads<Omit<sdk.Endpoint, "secret">, API["WebhookView"]>>,
  Holds<Reads<Extract<sdk.MCPResponse, { error: unknown }>["error"], API["MCPError"]>>,
  Holds<Sends<sdk.TenantFields, API["TenantPatch"]>>,
  Holds<Sends<sdk.NewEndpoint, API["WebhookInput"]>>,
  Holds<Sends<sdk.EndpointChanges, API["WebhookPatch"]>>,
  Holds<Sends<sdk.PortalOptions, API["PortalLinkInput"]>>,
  Holds<Sends<sdk.MCPOptions, API["ForwardedMCPCall"]>>,
];
