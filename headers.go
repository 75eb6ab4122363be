package quorate

// ClusterHeader is the header that names the cluster in responses to reads and
// deletions. Tools that use several listeners compare it before they delete anything.
const ClusterHeader = "X-Quorate-Cluster"

// ImportHeader marks a write request as an import of old data. `quorate import` sets it. If there
// is no room for the data yet, such a request gets a 503 with Retry-After, so that it is sent
// again. Without the header, it would get a 400 so that the sender continues. HA deduplication
// drops nothing of an import. With the value "stored", it keeps the replica label too.
// Imports without a sample of the last minute are counted separately against the tenant's rates.
const ImportHeader = "X-Quorate-Import"

// ForwardedHeader marks a write request of a forwarder; its value does not matter. If the tenant
// has a forwarder too, the samples that it already has are left out, so that none goes round in a
// circle.
const ForwardedHeader = "X-Quorate-Forwarded"
