// Tenancy: maps the callers of a proxy to tenants, and keeps each tenant within its quotas and its share of the capacity.
//
// `Tenants` identifies a caller, `Policy` confines its keys and leases, and `TenantGate` is the first source that sees its calls. Plain
// values decide (`Quota`, `LaneBudget`). Usage and compaction revisions come from the members, so a proxy stores nothing.
