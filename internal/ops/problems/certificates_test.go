package problems

import (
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
