// The fields that applications usually need, under the API's names. `request` reaches the others.

/** Confirms that an event is stored. */
export interface Receipt {
  id: string;
  duplicate: boolean;
  deliveries: number;
  deliver_at?: string;
  status?: "scheduled" | "canceled";
}

export interface Tenant {
  id: string;
  name: string;
  status: string;
  created_at: string | null;
  contact_emails?: string[];
  metadata?: Record<string, string>;
}

export interface Endpoint {
  id: string;
  tenant_id: string | null;
  url: string;
  description: string;
  event_types: string[];
  enabled: boolean;
  disabled_reason: string | null;
  ordering: "none" | "sequence";
  created_at: string | null;
  subjects?: string[];
  metadata?: Record<string, string>;
  warnings?: string[];
  /** The signing secret. Only `create` returns it. */
  secret?: string;
}

export interface TenantFields {
  name?: string | null;
  status?: "active" | "suspended";
  contact_emails?: string[] | null;
  metadata?: Record<string, string> | null;
}

export interface EndpointChanges {
  url?: string;
  description?: string;
  event_types?: string[];
  subjects?: string[];
  enabled?: boolean;
  ordering?: "none" | "sequence";
  headers?: Record<string, string>;
  metadata?: Record<string, string>;
  /** The settings to remove, such as `subjects`. */
  clear?: string[];
}

export interface NewEndpoint extends Omit<EndpointChanges, "clear"> {
  url: string;
  secret?: string;
}

export interface PortalOptions {
  permissions?: string[];
  page?: string;
  disabled_features?: ("authentication" | "destinations" | "formats" | "limits" | "operational_events" | "transforms")[];
  expires_in?: number;
  theme?: "light" | "dark" | "system";
  layout?: "standalone" | "embedded";
  return_url?: string;
}

export interface MCPOptions {
  types?: string[];
  subjects?: string[];
  identities?: string[];
  restricted_types?: string[];
  dialect?: "sep-3415" | "sketch";
}

/** Return it to the MCP client unchanged. */
export type MCPResponse =
  | { result: Record<string, unknown> }
  | { error: { code: number; message: string; data?: Record<string, unknown> } };
