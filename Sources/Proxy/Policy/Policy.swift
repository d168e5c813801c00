// Policy: decides which requests a proxy lets through, and how it rewrites them for a namespace.
//
// `RouteTable` classifies every RPC and HTTP route. `ReadOnlyRules` and `NamespaceRules` decide from it, and `Namespace` changes keys
// and lease IDs. The module knows no member and no connection to one, so a request cannot reach a member from here.
