package problems

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/metatest"
)

func TestAnExpiringCAIsNamedWithItsPath(t *testing.T) {
	n1, p := metatest.Node("n1", 1), picture(t)
	p.Reports = map[quorate.NodeID]Report{n1: {
		Certificates:     map[string]time.Time{"peer": p.Now.Add(72 * time.Hour)},
		CertificateFiles: map[string]CertificateFile{"peer": {Path: "/tls/ca.crt", CA: true}},
	}}
	found, _ := Find(p)
	got := byID(found)["certificate/peer/"+n1.String()]
	if got.What != "The CA certificate of n1 for other nodes expires in 3 days" || !strings.Contains(got.Todo, "/tls/ca.crt") || !strings.HasSuffix(got.Command, " /tls/ca.crt") {
		t.Errorf("found %+v", got)
	}
}

func TestFaultsOfCertificatesAreNamedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		left  time.Duration
		fault CertificateFault
		id    string
		level Level
	}{
		"on disk": {1000 * time.Hour, CertificateFault{OnDisk: "wrong key"}, "certificate-on-disk", Attention},
		"in use":  {1000 * time.Hour, CertificateFault{InUse: "wrong name"}, "certificate-in-use", Broken},
		"both":    {1000 * time.Hour, CertificateFault{InUse: "no file", OnDisk: "no file"}, "certificate-in-use", Broken},
		"expired": {-time.Hour, CertificateFault{InUse: "expired"}, "certificate", Broken},
	} {
		t.Run(name, func(t *testing.T) {
			n1, p := metatest.Node("n1", 1), picture(t)
			p.Reports = map[quorate.NodeID]Report{n1: {
				Certificates:      map[string]time.Time{PeerListener: p.Now.Add(c.left)},
				CertificateFaults: map[string]CertificateFault{PeerListener: c.fault},
			}}
			found, _ := Find(p)
			found = slices.DeleteFunc(found, func(p Problem) bool { return !strings.HasPrefix(p.ID, "certificate") })
			if len(found) != 1 || found[0].ID != c.id+"/peer/"+n1.String() || found[0].Level != c.level {
				t.Errorf("found %+v", found)
			}
		})
	}
}

func TestACertificateThatCutsANodeOffIsNamedBeforeARecovery(t *testing.T) {
	for id, left := range map[string]time.Duration{"certificate-in-use": 1000 * time.Hour, "certificate": -time.Hour} {
		t.Run(id, func(t *testing.T) {
			n1, p := metatest.Node("n1", 1), picture(t)
			p.Self, p.Leader, p.Beats = n1, quorate.NodeID{}, nil
			p.Reports = map[quorate.NodeID]Report{n1: {
				Certificates:      map[string]time.Time{PeerListener: p.Now.Add(left)},
				CertificateFaults: map[string]CertificateFault{PeerListener: {InUse: "rejected"}},
			}}
			list, _ := Find(p)
			found := byID(list)
			if found[id+"/peer/"+n1.String()].Level != Broken || !strings.HasPrefix(found[WithoutMetadata].Todo, "Correct the certificates of n1 ") {
				t.Errorf("found %+v", list)
			}
		})
	}
}
