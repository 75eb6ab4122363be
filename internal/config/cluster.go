package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate"
)

// clusterSettings returns the settings of the port between nodes and of membership.
func clusterSettings(c *Config) []setting {
	p, m := &c.Peer, &c.Cluster
	return []setting{
		{"peer.listen", "Serves the other nodes. Beyond loopback, it needs `peer.cert_file`.",
			textValue{&p.Listen, "address", "`host:port`", checkAddress}},
		{"peer.advertise", "Where other nodes reach `peer.listen`, if that differs.",
			textValue{&p.Advertise, "address", "`host:port`, or empty", emptyOr(checkAddress)}},
		{"peer.allow_insecure", "Allows any `peer.listen` without TLS. Whoever reaches it can read and change all data.",
			boolValue{&p.AllowInsecure}},
		{"peer.allow_plaintext", "Lets a node with certificates talk with nodes that have none, while a cluster [turns TLS on](certificates.md#turn-tls-on). Whoever reaches `peer.listen` can then read and change all data.",
			boolValue{&p.AllowPlaintext}},
		{"peer.cert_file", "The node's certificate for [mutual TLS](cluster.md#on-several-machines). It is reread when it changes.",
			textValue{&p.CertFile, "path", "a PEM file, or empty", anyText}},
		{"peer.key_file", "Its private key.",
			textValue{&p.KeyFile, "path", "a PEM file, or empty", anyText}},
		{"peer.ca_file", "The authorities of the nodes' certificates. They should sign nothing else.",
			textValue{&p.CAFile, "path", "a PEM file, or empty", anyText}},
		{"cluster.join", "The `peer` addresses at which the node [finds its cluster](cluster.md#on-several-machines). Empty founds a cluster of one, which others can join, unless a running cluster knows this name and address.",
			list{textValue{&m.Join, "addresses", "`host:port,host:port,…`, or empty", listOf(checkAddress)}}},
		{"cluster.expect", "How many nodes with the same `cluster.join` must meet to found a cluster: more than half of those that it resolves to. A node that finds a cluster joins it. 0 never founds one.",
			countValue{&m.Expect, 0, 9}},
		{"cluster.zone", "The node's failure domain. A set's replicas are spread over the zones.",
			textValue{&m.Zone, "name", "up to 63 letters, digits, `-`, `_` and `.`, or empty", emptyOr(checkNodeName)}},
		{"cluster.roles", "`meta` may hold a metadata replica, and `data` holds samples. `gateway` alone stores nothing. Every node takes writes and queries, whatever its roles, so `ctl status` reports one without `gateway`.",
			list{textValue{&m.Roles, "roles", "some of `meta`, `data`, `gateway`, separated by commas", checkRoles}}},
		{"cluster.replace_after", "How long a node must be silent before its replicas are replaced.",
			durationValue{&m.ReplaceAfter, time.Second, 30 * day}},
		{"cluster.read_lease", "Lets this node's leaders confirm reads without asking other replicas. It relies on clocks: leave it off if a virtual machine may be paused with its clocks. Turn it off on all nodes before one goes back to a version without it.",
			boolValue{&m.ReadLease}},
		{"cluster.restored_disk", "Lets an [older copy](copies.md#one-disk) of a data directory replace its lost original at a new address. Set it for one start.",
			boolValue{&m.RestoredDisk}},
		{"cluster.hold_format", fmt.Sprintf("The newest format that this node agrees to, at least %d; 0 allows all. Set it before an upgrade to [allow a rollback](upgrading.md#go-back).", quorate.OldestRunnableFormat),
			live{countValue{&m.HoldFormat, 0, int(quorate.NewestFormat)}}},
	}
}

// HasRole reports whether Roles has one.
func (c Cluster) HasRole(role string) bool {
	return slices.Contains(Split(strings.ToLower(c.Roles)), role)
}

// Split returns the elements of a comma-separated list without surrounding spaces. An
// empty list has none.
func Split(list string) []string {
	var elements []string
	for element := range strings.SplitSeq(list, ",") {
		if element = strings.TrimSpace(element); element != "" {
			elements = append(elements, element)
		}
	}
	return elements
}

func anyText(string) error { return nil }

func checkRoles(text string) error {
	roles := Split(text)
	if len(roles) == 0 {
		return errors.New("names no role")
	}
	for _, role := range roles {
		if !slices.Contains([]string{"meta", "data", "gateway"}, strings.ToLower(role)) {
			return fmt.Errorf("%q is none of meta, data and gateway", role)
		}
	}
	return nil
}

// checkCluster checks the rules between the settings of the cluster.
func (l *loader) checkCluster() {
	p, m := l.config.Peer, l.config.Cluster
	for _, other := range []string{"http.listen", "admin.listen"} {
		if address := l.find(other).value.String(); samePort(p.Listen, address) {
			l.failTogether("peer.listen", other, fmt.Errorf("%q is %s, too", p.Listen, other))
		}
	}
	if m.Expect > 0 && len(Split(m.Join)) == 0 {
		l.failTogether("cluster.expect", "cluster.join", errors.New("needs cluster.join, which says where the other nodes are"))
	}
	if m.HoldFormat > 0 && quorate.Format(m.HoldFormat) < quorate.OldestRunnableFormat {
		l.fail(l.origins["cluster.hold_format"], "cluster.hold_format", fmt.Errorf(
			"%d is older than format %d, the oldest that this version runs; set it to %[2]d or remove it, which ends the way back to older releases (docs/upgrading.md, Older formats)",
			m.HoldFormat, quorate.OldestRunnableFormat))
	}
	files := []string{p.CertFile, p.KeyFile, p.CAFile}
	if slices.Contains(files, "") && (p.CertFile != "" || p.KeyFile != "" || p.CAFile != "") {
		l.failTogether("peer.cert_file", "peer.ca_file", errors.New("peer.cert_file, peer.key_file and peer.ca_file belong together: all or none"))
	}
	if !isLoopback(p.Listen) && p.CertFile == "" && !p.AllowInsecure {
		l.failTogether("peer.listen", "peer.allow_insecure", fmt.Errorf(
			"%q can be reached by others, and no peer.cert_file keeps them out; give certificates, or set peer.allow_insecure: true", p.Listen))
	}
}
