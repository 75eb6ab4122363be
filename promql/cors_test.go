package promql_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/promql"
)

func TestOriginsThatAreNotAllowedGetNoCORSHeader(t *testing.T) {
	s := serve(t, func(c *promql.Config) { c.CORSOrigin = `https://good\.example` })
	for origin, want := range map[string]string{"https://good.example": "https://good.example", "https://bad.example": ""} {
		for _, path := range []string{"/api/v1/query?query=1", "/api/v1/metadata"} {
			if got := s.get(t, path, "Origin", origin).header.Get("Access-Control-Allow-Origin"); got != want {
				t.Errorf("%s for %s allows %q, want %q", path, origin, got, want)
			}
		}
	}
}

func TestNoOriginIsAllowedByDefault(t *testing.T) {
	s := serve(t)
	for _, origin := range []string{"https://app.example", "http://localhost:3000", "null"} {
		for _, method := range []string{http.MethodGet, http.MethodOptions} {
			for _, path := range []string{"/api/v1/query?query=1", "/api/v1/labels", "/api/v1/export?match[]=up", "/api/v1/rules", "/federate"} {
				if got := s.do(t, method, path, "", "Origin", origin).header.Get("Access-Control-Allow-Origin"); got != "" {
					t.Errorf("%s %s for %s allows %q", method, path, origin, got)
				}
			}
		}
	}
}

func TestWebPagesMaySendEveryHeaderAndReadEveryAnswer(t *testing.T) {
	s := serve(t, multiTenant, func(c *promql.Config) { c.Tenancy.Header, c.CORSOrigin = "X-Team", ".*" })
	for name, r := range map[string]*reply{
		"preflight":       s.do(t, http.MethodOptions, "/api/v1/query", "", "Origin", "https://app.example"),
		"answer":          s.get(t, "/api/v1/query?query=1", "Origin", "https://app.example", "X-Team", "green"),
		"missing tenant":  s.get(t, "/api/v1/query?query=1", "Origin", "https://app.example"),
		"bad consistency": s.get(t, "/api/v1/metadata?consistency=x", "Origin", "https://app.example", "X-Team", "green"),
		"unknown path":    s.get(t, "/api/v1/nothing", "Origin", "https://app.example"),
	} {
		for header, wants := range map[string][]string{
			"Access-Control-Allow-Origin":   {"*"},
			"Access-Control-Allow-Headers":  {"Authorization", "Content-Type", "X-Team", promql.ConsistencyHeader, "X-Prometheus-Use-Start-Timestamps"},
			"Access-Control-Expose-Headers": {"Date", "Retry-After", promql.WarningHeader},
		} {
			got := strings.Split(strings.Join(r.header.Values(header), ", "), ", ")
			for _, want := range wants {
				if !slices.Contains(got, want) {
					t.Errorf("%s (%d): %s is %q, want %s in it", name, r.code, header, got, want)
				}
			}
		}
	}
}
