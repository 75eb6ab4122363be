// Package tenant groups what keeps tenants apart: whose a request is (tenancy), what its sender
// may do (access), the tenants and their policies (registry), their limits (limits, serieslimit),
// how long their series are kept (retention), their fair shares (fairqueue), and HA deduplication (hatracker, haclaim).
package tenant
