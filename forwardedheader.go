package quorate

// ForwardedHeader marks a write request of a forwarder; its value does not matter. If the tenant
// has a forwarder too, the samples that it already has are left out, so that none goes round in a
// circle.
const ForwardedHeader = "X-Quorate-Forwarded"
