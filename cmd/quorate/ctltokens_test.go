package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestCtlTokens(t *testing.T) {
	for command, tc := range map[string]struct{ data, asks, prints string }{
		"tokens create grafana --scopes=read --tenant=a,b --tenant=c --expires=90d": {
			`{"name":"grafana","secret":"qrt_x"}`, "POST /api/v1/admin/tokens/create?expires=90d&name=grafana&scopes=read&tenant=a&tenant=b&tenant=c", "qrt_x\n",
		},
		"tokens create app --scopes=write,admin --all-tenants --certificate=app.example.org": {
			`{"name":"app"}`, "POST /api/v1/admin/tokens/create?all_tenants=true&certificate=app.example.org&name=app&scopes=write%2Cadmin", "certificate app.example.org stands for token app\n",
		},
		`tokens create shop --scopes=read --all-tenants --selector={a="b",c="d"} --selector=m`: {
			`{"secret":"qrt_x"}`, "POST /api/v1/admin/tokens/create-confined?all_tenants=true&name=shop&scopes=read&selector=%7Ba%3D%22b%22%2Cc%3D%22d%22%7D&selector=m", "qrt_x\n",
		},
		"tokens create shop --scopes=read --all-tenants --selector=": { // which the node rejects
			`{"secret":"qrt_x"}`, "POST /api/v1/admin/tokens/create-confined?all_tenants=true&name=shop&scopes=read&selector=", "qrt_x\n",
		},
		"tokens revoke grafana": {`null`, "POST /api/v1/admin/tokens/revoke?name=grafana", "grafana is revoked\n"},
	} {
		asked, printed, err := ctl(t, `{"status":"success","data":`+tc.data+`}`, strings.Fields(command)...)
		if err != nil || asked != tc.asks || printed != tc.prints {
			t.Errorf("%s: asked %q, printed %q, %v; want %q and %q", command, asked, printed, err, tc.asks, tc.prints)
		}
	}
	for _, command := range []string{"tokens create x --scopes=read", "tokens create x --scopes=read --tenant=a --all-tenants", "tokens create x --all-tenants"} {
		if _, _, err := ctl(t, ``, strings.Fields(command)...); err == nil || exitCode(err) != exitUsage {
			t.Errorf("%s: %v, want a usage error", command, err)
		}
	}
}

func TestNoErrorShowsAPasswordInAURL(t *testing.T) {
	silent := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer silent.Close()
	other := httptest.NewServer(http.NotFoundHandler()) // not Quorate
	defer other.Close()
	withPassword := func(scheme string, server *httptest.Server) string {
		return " --url=" + scheme + "://bob:hunter2@" + server.Listener.Addr().String()
	}
	for command, says := range map[string]string{
		"ctl nodes list" + withPassword("http", silent) + "x":                                 "not a valid URL",
		"ctl nodes list" + withPassword("http", silent):                                       "EOF",
		"ctl nodes list" + withPassword("http", other):                                        "not an admin listener",
		"ctl ready" + withPassword("http", silent):                                            "EOF",
		"export --from=1 --to=2 --output=" + t.TempDir() + "/x" + withPassword("ftp", silent): "want http://",
		"import --state= " + t.TempDir() + withPassword("ftp", silent):                        "want http://",
	} {
		var out bytes.Buffer
		err := run(t.Context(), strings.Fields(command), &out, &out, exitInTest)
		if err == nil || !strings.Contains(err.Error(), says) || strings.Contains(err.Error()+out.String(), "hunter2") {
			t.Errorf("%s: %v, printed %q; want an error with %q", command, err, &out, says)
		}
	}
}
