// Package forward sends the samples of tenants on to other remote-write endpoints. The
// metadata say which node runs a forwarder, and how far it has come. So another node goes on
// there, and the endpoint gets every sample at least once.
package forward
