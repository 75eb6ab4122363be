package problems

import (
	"cmp"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/base/shelltext"
	"github.com/quorate/quorate/metasvc"
)

// expiresSoon is how long before it expires a certificate has to be replaced.
const expiresSoon = 7 * 24 * time.Hour

// CertificateFile has the certificate of a listener that expires first, or that cannot be read.
type CertificateFile struct {
	Path string `json:"path"`
	// CA means that the certificate is an authority's, not the node's own.
	CA bool `json:"ca,omitempty"`
}

func (f *finder) certificate(n *metasvc.Node, listener string, expires time.Time, file CertificateFile) {
	left := expires.Sub(f.Now)
	if left > expiresSoon {
		return
	}
	kind, who := "certificate", "clients"
	if file.CA {
		kind = "CA certificate"
	}
	if listener == "peer" {
		who = "other nodes"
	}
	subject := fmt.Sprintf("The %s of %s for %s", kind, n.ID.Name, who)
	p := Problem{
		ID: "certificate/" + listener + "/" + n.ID.String(), Level: Attention, Nodes: []string{n.ID.Name}, Since: expires.Add(-expiresSoon),
		What:    subject + " expires in " + days(left),
		Effect:  fmt.Sprintf("Nobody notices it yet. From %s on, connections with %s fail.", expires.UTC().Format("2006-01-02 15:04"), who),
		Todo:    fmt.Sprintf("Renew the %s in %s. New connections use it at once, without a restart.", kind, cmp.Or(file.Path, "its file")),
		Command: "openssl storeutl -noout -text -certs " + shelltext.Word(cmp.Or(file.Path, "FILE")), // x509 shows only the first of a chain
	}
	if file.CA && listener == "peer" {
		p.Todo += " If the CA gets a new key, keep both CAs in peer.ca_file until all nodes have new certificates."
	}
	switch {
	case expires.IsZero():
		p.What, p.Since = subject+" cannot be read", time.Time{}
		p.Effect, p.Todo = "The node goes on with the last one until it restarts.", "Repair "+cmp.Or(file.Path, "its file")+"."
	case left <= 0:
		p.Level, p.What, p.Since = Broken, subject+" has expired", expires
		p.Effect = fmt.Sprintf("New connections with %s fail.", who)
	}
	f.add(p)
}
