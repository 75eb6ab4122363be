// Package testport gives tests ports that no other test takes.
package testport

import (
	"fmt"
	"net"
	"os"
	"testing"
)

// The ports from which FreeAddress takes: none that the system gives to whoever
// connects, who may have one of those by the time that a server listens, or listens
// again.
const firstPort, lastPort = 10_000, 32_000

// FreeAddress returns a loopback address that nobody listens on. It is the test's until
// that ends, also while no server runs on it: a UDP socket with the same address
// keeps other tests off, in other processes too.
func FreeAddress(t *testing.T) string {
	t.Helper()
	var lc net.ListenConfig
	for i := range lastPort - firstPort {
		port := firstPort + (16*os.Getpid()+i)%(lastPort-firstPort)
		address := fmt.Sprintf("127.0.0.1:%d", port)
		claim, err := lc.ListenPacket(t.Context(), "udp", address)
		if err != nil {
			continue
		}
		l, err := lc.Listen(t.Context(), "tcp", address)
		if err != nil {
			_ = claim.Close()
			continue
		}
		t.Cleanup(func() { _ = claim.Close() })
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		return address
	}
	t.Fatal("no port is free")
	return ""
}
