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
		{"peer.listen", "The address for the other nodes of the cluster. Port 0 picks a free port. An address that is not loopback needs `peer.cert_file`, or `peer.allow_insecure`.",
			textValue{&p.Listen, "address", "`host:port`", checkAddress}},
		{"peer.advertise", "The address at which the other nodes reach `peer.listen`, if it is a different one.",
			textValue{&p.Advertise, "address", "`host:port`, or empty", checkAdvertised}},
		{"peer.allow_insecure", "Allows a `peer.listen` address that is not loopback without TLS. Everyone who reaches it can read and change all data.",
			boolValue{&p.AllowInsecure}},
		{"peer.cert_file", "This node's certificate (PEM) for connections between nodes. Its subject alternative name must be the node's name. With it, both sides of every connection must present a certificate. The file is read again when it changes.",
			textValue{&p.CertFile, "path", "a PEM file, or empty", anyText}},
		{"peer.key_file", "The private key of `peer.cert_file`.",
			textValue{&p.KeyFile, "path", "a PEM file, or empty", anyText}},
		{"peer.ca_file", "The certificates (PEM) of the authorities that sign the nodes' certificates. Use an authority that signs nothing else.",
			textValue{&p.CAFile, "path", "a PEM file, or empty", anyText}},
		{"cluster.join", "The `peer` addresses of other nodes. This node's own may be among them, and a name may resolve to several nodes. A node uses them to find its cluster at the first start, and again if all nodes have new addresses. Empty founds a cluster of one node, which others can join.",
			list{textValue{&m.Join, "addresses", "`host:port,host:port,…`, or empty", checkAddresses}}},
		{"cluster.expect", "The number of nodes, including this one, that must see each other before they found a cluster. All need the same `cluster.join`. To found a cluster, it must be more than half of the nodes that `cluster.join` names, counting all nodes behind one name. A node that finds an existing cluster joins it, whatever the number. 0 never founds one.",
			countValue{&m.Expect, 0, 9}},
		{"cluster.zone", "The failure domain of the node (rack, availability zone). The replicas of a set are spread over as many zones as possible.",
			textValue{&m.Zone, "name", "up to 63 letters, digits, `-`, `_` and `.`, or empty", checkZone}},
		{"cluster.roles", "What the node does: `meta` may hold a replica of the metadata, `data` holds samples. `gateway` does nothing, since every node takes writes and queries: alone, it makes a node that stores nothing. `quorate ctl status` reports a node that leaves it out.",
			list{textValue{&m.Roles, "roles", "some of `meta`, `data`, `gateway`, separated by commas", checkRoles}}},
		{"cluster.replace_after", "How long a node must be silent before its replicas are replaced on other nodes.",
			durationValue{&m.ReplaceAfter, time.Second, 30 * day}},
		{"cluster.read_lease", "Lets the leaders on this node confirm reads without asking the other replicas, while a majority has promised to elect no other leader. The lease relies on clocks: leave it off if a virtual machine may be paused with all its clocks. Other nodes need not have the setting. Turn it off on all nodes before one goes back to a version without it.",
			boolValue{&m.ReadLease}},
		{"cluster.restored_disk", "Lets an older copy of a data directory take its node's place at a new address. Set it for one start, when the original is lost for good. Without it, such a copy exits. The node's replicas neither vote nor count until they have caught up. A copy always exits if its original answers.",
			boolValue{&m.RestoredDisk}},
		{"cluster.hold_format", "The newest format of stored data that this node agrees to use. 0 allows all that it supports. The cluster activates a newer format when all nodes agree, and older versions cannot read it: set this before an upgrade to allow a rollback. `quorate ctl format` shows the number in use.",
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

func checkAdvertised(text string) error {
	if text == "" {
		return nil
	}
	return checkAddress(text)
}

func checkAddresses(text string) error {
	for _, address := range Split(text) {
		if err := checkAddress(address); err != nil {
			return err
		}
	}
	return nil
}

func checkZone(text string) error {
	if text == "" {
		return nil
	}
	return checkNodeName(text)
}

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
	files := []string{p.CertFile, p.KeyFile, p.CAFile}
	if slices.Contains(files, "") && (p.CertFile != "" || p.KeyFile != "" || p.CAFile != "") {
		l.failTogether("peer.cert_file", "peer.ca_file", errors.New("peer.cert_file, peer.key_file and peer.ca_file belong together: all or none"))
	}
	if !isLoopback(p.Listen) && p.CertFile == "" && !p.AllowInsecure {
		l.failTogether("peer.listen", "peer.allow_insecure", fmt.Errorf(
			"%q can be reached by others, and no peer.cert_file keeps them out; give certificates, or set peer.allow_insecure: true", p.Listen))
	}
}
