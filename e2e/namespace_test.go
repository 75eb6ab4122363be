package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"
)

// hosts are network namespaces on one bridge, each with an address of its own,
// which the test reaches too. They are made of iproute2 alone and need root.
type hosts struct {
	subnet int // 10.177.subnet.0/24
	count  int
}

// newHosts makes namespaces, which go when the test ends.
func newHosts(t *testing.T, count int) *hosts {
	t.Helper()
	h := &hosts{subnet: claimSubnet(t), count: count}
	hub := h.prefix() + "-hub"
	ip(t, "-n", hub, "link", "add", "br0", "type", "bridge")
	ip(t, "-n", hub, "link", "set", "br0", "up")
	for i := 1; i <= count; i++ {
		newNetns(t, h.name(i))
		ip(t, "link", "add", "veth0", "netns", h.name(i), "type", "veth", "peer", "name", fmt.Sprintf("p%d", i), "netns", hub)
		ip(t, "-n", hub, "link", "set", fmt.Sprintf("p%d", i), "master", "br0", "up")
		ip(t, "-n", h.name(i), "addr", "add", h.address(i)+"/24", "dev", "veth0")
		ip(t, "-n", h.name(i), "link", "set", "veth0", "up")
		ip(t, "-n", h.name(i), "link", "set", "lo", "up")
	}
	own := h.prefix() + "v"
	ip(t, "link", "add", own, "type", "veth", "peer", "name", "p0", "netns", hub)
	t.Cleanup(func() { ipQuietly(t, "link", "del", own) })
	ip(t, "-n", hub, "link", "set", "p0", "master", "br0", "up")
	ip(t, "addr", "add", h.address(0)+"/24", "dev", own)
	ip(t, "link", "set", own, "up")
	return h
}

// claimSubnet makes the hub of a subnet that no other test has: the name of a
// namespace is given once.
func claimSubnet(t *testing.T) int {
	t.Helper()
	var out []byte
	for i := range 250 {
		h := hosts{subnet: (os.Getpid() + i) % 250}
		hub := h.prefix() + "-hub"
		var err error
		if out, err = exec.CommandContext(t.Context(), "ip", "netns", "add", hub).CombinedOutput(); err == nil {
			t.Cleanup(func() { ipQuietly(t, "netns", "del", hub) })
			return h.subnet
		}
	}
	t.Fatalf("no network namespace can be made: %s(these tests need root and iproute2)", out)
	return 0
}

func newNetns(t *testing.T, name string) {
	t.Helper()
	ip(t, "netns", "add", name)
	t.Cleanup(func() { ipQuietly(t, "netns", "del", name) })
}

func (h *hosts) prefix() string { return fmt.Sprintf("quorate%d", h.subnet) }

func (h *hosts) name(i int) string { return fmt.Sprintf("%s-%d", h.prefix(), i) }

// address is that of a host, from 1; 0 is the test itself.
func (h *hosts) address(i int) string { return fmt.Sprintf("10.177.%d.%d", h.subnet, i+1) }

// cut drops what host i sends to host j.
func (h *hosts) cut(t *testing.T, i, j int) {
	t.Helper()
	ip(t, "-n", h.name(i), "route", "replace", "blackhole", h.address(j)+"/32")
}

// heal lets all hosts reach each other again.
func (h *hosts) heal(t *testing.T) {
	t.Helper()
	for i := 1; i <= h.count; i++ {
		ip(t, "-n", h.name(i), "route", "flush", "type", "blackhole")
	}
}

// inOwnNetwork is for tests of fixed ports, which others may have: it runs the
// calling test again, as a process in a network namespace of its own, and tells
// whether this is that process. No build can download anything from in there: the
// server's binary is handed on, and others are by the environment.
func inOwnNetwork(t *testing.T, environment ...string) bool {
	t.Helper()
	const inside = "QUORATE_E2E_NETNS"
	if os.Getenv(inside) != "" {
		return true
	}
	name := fmt.Sprintf("quorate-own-%d-%s", os.Getpid(), t.Name())
	newNetns(t, name)
	ip(t, "-n", name, "link", "set", "lo", "up")
	args := []string{"netns", "exec", name, os.Args[0], "-test.v", "-test.run=^" + t.Name() + "$"}
	if deadline, ok := t.Deadline(); ok { // it has to end before this process does
		args = append(args, "-test.timeout="+time.Until(deadline.Add(-10*time.Second)).String())
	}
	cmd := exec.CommandContext(t.Context(), "ip", args...)
	cmd.Env = append(os.Environ(), inside+"="+name, "QUORATE_BINARY="+buildQuorate(t))
	cmd.Env = append(cmd.Env, environment...)
	out, err := cmd.CombinedOutput()
	t.Logf("in a network of its own:\n%s", out)
	if err != nil || !bytes.Contains(out, []byte("--- PASS: "+t.Name())) {
		t.Errorf("it failed there: %v", err)
	}
	return false
}

func ip(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "ip", args...).CombinedOutput(); err != nil {
		t.Fatalf("ip %v: %v\n%s(these tests make network namespaces: they need root and iproute2)", args, err, out)
	}
}

// ipQuietly is ip for what may be gone already, also when the test has ended.
func ipQuietly(t *testing.T, args ...string) {
	t.Helper()
	_ = exec.Command("ip", args...).Run()
}
