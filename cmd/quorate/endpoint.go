package main

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/timetext"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/transfer/interchange"
)

// endpointFlags select the server that a tool uses.
type endpointFlags struct {
	tokenFlag
	tlsFlags

	URL          baseURL `name:"url" default:"http://127.0.0.1:9240" placeholder:"URL" help:"The server (default ${default}). A user and password in it are sent as basic authentication."`
	Tenant       string  `name:"tenant" nonempty:"--replace" placeholder:"NAME" help:"The tenant (default: the one that the source names, or else the server's default)."`
	TenantHeader string  `name:"tenant-header" nonempty:"--replace" default:"X-Scope-OrgID" placeholder:"HEADER" help:"The header for the tenant (default ${default})."`

	// sourceClient is for servers other than --url. It trusts the same CAs, and has no client certificate.
	sourceClient *http.Client
}

// endpoint returns the server of --url, and sets sourceClient. Call it only once, because the files may be pipes.
func (f *endpointFlags) endpoint() (interchange.Endpoint, error) {
	token, err := f.readToken(f.URL)
	if err != nil {
		return interchange.Endpoint{}, err
	}
	connection, err := f.readTLS()
	if err != nil {
		return interchange.Endpoint{}, err
	}
	connection.DisableCompression = true // bodies are already compressed with snappy
	f.sourceClient = connection.SourceClient()
	return interchange.Endpoint{URL: f.URL.url(), Token: token, Tenant: f.Tenant, TenantHeader: f.TenantHeader, Client: connection.Client()}, nil
}

// baseURL is the URL of a listener. The default scheme is http.
type baseURL url.URL

// UnmarshalText parses the user's input.
func (u *baseURL) UnmarshalText(text []byte) error {
	written := string(text)
	if !strings.Contains(written, "://") {
		written = "http://" + written
	}
	parsed, err := url.Parse(written)
	if err != nil {
		// The error quotes the URL, which may have a password.
		return errors.New("not a valid URL; write special characters in a user or password as %XX")
	}
	*u = baseURL(*parsed)
	return nil
}

func (u *baseURL) url() *url.URL { return (*url.URL)(u) }

// instant is a time in one of timetext.Forms.
type instant struct {
	ms   int64
	text string
}

// UnmarshalText parses the user's input.
func (t *instant) UnmarshalText(text []byte) (err error) {
	t.text = string(text)
	t.ms, err = timetext.Parse(t.text)
	return err
}

// duration is a time span in the format of the server's settings, such as 1d12h.
type duration time.Duration

// UnmarshalText parses the user's input.
func (d *duration) UnmarshalText(text []byte) error {
	parsed, err := config.ParseDuration(string(text))
	*d = duration(parsed)
	return err
}

// timeOf returns an instant in ms, or 0 if it was not given.
func timeOf(t *instant) int64 {
	if t == nil {
		return 0
	}
	return t.ms
}
