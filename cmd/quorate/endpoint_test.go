package main

import (
	"crypto/tls"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestImportAndExportReachAServerWithAPrivateCA(t *testing.T) {
	for _, command := range []string{
		"import samples.txt --state=",
		"import samples.txt --state= --replace --admin-url=SERVER",
		"export --from=1 --to=2 --output=blocks",
	} {
		t.Run(command, func(t *testing.T) { checkTLSFlags(t, command+" --give-up-after=2s") })
	}
}

func TestASourceServerGetsNoClientCertificate(t *testing.T) {
	for clients, says := range map[tls.ClientAuthType]string{
		tls.VerifyClientCertIfGiven:    "the client is nobody",
		tls.RequireAndVerifyClientCert: "goes only to --url and --admin-url",
	} {
		t.Run(clients.String(), func(t *testing.T) {
			server := privateServer(t, clients)
			_, err := tool(t, strings.Fields("import --state= --give-up-after=2s --ca-file=ca.pem --cert-file=both.pem --url="+server+" "+server+"/source")...)
			require.ErrorContains(t, err, says)
			require.NotContains(t, err.Error(), "gave up")
		})
	}
}
